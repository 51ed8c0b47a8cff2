/** Implements `shard backup`, which saves all shards as of one moment, along with a manifest. */
import { writeChecked } from '../backup/take-backup.js';
import type { NodeFinder } from '../client/nodes.js';
import { type Operator, type Output, sizeText } from '../operator.js';
import { type Manifest, manifestName, type ShardEntry } from './manifest.js';
import { type FixedShard, type Moment, readShards } from './read-shards.js';

/** The directory that gets the files. */
export interface OutputDirectory {
  /** Locks the directory, checks that it is still empty, and runs `write`. */
  whileClaimed<Result>(write: () => Promise<Result>): Promise<Result>;
  output(file: string): Output;
  remove(file: string): Promise<void>;
}

export interface ShardBackup extends Manifest {
  /** `Moment.heldMs`, rounded up. */
  readonly heldMs: number;
}

/** If this fails, it leaves no file behind. */
export async function takeShardBackup(
  nodes: NodeFinder,
  directory: OutputDirectory,
  operator: Operator,
): Promise<ShardBackup> {
  let result!: ShardBackup;
  await readShards(nodes, operator, { canRepeat: true }, async (moment) => {
    const manifest = await directory.whileClaimed(() => writeAll(moment, directory, operator));
    result = { ...manifest, heldMs: Math.ceil(moment.heldMs) };
    for (const { name, index, bytes, file } of result.shards) {
      const { name: path } = directory.output(file);
      operator.say(`Saved shard ${name} to ${path} (${sizeText(bytes)}, log index ${index})`);
    }
    const record = ({ name, source }: FixedShard) =>
      source.done().catch(({ message }: Error) => {
        operator.say(`The backup is complete, but ${name} could not record its time: ${message}`);
      });
    await Promise.all(moment.shards.map(record));
  });
  return result;
}

async function writeAll(
  { atMs, shards }: Moment,
  directory: OutputDirectory,
  { say }: Operator,
): Promise<Manifest> {
  const files = shards.map((shard) => fileOf(shard, shards));
  const copies = shards.map(async ({ name, id, slots, source }, nth): Promise<ShardEntry> => {
    const file = files[nth]!;
    const { head, digest } = await writeChecked(source, directory.output(file), (line) =>
      say(`${line} of shard ${name}`),
    );
    const { clusterId, index, bytes } = head;
    return { name, id, clusterId, file, slots, index, bytes, digest };
  });
  try {
    const takenAt = new Date(atMs).toISOString();
    const manifest: Manifest = { format: 1, takenAt, shards: await Promise.all(copies) };
    await directory.output(manifestName).write(textOf(manifest));
    return manifest;
  } catch (error) {
    for (const { source } of shards) source.close();
    await Promise.allSettled(copies);
    for (const file of [manifestName, ...files]) await directory.remove(file);
    throw error;
  }
}

/** Adds the ID if two names differ only in case, which some file systems can't distinguish. */
function fileOf({ name, id }: FixedShard, all: readonly FixedShard[]): string {
  const alike = all.filter((other) => other.name.toLowerCase() === name.toLowerCase());
  return alike.length > 1 ? `${name}-${id}.backup` : `${name}.backup`;
}

async function* textOf(manifest: Manifest): AsyncGenerator<Uint8Array, void, void> {
  // Keep each slot range on a single line.
  const text = JSON.stringify(manifest, null, 2).replace(/\[\s+(\d+),\s+(\d+)\s+\]/g, '[$1, $2]');
  yield Buffer.from(`${text}\n`);
}
