/** Writes a backup of a running cluster, and checks it on the way. */

import { type BackupHead, BackupReader } from '../../storage/backup-format.js';
import type { NodeFinder } from '../client/nodes.js';
import { type Operator, type Output, sizeText } from '../operator.js';
import type { BackupSource } from './backup-source.js';
import { progress, readCluster } from './read-cluster.js';

export function takeBackup(nodes: NodeFinder, output: Output, operator: Operator): Promise<void> {
  return readCluster(nodes, operator, output.canRepeat, (source) => copy(source, output, operator));
}

async function copy(source: BackupSource, output: Output, { say }: Operator): Promise<void> {
  const name = `the backup from ${source.address}`;
  let written: BackupHead | null = null;
  const report = progress('wrote', say);
  const pieces = checked(name, source.pieces, (head, bytes) => {
    written = head;
    report(head, bytes);
  });
  await output.write(pieces);
  const { index, bytes } = written!;
  say(`Wrote the state at log index ${index}, ${sizeText(bytes)}, to ${output.name}`);
  await source.done().catch((error: Error) => {
    say(`The backup is complete, but the cluster could not record its time: ${error.message}`);
  });
}

/** Passes the pieces on, and checks them as a restore does. */
async function* checked(
  name: string,
  pieces: AsyncIterable<Uint8Array>,
  onProgress: (head: BackupHead, bytes: number) => void,
): AsyncGenerator<Uint8Array, void, void> {
  const passed: Uint8Array[] = [];
  const reader = new BackupReader(name, remembered(pieces, passed));
  const head = await reader.head();
  for await (const _ of reader.chunks()) {
    yield* passed.splice(0);
    onProgress(head, reader.position);
  }
  yield* passed;
}

async function* remembered(
  pieces: AsyncIterable<Uint8Array>,
  passed: Uint8Array[],
): AsyncGenerator<Uint8Array, void, void> {
  for await (const piece of pieces) {
    passed.push(piece);
    yield piece;
  }
}
