/**
 * Implements `tgcache-node export`, which writes the keys of a running cluster at one log index to
 * an RDB file. It reads them as a backup, and holds all of them in memory, as a node does.
 */
import { readBackup } from '../src/admin/restore/restore.js';
import { writeRdb } from '../src/move/rdb/rdb-writer.js';
import { checkBackupTarget } from '../src/storage/backup-file.js';
import { checkOutput, progress, readCluster, say, writeOutput } from './backup.js';
import { CommandError } from './command-error.js';
import type { ExportOptions } from './data-commands.js';

const marks = ['REDIS', 'VALKEY'].map((text) => Buffer.from(text));

export async function exportKeys(file: string, options: ExportOptions): Promise<void> {
  if (file === '-') checkOutput();
  else await checkBackupTarget(file, 'an RDB file', marks);
  const { index, keys, leftOut } = await readRdb(options, (pieces) => writeOutput(file, pieces));
  say(`Wrote ${keys} keys, as they were at log index ${index}, for ${options.for}`);
  if (leftOut === 0) return;
  throw new CommandError(
    `${leftOut} keys were left out, as listed: choose a later version with --for`,
  );
}

/**
 * Passes the keys and functions of the cluster to `save` as an RDB file. Calls `save` again if a
 * node is lost meanwhile.
 */
export async function readRdb(
  options: ExportOptions,
  save: (pieces: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<{ readonly index: number; readonly keys: number; readonly leftOut: number }> {
  let result = { index: 0, keys: 0, leftOut: 0 };
  await readCluster(options, true, async ({ address, pieces }) => {
    const name = `the state of ${address}`;
    const { head, machine } = await readBackup(name, pieces, progress('read'));
    let leftOut = 0;
    const onLeftOut = (line: string) => {
      leftOut++;
      say(line);
    };
    await save(asStream(writeRdb(machine, options.for, onLeftOut)));
    result = { index: head.index, keys: machine.keyspace.size - leftOut, leftOut };
  });
  return result;
}

async function* asStream(pieces: Iterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
  yield* pieces;
}
