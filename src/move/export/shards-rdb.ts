/**
 * Exports all shards' keys, as of one moment, as a single RDB file. It loads one shard at a time,
 * so it only needs enough memory for the largest.
 */
import { progress } from '../../admin/backup/read-cluster.js';
import type { Operator, Output } from '../../admin/operator.js';
import { readBackup } from '../../admin/restore/restore.js';
import { type FixedShard, readShards } from '../../admin/shard-backup/read-shards.js';
import { keyIn, LossLedger } from '../losses/loss-ledger.js';
import { RdbFile } from '../rdb/rdb-writer.js';
import type { ExportOptions } from './cluster-rdb.js';
import { indexLines, laterVersionAdvice, loseParts } from './left-out.js';

export interface ShardsExport {
  readonly keys: number;
  /** The names of the shards. */
  readonly names: readonly string[];
  /** The moment that the export shows, in Unix milliseconds. */
  readonly atMs: number;
  /** Records everything that was left out of the file. */
  readonly ledger: LossLedger;
}

/** The function libraries already written to the file, by name, and the shard each came from. */
type Libraries = Map<string, { readonly source: string; readonly shard: string }>;

export async function readShardsRdb(
  { nodes, operator, target }: ExportOptions,
  output: Output,
): Promise<ShardsExport> {
  let result!: ShardsExport;
  await readShards(nodes, operator, output, async ({ shards, atMs }) => {
    const ledger = new LossLedger(operator.say);
    const file = new RdbFile(
      target,
      (database, key, line) => ledger.lose(keyIn(database, key), line, laterVersionAdvice),
      (...lost) => loseParts(ledger, ...lost),
    );
    async function* pieces(): AsyncGenerator<Uint8Array, void, void> {
      const libraries: Libraries = new Map();
      for (const shard of shards) yield* piecesOf(shard, file, libraries, ledger, operator);
      yield* file.end();
    }
    await output.write(pieces());
    result = { keys: file.keys, names: shards.map(({ name }) => name), atMs, ledger };
  });
  return result;
}

async function* piecesOf(
  { name: shard, source: { address, pieces } }: FixedShard,
  file: RdbFile,
  libraries: Libraries,
  ledger: LossLedger,
  { say }: Operator,
): AsyncGenerator<Uint8Array, void, void> {
  const report = progress(`${shard}: read`, say);
  const { machine } = await readBackup(`the state of ${address}`, pieces, report);
  for (const { name, source } of machine.scripts.store.allLibraries) {
    const first = libraries.get(name);
    if (first === undefined) {
      libraries.set(name, { source, shard });
      yield* file.libraries([source]);
    } else if (first.source !== source) {
      ledger.lose(
        { kind: 'functions', name: `${shard} ${name}` },
        `shard ${shard}'s library '${name}' was left out: the file contains the version ` +
          `from shard ${first.shard}`,
      );
    }
  }
  yield* file.keysOf(machine);
  for (const line of indexLines(machine)) ledger.lose({ kind: 'other', name: line }, line);
}
