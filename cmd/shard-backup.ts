/**
 * Implements `tgcache-node shard backup`, and `backup check` for the directories that it writes.
 */
import { rmdir } from 'node:fs/promises';
import {
  checkFiles,
  outputDirectory,
  prepareDirectory,
  readManifest,
} from '../src/admin/shard-backup/backup-directory.js';
import type { ShardEntry } from '../src/admin/shard-backup/manifest.js';
import { takeShardBackup } from '../src/admin/shard-backup/take-shard-backup.js';
import { eachSlot, slotsText } from '../src/admin/shards/slot-lists.js';
import { anyShardOf, type JsonOptions } from './connection-options.js';
import { outputOf } from './data-files.js';
import { type Columns, decimalSize, layTable } from './table.js';
import { print, say, terminal } from './terminal.js';

const columns: Columns<ShardEntry> = [
  ['shard', ({ name }) => name],
  ['slots', ({ slots }) => String(eachSlot(slots).length)],
  ['size', ({ bytes }) => decimalSize(bytes)],
  ['log index', ({ index }) => String(index)],
  ['ranges', ({ slots }) => slotsText(slots, { rangesMax: 4 })],
];

export async function backUpShards(dir: string, options: JsonOptions): Promise<void> {
  const isNew = await prepareDirectory(dir);
  const directory = outputDirectory(dir, outputOf);
  const backup = await takeShardBackup(anyShardOf(options), directory, terminal()).catch(
    async (error: unknown) => {
      // Remove the directory that we created. This fails harmlessly if it isn't empty.
      if (isNew) await rmdir(dir).catch(() => {});
      throw error;
    },
  );
  const { takenAt, heldMs } = backup;
  const text =
    `Saved all shards to ${dir} as of ${takenAt}. ` + `Writes were paused for at most ${heldMs} ms`;
  print(options.json ? JSON.stringify({ ok: true, ...backup }) : text);
}

export async function checkShardBackup(dir: string): Promise<void> {
  const manifest = await readManifest(dir);
  await checkFiles(dir, manifest, say);
  print(`The backup is complete and undamaged. It contains all shards as of ${manifest.takenAt}.`);
  const leftColumns = ['shard', 'ranges'];
  print(layTable(columns, manifest.shards, leftColumns));
}
