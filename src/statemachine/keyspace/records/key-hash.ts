/**
 * The hash function for keys, and the bucket arithmetic of linear hashing. The function can never
 * change, because hashes are part of the replicated state. For example, eviction uses their top
 * bits to choose a sample of the keys (orders/thrash-duel.ts). Keys that are chosen to collide only
 * make chains longer.
 */
import { viewOf } from '../../bytes/byte-ranges.js';

/** Keys of at least this length are read through a DataView, which takes half the time. */
const VIEWED_BYTES_MIN = 1024;

function finish(mixed: number): number {
  let hash = mixed;
  hash = Math.imul(hash ^ (hash >>> 16), 0x7feb352d);
  hash = Math.imul(hash ^ (hash >>> 15), 0x846ca68b);
  return hash ^ (hash >>> 16);
}

/** Returns signed 32 bits. Each bit depends on all bytes. */
export function hashBytes(bytes: Uint8Array, start: number, end: number): number {
  const length = end - start;
  let hash = Math.imul(length, 0x9e3779b1);
  let at = start;
  if (length >= VIEWED_BYTES_MIN) {
    at = end - (length % 4);
    hash = addWords(hash, viewOf(bytes, start, at));
  }
  for (; at + 4 <= end; at += 4) {
    const word =
      bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    hash = addWord(hash, word);
  }
  let tail = 0;
  for (; at < end; at++) tail = (tail << 8) | bytes[at]!;
  return finish(hash ^ mixWord(tail));
}

function addWords(before: number, words: DataView): number {
  let hash = before;
  for (let at = 0; at < words.byteLength; at += 4) hash = addWord(hash, words.getInt32(at, true));
  return hash;
}

function addWord(hash: number, word: number): number {
  return Math.imul(hash ^ mixWord(word), 0x85ebca77) ^ (hash >>> 15);
}

/**
 * Hashes a key together with its database's seed. For seed 0 the result is that of hashBytes().
 */
export function hashKey(bytes: Uint8Array, start: number, end: number, seed: number): number {
  const hash = hashBytes(bytes, start, end);
  return seed === 0 ? hash : hash ^ Math.imul(seed, 0x9e3779b1);
}

/** Removes the seed from a result of hashKey(), which leaves the result of hashBytes(). */
export function hashOfName(hash: number, seed: number): number {
  return hash ^ Math.imul(seed, 0x9e3779b1);
}

function mixWord(word: number): number {
  const mixed = Math.imul(word, 0xc2b2ae3d);
  return mixed ^ (mixed >>> 15);
}

/**
 * Derives a second 32-bit hash from a first one. Other tables, such as the ghost table, use it so
 * that a key's position in them is unrelated to its bucket in the key index.
 */
export function rehash(hash: number): number {
  return finish(Math.imul(hash, 0x9e3779b1) ^ 0x5bd1e995);
}

/** Returns the bucket of `hash` when there are `count` buckets, at least 1. */
export function linearBucket(hash: number, count: number): number {
  const mask = count === 1 ? 0 : (1 << (32 - Math.clz32(count - 1))) - 1;
  const bucket = hash & mask;
  return bucket < count ? bucket : bucket & (mask >>> 1);
}

/** Returns the bucket that is split when bucket number `count` (at least 1) is added. */
export function linearParent(count: number): number {
  return count ^ (1 << (31 - Math.clz32(count)));
}
