/**
 * Nemeses that change members and transfer leadership while clients work, as operators do with
 * `tgcache-node member` and `start --join`, also at bad moments.
 */

import { askLeader } from '../src/admin/client/leader-client.js';
import { waitFor } from '../test/harness/processes/shared/wait-for.js';
import { pause } from './client.js';
import { type FaultTargets, hold, type Nemesis, shuffled } from './nemesis.js';

/** The number of slots for nodes in a cluster. A slot without a member is a spare node. */
export const membersMax = 5;
const membersMin = 3;
/** The time limit for a change in ms, including temporary obstacles. */
const changeMsMax = 15_000;
/**
 * The maximum time in ms before a joining node is killed. A start takes less, and a start with a
 * catch-up about as much.
 */
const joinMsMax = 1500;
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

/** A way to add a spare node, which becomes a voter later. */
type Join = (harm: FaultTargets, id: string) => Promise<void>;

/** Starts the node with an empty directory and `--join`. */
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

/** Kills the node while it joins. Then it continues, or is removed and starts from scratch. */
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

async function votes({ cluster }: FaultTargets, id: string): Promise<void> {
  await waitFor(`${id} to vote`, async () => {
    const voters = (await cluster.raft(id)).get('voters')?.split(',') ?? [];
    return voters.includes(id) || null;
  });
}

/** A way to remove a member, which then ends by itself. */
type Removal = (harm: FaultTargets) => Promise<void>;

async function remove(harm: FaultTargets, id: string, via: readonly string[]): Promise<void> {
  await Promise.all([change(harm, ['MEMBER', 'REMOVE', id], via), leaves(harm, id)]);
}

async function leaves({ cluster, surprises }: FaultTargets, id: string): Promise<void> {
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

/** The node does not notice its removal, and must do no harm when it resumes. */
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

/** Reports a change that was not possible in time as a finding, without ending the run. */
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

/** The leader is cut off from all others and gets requests to remove them (requirement 53). */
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
