/** Bugs of read leases, and the scripts that bring about what they need. */
import { LeaseReads } from '../../../../src/node/operations/lease-reads.js';
import { ReadTime } from '../../../../src/node/operations/read-time.js';
import { UnappliedKeys } from '../../../../src/node/operations/unapplied-keys.js';
import { LeasePromises } from '../../../../src/raft/lease-promises.js';
import { Leases } from '../../../../src/raft/leases.js';
import { RaftCore } from '../../../../src/raft/raft.js';
import { SimFailure } from '../failure.js';
import { type Inside, replace, together, trustsPauses } from './plant.js';
import { type Stage, scripted } from './scripts.js';

const never = () => () => false;
const always = () => () => true;

export const leaseBugs = {
  'lease never ends': together(trustsPauses, replace(LeaseReads, 'isValid', always)),
  // A state that is old also makes reads wait, because keys may have expired. That goes too.
  'lease serves before apply': together(
    replace(ReadTime, 'isTimeCurrentAt', always),
    replace(LeaseReads, 'hasApplied', always),
  ),
  'new leader does not wait': replace(LeasePromises, 'waitsForEarlier', never),
  'pending keys ignored': replace(UnappliedKeys, 'isNamed', never),
  'deadlines ignored': replace(UnappliedKeys, 'latestMs', () => () => 0),
  'deadlines by stamps only': replace(LeaseReads, 'logMsAt', () => () => 0),
  'commit does not wait for holders': replace(
    LeasePromises,
    'commitMax',
    () =>
      function (this: Inside, stored: number) {
        return this.waitsForEarlier() ? 0 : stored;
      },
  ),
  'votes tell nothing of leases': replace(
    RaftCore,
    'step',
    (step: Inside) =>
      function (this: Inside, message: Inside) {
        step.call(this, message.kind === 'vote-response' ? { ...message, leaseMs: 0 } : message);
      },
  ),
  'lease outlives its term': replace(
    RaftCore,
    'lease',
    (lease: Inside) =>
      function (this: Inside) {
        const { own } = this.state.leases;
        return own !== null && own.term < this.term ? own : lease.call(this);
      },
  ),
  'nobody is bound': replace(Leases, 'bind', () => () => {}),
};

const withLeases = { settings: { 'read-consistency': 'lease-all' } };

async function getLease(stage: Stage, node: Stage['leader']): Promise<void> {
  stage.read(node);
  await stage.cluster.reach(1000, () => node.core!.lease !== null);
}

/**
 * A voter is cut off and never learns of the lease of the leader, which is then paused. That voter
 * is elected, so only the vote of the other one tells it to wait.
 */
const hiddenLease = scripted(withLeases, async (stage) => {
  const { leader, followers, cluster } = stage;
  const [hidden, other] = followers as [Stage['leader'], Stage['leader']];
  for (const { id } of [leader, other]) cluster.links.cut(id, hidden.id);
  await getLease(stage, leader);
  leader.pause();
  // The other voter no longer keeps its leader, but cannot ask for votes itself.
  await stage.pass(90);
  cluster.links.heal(other.id, hidden.id);
  await stage.acknowledged(await stage.successor());
  stage.read(leader);
  leader.resume();
});

/** A holder gets an entry, but learns late that it is committed. Then it is cut off. */
const distantHolder = scripted(withLeases, async (stage) => {
  const { leader, followers, cluster } = stage;
  const holder = followers[0]!;
  await getLease(stage, holder);
  for (let round = 0; round < 10; round++) {
    await stage.acknowledged(leader);
    stage.read(holder);
    await stage.answers();
  }
  cluster.links.cut(leader.id, holder.id);
  await stage.acknowledged(leader);
  stage.read(holder);
  await stage.pass(1);
  cluster.links.heal(leader.id, holder.id);
});

/** A holder knows of a new leader, but gets none of its entries. */
const holderOfOldTerm = scripted(withLeases, async (stage) => {
  const { leader, followers, cluster } = stage;
  const [holder, successor] = followers as [Stage['leader'], Stage['leader']];
  await getLease(stage, holder);
  leader.enter(() => leader.host!.driver!.act((core) => core.transferLeadership(successor.id)));
  await stage.successor();
  cluster.links.cut(successor.id, holder.id);
  await stage.acknowledged(successor);
  stage.read(holder);
  await stage.pass(1);
  cluster.links.heal(successor.id, holder.id);
});

/** A key expires while its holder hears nothing of the leader. */
const expiringKey = scripted(withLeases, async (stage) => {
  const { leader, followers, cluster } = stage;
  const holder = followers[0]!;
  const [writer, reader] = [cluster.client(leader), cluster.client(holder)];
  writer.send('set', 'short', 'v', 'px', '100');
  await writer.replies();
  await getLease(stage, holder);
  cluster.links.cut(leader.id, holder.id);
  await stage.pass(150);
  reader.send('get', 'short');
  await stage.pass(1);
  cluster.links.heal(leader.id, holder.id);
  const [value] = await reader.replies();
  if (String(value) === 'v') throw new SimFailure('expiry', 'a key was read 50 ms after its end');
});

export const leaseAims = {
  'a hidden lease': hiddenLease,
  'a distant holder': distantHolder,
  'a holder of an old term': holderOfOldTerm,
  'a key that expires at a holder': expiringKey,
};
