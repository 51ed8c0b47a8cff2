/**
 * Builds the LevelDB keys. Each is a group (u32), a kind (u8) and any numbers that identify the
 * item, such as an entry's index. All numbers are big-endian, so that keys sort numerically.
 */

import { TgError } from '../../errors.js';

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

/** The key of the log's base: the snapshot that it builds on, and where its entries begin. */
export function baseKey(group: number): Uint8Array {
  return prefix(group, KeyKind.base, 0);
}

/** The key under which the journal's valid generations are listed. */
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

/** `snapshot` is the ID from the snapshot's manifest, and `sequence` numbers its chunks from 0. */
export function chunkKey(group: number, snapshot: number, sequence: number): Uint8Array {
  const key = prefix(group, KeyKind.chunk, 12);
  key.writeBigUInt64BE(BigInt(snapshot), 5);
  key.writeUInt32BE(sequence, 13);
  return key;
}

/**
 * Returns an inclusive upper bound for this snapshot's chunks, below the next snapshot's chunks.
 */
export function lastChunkKey(group: number, snapshot: number): Uint8Array {
  return chunkKey(group, snapshot, 0xffffffff);
}

/** Returns an exclusive upper bound for the keys of this kind. */
export function kindEnd(group: number, kind: number): Uint8Array {
  return prefix(group, kind + 1, 0);
}

export function kindStart(group: number, kind: number): Uint8Array {
  return prefix(group, kind, 0);
}

/** @throws TgError CORRUPT if the key is malformed, since LevelDB doesn't verify checksums. */
export function indexOfEntryKey(key: Uint8Array): number {
  if (key.length !== entryKeyBytes) throw new TgError('CORRUPT', 'a key of the log is damaged');
  return Number(Buffer.from(key.buffer, key.byteOffset, key.length).readBigUInt64BE(5));
}

/** The caller must fill the `extra` bytes. Uses the Buffer pool to avoid an allocation per key. */
function prefix(group: number, kind: number, extra: number): Buffer {
  const key = Buffer.allocUnsafe(5 + extra);
  key.writeUInt32BE(group, 0);
  key[4] = kind;
  return key;
}
