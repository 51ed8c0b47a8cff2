/** Backups for scenarios, which have no files. */
import { encodeBackup } from '../../../src/storage/backup-format.js';
import type { ScenarioNode } from './scenario-node.js';

/** Returns the pieces of a backup of the node's state, which has the term 7, for `sim.backup`. */
export async function backupOf(node: ScenarioNode): Promise<Uint8Array[]> {
  const view = node.machine.openSnapshot();
  const chunks: Buffer[] = [];
  for (let chunk = view.next(); chunk !== null; chunk = view.next())
    chunks.push(Buffer.from(chunk));
  view.close();
  const head = {
    index: node.machine.appliedIndex,
    term: 7,
    clusterId: node.disk.clusterId!,
    node: node.id,
    version: '',
    takenAtMs: node.wallMs,
    bytes: Buffer.concat(chunks).length,
  };
  async function* all() {
    yield* chunks;
  }
  const pieces: Uint8Array[] = [];
  for await (const piece of encodeBackup(head, all())) pieces.push(piece);
  return pieces;
}
