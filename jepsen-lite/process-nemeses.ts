/** Nemeses that kill, pause and restart nodes. */

import { waitFor } from '../test/harness/processes/shared/wait-for.js';
import { pause } from './client.js';
import { type FaultTargets, hold, minority, type Nemesis, shuffled } from './nemesis.js';

const crashesInLoop = 8;
const ioProcessKills = 6;

async function killAndHold(harm: FaultTargets, ids: readonly string[]): Promise<void> {
  await Promise.all(ids.map((id) => harm.cluster.kill(id)));
  await hold(harm);
}

async function pauseAndHold(harm: FaultTargets, ids: readonly string[]): Promise<void> {
  for (const id of ids) harm.cluster.pause(id);
  await hold(harm);
}

const killOne: Nemesis = {
  name: 'kill-one',
  hits: 'minority',
  run: (harm) => killAndHold(harm, minority(harm).slice(0, 1)),
};

const killLeader: Nemesis = {
  name: 'kill-leader',
  hits: 'minority',
  run: async (harm) => killAndHold(harm, [await harm.cluster.leader()]),
};

const killMinority: Nemesis = {
  name: 'kill-minority',
  hits: 'minority',
  run: (harm) => killAndHold(harm, minority(harm)),
};

/** Returns a random majority of the nodes. */
function majority(harm: FaultTargets): string[] {
  const kept = minority(harm);
  return harm.cluster.ids.filter((id) => !kept.includes(id));
}

const killMajority: Nemesis = {
  name: 'kill-majority',
  hits: 'majority',
  run: (harm) => killAndHold(harm, majority(harm)),
};

const killAll: Nemesis = {
  name: 'kill-all',
  hits: 'majority',
  run: (harm) => killAndHold(harm, harm.cluster.ids),
};

const pauseLeader: Nemesis = {
  name: 'pause-leader',
  hits: 'minority',
  run: async (harm) => pauseAndHold(harm, [await harm.cluster.leader()]),
};

const pauseMinority: Nemesis = {
  name: 'pause-minority',
  hits: 'minority',
  run: (harm) => pauseAndHold(harm, minority(harm)),
};

const pauseMajority: Nemesis = {
  name: 'pause-majority',
  hits: 'majority',
  run: (harm) => pauseAndHold(harm, majority(harm)),
};

/** All nodes are paused for longer than an election timeout and resume at the same time. */
const pauseAll: Nemesis = {
  name: 'pause-all',
  hits: 'majority',
  run: (harm) => pauseAndHold(harm, harm.cluster.ids),
};

/** Restarts one node after the other, each when the others are ready, as in an upgrade. */
const rollingRestart: Nemesis = {
  name: 'rolling-restart',
  hits: 'minority',
  run: async ({ cluster, random, surprises }) => {
    for (const id of shuffled(cluster.ids, random)) {
      const code = await cluster.terminate(id);
      if (code !== 0) surprises.push(`${id} ended with ${code} after SIGTERM`);
      cluster.restart(id);
      await cluster.ready();
    }
  },
};

/** Kills a node repeatedly at random moments, including during start-up (requirement 58). */
const crashLoop: Nemesis = {
  name: 'crash-loop',
  hits: 'minority',
  run: async (harm) => {
    const { cluster, random } = harm;
    const [victim] = minority(harm) as [string];
    for (let crash = 0; crash < crashesInLoop; crash++) {
      await pause(random.next() % 600);
      await cluster.kill(victim);
      cluster.restart(victim);
    }
    await waitFor('the node to start', () => cluster.raft(victim));
  },
};

/** Kills I/O processes but not their nodes. A node respawns at most ten of them per minute. */
const killIoProcesses: Nemesis = {
  name: 'kill-io-processes',
  hits: 'minority',
  impossible: ({ cluster }) =>
    cluster.ids.some((id) => cluster.isRunning(id) && cluster.ioProcesses(id).length > 0)
      ? null
      : 'the nodes have no io-processes',
  run: async (harm) => {
    const { cluster, random, holdMs } = harm;
    for (let kill = 0; kill < ioProcessKills; kill++) {
      const [id] = shuffled(cluster.ids, random) as [string];
      const [pid] = shuffled(cluster.ioProcesses(id), random);
      if (pid !== undefined) cluster.killIoProcess(id, pid);
      await pause(holdMs / ioProcessKills);
    }
  },
};

export const processNemeses: readonly Nemesis[] = [
  killOne,
  killLeader,
  killMinority,
  killMajority,
  killAll,
  pauseLeader,
  pauseMinority,
  pauseMajority,
  pauseAll,
  rollingRestart,
  crashLoop,
  killIoProcesses,
];
