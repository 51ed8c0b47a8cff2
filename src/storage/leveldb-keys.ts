/**
 * The keys in LevelDB: group u32, kind u8, and big-endian numbers, so that keys are in numeric
 * order.
 */

import { TgError } from '../errors.js';

const entryKeyBytes = 13;

export const KeyKind = {
  hardState: 0,
  entry: 1,
  manifest: 2,
  chunk: 3,
  base: 4,
  journal: 5,
} as const;

export function hardStateKey(group: number): Uint8Array {
  return prefix(group, KeyKind.hardState, 0);
}

export function baseKey(group: number): Uint8Array {
  return prefix(group, KeyKind.base, 0);
}

/** The key of the valid generations of the journal. */
export function journalKey(group: number): Uint8Array {
  return prefix(group, KeyKind.journal, 0);
}

export function entryKey(group: number, index: number): Uint8Array {
  const key = prefix(group, KeyKind.entry, 8);
  key.writeUInt32BE(Math.floor(index / 2 ** 32), 5);
  key.writeUInt32BE(index >>> 0, 9);
  return key;
}

export function manifestKey(group: number, index: number, term: number): Uint8Array {
  const key = prefix(group, KeyKind.manifest, 16);
  key.writeBigUInt64BE(BigInt(index), 5);
  key.writeBigUInt64BE(BigInt(term), 13);
  return key;
}

export function chunkKey(group: number, snapshot: number, sequence: number): Uint8Array {
  const key = prefix(group, KeyKind.chunk, 12);
  key.writeBigUInt64BE(BigInt(snapshot), 5);
  key.writeUInt32BE(sequence, 13);
  return key;
}

/**
 * Returns a key that is not below any chunk of this snapshot, and below all chunks of the next one.
 */
export function lastChunkKey(group: number, snapshot: number): Uint8Array {
  return chunkKey(group, snapshot, 0xffffffff);
}

/** Returns a key that is above all keys of this kind, and below those of the next one. */
export function kindEnd(group: number, kind: number): Uint8Array {
  return prefix(group, kind + 1, 0);
}

export function kindStart(group: number, kind: number): Uint8Array {
  return prefix(group, kind, 0);
}

/**
 * @throws TgError CORRUPT if entryKey() did not create the key. LevelDB does not verify checksums.
 */
export function indexOfEntryKey(key: Uint8Array): number {
  if (key.length !== entryKeyBytes) throw new TgError('CORRUPT', 'a key of the log is damaged');
  return Number(Buffer.from(key.buffer, key.byteOffset, key.length).readBigUInt64BE(5));
}

/** The caller fills the `extra` bytes. A key outside the pool would need memory of its own. */
function prefix(group: number, kind: number, extra: number): Buffer {
  const key = Buffer.allocUnsafe(5 + extra);
  key.writeUInt32BE(group, 0);
  key[4] = kind;
  return key;
}
