/** Takes and restores backups of simulated nodes, with the code of `restore` and `recover`. */
import { writeNewCluster } from '../../../src/admin/restore/new-cluster.js';
import { rebuilt } from '../../../src/node/snapshots/recovery.js';
import type { StateMachine } from '../../../src/statemachine/state-machine.js';
import { MemoryLogStore } from '../in-memory/memory-log-store.js';
import { MemorySnapshotStore } from '../in-memory/memory-snapshot-store.js';
import type { SimNode } from './sim-node.js';

export function backupOf(node: SimNode): StateMachine {
  return rebuilt(node.parts!.state.machine);
}

/** Ends the node, and replaces its disk by that of a new cluster of one. */
export async function restoreOn(
  node: SimNode,
  backup: StateMachine,
  peerAddress: string,
): Promise<void> {
  node.wipe();
  const { disk, id: nodeId, now } = node;
  const directory = {
    identity: { nodeId, clusterId: null, incarnation: disk.incarnation, term: 0, votedFor: null },
    async beginCluster(id: string) {
      disk.clusterId = id;
    },
  };
  const machine = rebuilt(backup);
  await writeNewCluster(
    {
      directory,
      log: new MemoryLogStore(disk.memory),
      snapshots: new MemorySnapshotStore(disk.memory),
    },
    { machine, term: 1, clusterId: null, peerAddress },
    Buffer.from(`${Math.round(now)} ${peerAddress}`).toString('hex'),
    backup.nowMs + now,
  );
  disk.logBegin = machine.appliedIndex;
}
