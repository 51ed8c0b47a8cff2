/** The disk of a node of a scenario, as the offline commands read it. */
import type { History } from '../../../src/admin/restore/history.js';
import { MemoryLogStore } from '../../harness/in-memory/memory-log-store.js';
import { MemorySnapshotStore } from '../../harness/in-memory/memory-snapshot-store.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';

export function historyOf({ id, disk }: ScenarioNode): History {
  const { memory, trust, incarnation, clusterId } = disk;
  const stores = { log: new MemoryLogStore(memory), snapshots: new MemorySnapshotStore(memory) };
  return { ...stores, undo: memory.undo, node: id, clusterId: clusterId!, incarnation, trust };
}
