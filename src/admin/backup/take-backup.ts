/** Implements `backup`, which saves a running cluster's state and verifies it while writing. */

import { type BackupHead, BackupReader } from '../../storage/backup-format.js';
import type { NodeFinder } from '../client/nodes.js';
import { type Operator, type Output, sizeText } from '../operator.js';
import type { BackupSource } from './backup-source.js';
import { progress, readCluster } from './read-cluster.js';

export function takeBackup(nodes: NodeFinder, output: Output, operator: Operator): Promise<void> {
  return readCluster(nodes, operator, output, (source) => copy(source, output, operator));
}

async function copy(source: BackupSource, output: Output, { say }: Operator): Promise<void> {
  const { index, bytes } = (await writeChecked(source, output, say)).head;
  say(`Saved backup to ${output.name} (${sizeText(bytes)}, log index ${index})`);
  await source.done().catch((error: Error) => {
    say(`The backup is complete, but the cluster could not record its time: ${error.message}`);
  });
}

/** Writes a backup to `output`, and verifies it in the same way that a restore would. */
export async function writeChecked(
  source: BackupSource,
  output: Output,
  say: Operator['say'],
): Promise<{ readonly head: BackupHead; readonly digest: string }> {
  const passed: Uint8Array[] = [];
  const name = `the backup from ${source.address}`;
  const reader = new BackupReader(name, remembered(source.pieces, passed));
  const report = progress('wrote', say);
  let head!: BackupHead;
  async function* checked(): AsyncGenerator<Uint8Array, void, void> {
    head = await reader.head();
    for await (const _ of reader.chunks()) {
      yield* passed.splice(0);
      report(head, reader.position);
    }
    yield* passed;
  }
  await output.write(checked());
  return { head, digest: reader.digest };
}

/** Yields the pieces, and also adds them to `passed`, from which they are written once checked. */
async function* remembered(
  pieces: AsyncIterable<Uint8Array>,
  passed: Uint8Array[],
): AsyncGenerator<Uint8Array, void, void> {
  for await (const piece of pieces) {
    passed.push(piece);
    yield piece;
  }
}
