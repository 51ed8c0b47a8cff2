/**
 * Nemeses that target disks: full disks, hung disks, write errors and the loss of unsynced data.
 */

import { hangMs, type SlowDisks } from '../test/harness/processes/shared/slow-disks.js';
import { type FaultTargets, hold, minority, type Nemesis } from './nemesis.js';

/** Returns why a nemesis that needs a separate disk per node can't run, or null if it can. */
const impossible = ({ disks }: FaultTargets) => (disks === null ? 'no disk for each node' : null);

function victim(harm: FaultTargets): string {
  return minority(harm)[0]!;
}

const full: Nemesis = {
  name: 'disk-full',
  hits: 'minority',
  endsNodes: true,
  impossible,
  run: async (harm) => {
    harm.disks?.fill(victim(harm));
    await hold(harm);
  },
};

const leaderFull: Nemesis = {
  name: 'disk-full-leader',
  hits: 'minority',
  endsNodes: true,
  impossible,
  run: async (harm) => {
    harm.disks?.fill(await harm.cluster.leader());
    await hold(harm);
  },
};

const errors: Nemesis = {
  name: 'disk-errors',
  hits: 'minority',
  endsNodes: true,
  impossible,
  run: async (harm) => {
    harm.disks?.breakWrites(victim(harm));
    await hold(harm);
  },
};

/**
 * Cuts the power to all nodes simultaneously. An acknowledged write must survive, because it was
 * synced to a majority's disks.
 */
export async function losePowerEverywhere({
  cluster,
  disks,
}: Pick<FaultTargets, 'cluster' | 'disks'>) {
  for (const id of cluster.ids) cluster.pause(id);
  // losePower() copies what has reached each disk, and restore() reverts the disk to that copy.
  for (const id of cluster.ids) disks?.losePower(id);
  await Promise.all(cluster.ids.map((id) => cluster.kill(id)));
  for (const id of cluster.ids) disks?.restore(id);
}

const powerLoss: Nemesis = {
  name: 'power-loss',
  hits: 'majority',
  impossible,
  run: losePowerEverywhere,
};

/**
 * Creates a nemesis that makes the victims' disk writes hang. `slowDisks` delays those writes. On a
 * machine that can't do that, it is a string with the reason.
 */
function hung(
  name: string,
  hits: Nemesis['hits'],
  victims: (harm: FaultTargets) => Promise<readonly string[]>,
): Nemesis {
  return {
    name,
    hits,
    impossible: ({ slowDisks }) => (typeof slowDisks === 'string' ? slowDisks : null),
    run: async (harm) => {
      for (const id of await victims(harm)) {
        // Tell the workloads that this node is affected, which can excuse a duplicate job delivery.
        harm.cluster.onDisturbed(id);
        (harm.slowDisks as SlowDisks).delay(id, hangMs);
      }
      await hold(harm);
    },
  };
}

export const diskNemeses: readonly Nemesis[] = [
  full,
  leaderFull,
  errors,
  powerLoss,
  hung('hung-disk', 'minority', async (harm) => minority(harm)),
  hung('hung-disk-leader', 'minority', async ({ cluster }) => [await cluster.leader()]),
  hung('hung-disk-all', 'majority', async ({ cluster }) => cluster.ids),
];
