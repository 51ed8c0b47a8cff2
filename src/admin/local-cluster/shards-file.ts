/** Reads and writes `DIR/shards.json`, which lists the shards that `cluster start` created. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import { replaceFile } from '../../settings/replace-file.js';
import { CommandError } from '../command-error.js';
import { quoted } from '../own-command.js';

const schema = z.object({
  /** The shards' names, which are also their directory names. */
  names: z.array(z.string().regex(/^\w[\w-]*$/)).min(1),
  /** Whether the clusters have become shards, and the slots have been divided between them. */
  isFormed: z.boolean(),
});

type ShardsFile = Readonly<z.infer<typeof schema>>;

export const shardsFileIn = (dir: string) => path.join(dir, 'shards.json');

/** Returns null if there is no such file. */
export function readShardsFile(dir: string): ShardsFile | null {
  const file = shardsFileIn(dir);
  if (!existsSync(file)) return null;
  const text = readFileSync(file, 'utf8');
  try {
    return schema.parse(JSON.parse(text));
  } catch (error) {
    throw new CommandError(`${file} is damaged or was written by another version`, 1, {
      cause: error,
    });
  }
}

export function writeShardsFile(dir: string, shards: ShardsFile): void {
  replaceFile(shardsFileIn(dir), `${JSON.stringify(shards, null, 2)}\n`, 0o600);
}

/** Throws CommandError if the directory holds shards, for commands that need a single cluster. */
export function refuseShards(dir: string): void {
  const names = readShardsFile(dir)?.names;
  if (names === undefined) return;
  throw new CommandError(
    `this command works on one shard: choose one of ${names.join(', ')}, as in --dir ` +
      `${quoted(path.join(dir, names[0]!))}`,
    2,
  );
}
