/**
 * The manifest that lists the shards' backups. It is written last, so a directory that has one is
 * complete. Its digests prove that the files all belong to the same backup.
 */
import { z } from 'zod';
import { countSlots, HASH_SLOTS, type SlotRanges, unite } from '../../statemachine/api/slots.js';
import { CommandError } from '../command-error.js';

export const manifestName = 'manifest.json';

const slot = z.int().min(0).lt(HASH_SLOTS);
const range = z.tuple([slot, slot]).refine(([first, last]) => first <= last);
const shardShape = z.object({
  name: z.string().regex(/^[\w.-]{1,64}$/),
  id: z.string(),
  /** Unlike the shard's ID, this changes if the shard loses its disks. Absent before 0.8.0. */
  clusterId: z.string().optional(),
  /** The name of its backup in the same directory. */
  file: z.string().regex(/^[\w.-]+\.backup$/),
  slots: z.array(range.readonly()).readonly(),
  /** The log index, the size and the digest of its state. */
  index: z.int(),
  bytes: z.int(),
  digest: z.string(),
});
const manifestShape = z.object({
  format: z.literal(1),
  /** The moment at which all of the backups were taken. */
  takenAt: z.iso.datetime(),
  shards: z.array(shardShape),
});

export type ShardEntry = z.infer<typeof shardShape>;
export type Manifest = z.infer<typeof manifestShape>;

export function ownsEachSlotOnce(shards: readonly { readonly slots: SlotRanges }[]): boolean {
  const sum = shards.reduce((count, { slots }) => count + countSlots(slots), 0);
  return sum === HASH_SLOTS && countSlots(unite(...shards.map(({ slots }) => slots))) === sum;
}

/** Throws CommandError unless the text lists a complete set of shards. Errors mention `name`. */
export function parseManifest(name: string, text: string): Manifest {
  let manifest: Manifest;
  try {
    // Editors and tools on Windows may add a byte order mark.
    manifest = manifestShape.parse(JSON.parse(text.replace(/^\uFEFF/, '')));
  } catch (error) {
    throw new CommandError(`${name} is damaged or was written by a later version`, 1, {
      cause: error,
    });
  }
  const { shards } = manifest;
  const isUnique = (field: 'name' | 'id' | 'file') =>
    new Set(shards.map((shard) => shard[field])).size === shards.length;
  if (ownsEachSlotOnce(shards) && isUnique('name') && isUnique('id') && isUnique('file')) {
    return manifest;
  }
  throw new CommandError(`${name} is damaged: it does not list each slot and each shard once`);
}

/** Throws CommandError unless this is the state that the manifest lists for the shard. */
export function checkEntry(entry: ShardEntry, index: number, digest: string): void {
  if (index === entry.index && digest === entry.digest) return;
  throw new CommandError(`${entry.file} is not the backup that ${manifestName} lists for it`);
}
