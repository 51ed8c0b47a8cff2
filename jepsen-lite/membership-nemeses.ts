/**
 * Nemeses that change the cluster's membership and transfer leadership under load. They do what an
 * operator does with `tgcache-node member` and `start --join`, including at awkward moments.
 */

import { askLeader } from '../src/admin/client/leader-client.js';
import { waitFor } from '../test/harness/processes/shared/wait-for.js';
import { pause } from './client.js';
import { type FaultTargets, hold, type Nemesis, shuffled } from './nemesis.js';

/** The number of node addresses in a cluster. Those that no member uses are spares. */
export const membersMax = 5;
const membersMin = 3;
/** The timeout for a membership change, including retries while it is temporarily refused. */
const changeMsMax = 15_000;
/**
 * The longest delay before a joining node is killed. It is about as long as starting and catching
 * up take, so the kill can land in either stage.
 */
const joinMsMax = 1500;
/** The longest random pause between two steps of a nemesis. */
const betweenMsMax = 400;

/** Sends a request to any node, as `tgcache-node member` does. */
async function change(
  { cluster }: FaultTargets,
  words: readonly string[],
  via: readonly string[] = cluster.ids,
): Promise<void> {
  const addresses = via.map((id) => cluster.address(id));
  const command = ['TGCACHE', ...words];
  const reply = await askLeader({ addresses, password: '', command, withinMs: changeMsMax });
  if (reply instanceof Error) throw new Error(`${words.join(' ')}: ${reply.message}`);
}

function among<T>(values: readonly T[], { random }: FaultTargets): T {
  return values[random.next() % values.length]!;
}

function without(ids: readonly string[], ...some: readonly string[]): string[] {
  return ids.filter((id) => !some.includes(id));
}

/** One way to add a spare node to the cluster, where it eventually becomes a voter. */
type Join = (harm: FaultTargets, id: string) => Promise<void>;

/**
 * Starts the node with an empty directory and `--join`. `cluster.adopt()` makes the test harness
 * count a spare as a member, and `cluster.drop()` undoes that.
 */
const byItself: Join = async ({ cluster }, id) => {
  cluster.wipe(id);
  cluster.adopt(id);
  cluster.restart(id);
};

/**
 * Adds the node to the cluster before it is started. Its directory may be left from an earlier
 * membership.
 */
const addedFirst: Join = async (harm, id) => {
  const { cluster } = harm;
  const others = cluster.ids;
  const { peerAddress } = cluster.adopt(id);
  await change(harm, ['MEMBER', 'ADD', id, peerAddress], others);
  cluster.restart(id);
};

const asLearner: Join = async (harm, id) => {
  const { cluster } = harm;
  const others = cluster.ids;
  cluster.wipe(id);
  const { peerAddress } = cluster.adopt(id);
  await change(harm, ['MEMBER', 'ADD', id, peerAddress, 'LEARNER'], others);
  cluster.restart(id);
  await change(harm, ['MEMBER', 'PROMOTE', id], others);
};

const join: Join = async (harm, id) => {
  await among([byItself, addedFirst, asLearner], harm)(harm, id);
  await votes(harm, id);
};

/** Kills the node while it is joining. It is then either restarted, or removed and added again. */
const joinKilled: Join = async (harm, id) => {
  const { cluster, random } = harm;
  await among([byItself, addedFirst], harm)(harm, id);
  await pause(random.next() % joinMsMax);
  await cluster.kill(id);
  await pause(random.next() % betweenMsMax);
  if (random.next() % 2 === 0) {
    cluster.restart(id);
    return votes(harm, id);
  }
  await change(harm, ['MEMBER', 'REMOVE', id], without(cluster.ids, id));
  await cluster.drop(id);
  return join(harm, id);
};

/** Waits until the node reports that it is a voter. */
async function votes({ cluster }: FaultTargets, id: string): Promise<void> {
  await waitFor(`${id} to vote`, async () => {
    const voters = (await cluster.raft(id)).get('voters')?.split(',') ?? [];
    return voters.includes(id) || null;
  });
}

/** One way to remove a member. The removed node must exit by itself. */
type Removal = (harm: FaultTargets) => Promise<void>;

