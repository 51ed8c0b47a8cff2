/**
 * Implements HSCAN, SSCAN and ZSCAN. The cursor is a member's hash, so it is valid on every
 * replica.
 */

import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { LimitedGlob } from '../bytes/glob.js';
import { latin1Bytes } from '../bytes/latin1.js';
import type { ItemTree } from '../keyspace/trees/item-tree.js';
import type { ReadContext } from '../specs/command-spec.js';
import { levelOfRead } from '../specs/newer-options.js';
import type { ItemStrings } from './item-replies.js';
import {
  invalidCursor,
  parseCursor,
  type ScanOptions,
  scanBytesMax,
  scanOptions,
} from './scan-options.js';

/** Cursors are hashes of 31 bits. */
const cursorMax = 2 ** 31 - 1;

export interface ScannedTree {
  readonly items: {
    /** See MemberItems.scan(). */
    scan(
      cursor: number,
      count: number,
      visit: () => boolean,
      isPaged: boolean,
      skipsExpired: boolean,
    ): number;
  };
  /**
   * True if Redis would store this value as a listpack or intset, for which it returns all members
   * at once, whatever COUNT is.
   */
  readonly isCompact: boolean;
  readonly tree: ItemTree;
  /** The strings to return for each member. MATCH applies to the first one. */
  readonly strings: ItemStrings;
  /** Formats the numbers in the reply. */
  readonly numberText?: (value: number) => string;
}

/**
 * Replies to `key cursor [MATCH pattern] [COUNT count]`, with NOVALUES for fields or NOSCORES for
 * scores. `open` returns null if the key doesn't exist, or undefined after an error reply.
 */
export function replyScan(
  { level, keyspace, isApplied }: Pick<ReadContext, 'level' | 'keyspace' | 'isApplied'>,
  args: Args,
  reply: ReplySink,
  open: () => ScannedTree | null | undefined,
  elementKind: 'members' | 'fields' | 'scores' = 'members',
): void {
  const cursor = parseCursor(args.text(2));
  if (cursor === null) return reply.error(invalidCursor);
  const scanned = open();
  if (scanned === undefined) return;
  const options = scanned === null ? null : scanOptions(args, 3, elementKind);
  if (typeof options === 'string') return reply.error(options);
  const found: Uint8Array[] = [];
  let next = 0;
  if (scanned !== null && options !== null && cursor <= cursorMax) {
    const { items, isCompact } = scanned;
    const isPaged = !isCompact && level >= Level.pagedCollectionScans;
    const bytesMax = scanBytesMax(level);
    const glob = options.pattern && new LimitedGlob(options.pattern, keyspace.budget);
    let bytes = 0;
    const visit = () => {
      const { start, end } = scanned.tree.nodes;
      collect(scanned, options, glob, found);
      bytes += end - start;
      return bytes >= bytesMax;
    };
    const skipsExpired = levelOfRead({ level, isApplied }) >= Level.scansSkipExpired;
    next = items.scan(cursor, options.count, visit, isPaged, skipsExpired);
    const refusal = glob?.finish() ?? null;
    if (refusal !== null) return reply.error(refusal);
  }
  reply.array(2);
  reply.text(String(next));
  reply.array(found.length);
  for (const string of found) reply.bulk(string, 0, string.length);
}

/** Adds copies of the strings of the current item, if the first one matches the pattern. */
function collect(
  { tree, strings, numberText = String }: ScannedTree,
  { hasValues }: ScanOptions,
  glob: LimitedGlob | null,
  found: Uint8Array[],
): void {
  const { bytes, start, end } = tree.nodes;
  if (strings.isExpired?.(bytes, start)) return;
  strings.locate(0, bytes, start, end);
  if (glob !== null && !glob.matches(bytes, strings.start, strings.end)) return;
  const count = hasValues ? strings.count : 1;
  for (let nth = 0; nth < count; nth++) {
    strings.locate(nth, bytes, start, end);
    if (strings.number !== undefined) found.push(latin1Bytes(numberText(strings.number)));
    else found.push(bytes.slice(strings.start, strings.end));
  }
}
