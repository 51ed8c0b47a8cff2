/**
 * Computes a digest of all keys under a prefix, including their types and values, for
 * `LINK COMPARE`. It doesn't depend on how the keys are stored, so two clusters with the same keys
 * get the same digest. The scan isn't a snapshot, so concurrent writes can make digests differ.
 */

import { createHash, type Hash } from 'node:crypto';
import { agreedLimits } from '../../agreed-limits.js';
import { limits } from '../../limits.js';
import { ReplyBuffer } from '../../resp/reply-buffer.js';
import { streamingBuffer } from '../../server/streaming-buffer.js';
import type { StreamedView } from '../../statemachine/api/keys.js';
import { isTree, type Members, typeOfValue } from '../../statemachine/api/values.js';
import { nextIteration, type PrefixScanParts, visitPrefixes } from './prefix-scan.js';

export interface PrefixDigest {
  readonly keys: number;
  readonly digest: string;
}

/** The keys' digests are summed modulo this number, so their order doesn't matter. */
const digestRange = 2 ** 48;
const digestBytes = 6;

class Sum {
  value = 0;

  add(hash: Hash): void {
    this.value = (this.value + hash.digest().readUIntBE(0, digestBytes)) % digestRange;
  }
}

/** Returns null if `signal` aborts the scan. */
export async function digestOf(
  parts: PrefixScanParts,
  prefix: Uint8Array,
  signal: AbortSignal,
): Promise<PrefixDigest | null> {
  const sum = new Sum();
  let keys = 0;
  await visitPrefixes(parts, [prefix], async (keyspace, record) => {
    if (signal.aborted) return false;
    const start = keyspace.keyStart(record);
    const key = keyspace.keyBuffer(record).slice(start, start + keyspace.keyLength(record));
    const type = keyspace.typeOf(record);
    const hash = createHash('sha1').update(`${keyspace.databaseOf(record)} ${type} ${key.length} `);
    hash.update(key);
    const members = typeOfValue(keyspace, record).openMembers?.(keyspace, record);
    if (members !== undefined) hash.update(String(await digestOfMembers(parts, keyspace, members)));
    else if (isTree(type)) await addDump(parts, keyspace, record, hash);
    else await addString(parts, keyspace, record, hash);
    sum.add(hash);
    keys++;
    return true;
  });
  if (signal.aborted) return null;
  return { keys, digest: sum.value.toString(16).padStart(2 * digestBytes, '0') };
}

async function addString(
  { clock }: PrefixScanParts,
  keyspace: StreamedView,
  record: number,
  hash: Hash,
): Promise<void> {
  const length = keyspace.valueLength(record);
  const piece = agreedLimits.streamedPieceBytes;
  if (length <= piece) {
    const start = keyspace.valueStart(record);
    hash.update(keyspace.valueBuffer(record).subarray(start, start + length));
    return;
  }
  const held = keyspace.streamedReads.holdValue(record);
  try {
    for (let at = 0; at < length; at += piece) {
      hash.update(held.view(at, Math.min(length, at + piece)));
      await nextIteration(clock);
    }
  } finally {
    held.release();
  }
}

/** Hashes a DUMP payload, one piece at a time. */
async function addDump(
  { clock }: PrefixScanParts,
  keyspace: StreamedView,
  record: number,
  hash: Hash,
): Promise<void> {
  const reply = streamingBuffer();
  typeOfValue(keyspace, record).dump(keyspace, record, reply);
  const piece = new ReplyBuffer();
  try {
    for (const part of reply.takeParts()) hash.update(part);
    for (let late = reply.nextLate; late !== null; await nextIteration(clock)) {
      if (late.next(piece)) late = null;
      for (const part of piece.takeParts()) hash.update(part);
    }
  } finally {
    reply.clear();
  }
}

/**
 * Returns the digest of a collection's members. Their order only counts if clients chose it, as in
 * a list.
 */
async function digestOfMembers(
  { clock }: PrefixScanParts,
  keyspace: StreamedView,
  { collection: { tree, count, membersFrom }, strings, membersIn }: Members,
): Promise<number> {
  const items = membersIn === undefined ? count : tree.size - membersFrom;
  tree.seekAt(membersFrom);
  const held = keyspace.streamedReads.holdTree(tree, items);
  const sum = new Sum();
  try {
    for (let nth = 0; held.exists(); nth++, held.next()) {
      if (nth % limits.keyScanRecordsBetweenChecks === 0 && nth > 0) await nextIteration(clock);
      held.read();
      for (const member of membersIn?.(held.bytes, held.start) ?? []) {
        sum.add(createHash('sha1').update(member));
      }
      if (membersIn !== undefined) continue;
      if (strings.isExpired?.(held.bytes, held.start)) continue;
      const hash = createHash('sha1').update(tree.isSorted ? '' : `${nth} `);
      for (let string = 0; string < strings.count; string++) {
        strings.locate(string, held.bytes, held.start, held.end);
        const { number, start, end } = strings;
        if (number !== undefined) hash.update(`${number} `);
        else hash.update(`${end - start} `).update(held.bytes.subarray(start, end));
      }
      sum.add(hash);
    }
  } finally {
    held.close();
  }
  return sum.value;
}