async function remove(harm: FaultTargets, id: string, via: readonly string[]): Promise<void> {
  await Promise.all([change(harm, ['MEMBER', 'REMOVE', id], via), leaves(harm, id)]);
}

/** Waits for a removed node to exit, which it must do with code 1, and makes it a spare again. */
async function leaves({ cluster, surprises }: FaultTargets, id: string): Promise<void> {
  // ending() waits until the process exits by itself, and returns its exit code.
  const code = await cluster.ending(id);
  if (code !== 1) surprises.push(`${id} ended with ${code} when it was removed`);
  await cluster.drop(id);
}

const leader: Removal = async (harm) => {
  await remove(harm, await harm.cluster.leader(), harm.cluster.ids);
};

const whileAnotherIsPaused: Removal = async (harm) => {
  const { cluster, random } = harm;
  const [paused, victim] = shuffled(cluster.ids, random) as [string, string];
  cluster.pause(paused);
  await pause(random.next() % joinMsMax);
  await remove(harm, victim, without(cluster.ids, paused));
  cluster.resume(paused);
  // Otherwise the next change could be refused because the node is not back yet.
  await cluster.ready();
};

/** Removes a node while it is paused and can't notice. It must do no harm when it resumes. */
const whilePaused: Removal = async (harm) => {
  const { cluster, random } = harm;
  const victim = among(cluster.ids, harm);
  cluster.pause(victim);
  await pause(random.next() % joinMsMax);
  await change(harm, ['MEMBER', 'REMOVE', victim], without(cluster.ids, victim));
  cluster.resume(victim);
  await leaves(harm, victim);
};

async function grow(harm: FaultTargets): Promise<void> {
  for (const way of shuffled([join, joinKilled], harm.random)) {
    await way(harm, among(harm.cluster.spares, harm));
    await moment(harm);
  }
}

async function shrink(harm: FaultTargets): Promise<void> {
  const pausing = among([whileAnotherIsPaused, whilePaused], harm);
  for (const way of shuffled([leader, pausing], harm.random)) {
    await way(harm);
    await moment(harm);
  }
}

function moment({ random }: FaultTargets): Promise<void> {
  return pause(random.next() % betweenMsMax);
}

/** Transfers leadership to a chosen node, or to the one that the leader prefers. */
async function transfer(harm: FaultTargets): Promise<void> {
  const target = harm.random.next() % 3 === 0 ? [] : [among(harm.cluster.ids, harm)];
  await change(harm, ['TRANSFER-LEADER', ...target]);
}

/** Wraps a nemesis so that a failed change is reported as a violation without ending the run. */
function telling(
  run: (harm: FaultTargets) => Promise<void>,
): (harm: FaultTargets) => Promise<void> {
  return (harm) =>
    run(harm).catch((error: Error) => {
      harm.surprises.push(error.message);
    });
}

export const churn: Nemesis = {
  name: 'churn',
  hits: 'minority',
  run: telling(async (harm) => {
    const isSmall = harm.cluster.ids.length === membersMin;
    for (const way of isSmall ? [grow, transfer, shrink] : [shrink, transfer, grow]) {
      await way(harm);
    }
  }),
};

const transfers: Nemesis = {
  name: 'transfer-leader',
  hits: 'minority',
  run: telling(async (harm) => {
    const until = performance.now() + harm.holdMs;
    while (performance.now() < until) {
      await transfer(harm);
      await moment(harm);
    }
  }),
};

/**
 * Isolates the leader and asks it to remove all other members, which must fail (requirement 53).
 */
const island: Nemesis = {
  name: 'island-removals',
  hits: 'minority',
  run: async (harm) => {
    const { cluster, links, surprises } = harm;
    const alone = await cluster.leader();
    const others = without(cluster.ids, alone);
    links.split([alone], others);
    const removals = others.map((id) =>
      cluster.command(alone, 'TGCACHE', 'MEMBER', 'REMOVE', id).then(
        () => surprises.push(`${alone}, cut off, removed ${id}`),
        () => {},
      ),
    );
    await Promise.all([hold(harm), ...removals]);
  },
};

export const membershipNemeses: readonly Nemesis[] = [churn, transfers, island];
