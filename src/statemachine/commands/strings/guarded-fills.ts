/**
 * Implements IFUNCHANGED for SET and DELEX, which stops a slow cache fill from overwriting newer
 * data. The write only succeeds if the key hasn't changed since a log position that TGCACHE GET
 * returned: `INDEX`, or `INDEX@SHARD@EPOCH` in a sharded cluster. SHARD is the ID of the shard
 * whose log the index belongs to. EPOCH is the epoch of the key's hash slot, which grows whenever
 * the slot changes its owner. So a position is no longer accepted after the slot has moved, even if
 * it has come back, because the key may have changed in the other shard.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { Args } from '../../../resp/args.js';
import { ByteRange } from '../../bytes/byte-ranges.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import { positionSuffixOf } from '../../specs/slot-guard.js';
import { isString } from './string-values.js';
import { valueIs } from './value-condition.js';

/**
 * A cluster without other shards may also return `INDEX@@EPOCH`, from which the client library's
 * locks build their fencing tokens. That suffix is accepted and ignored here.
 */
const positionFormat = /^(\d{1,15})(?:(@[0-9a-f]{40}@\d{1,15})|@@\d{1,15})?$/;
/** No position is this long, so the rest of an argument need not be read. */
const readChars = 80;

export function checkPosition(args: Args, at: number): string | null {
  if (positionFormat.test(args.text(at, readChars))) return null;
  return 'ERR invalid position: pass the first element of the reply to TGCACHE GET';
}

/**
 * Returns true if the key in argument `key` was certainly neither written nor invalidated after the
 * position in argument `at`, which has passed checkPosition().
 */
export function isUnchangedSince(
  context: ReadContext,
  args: Args,
  key: number,
  at: number,
): boolean {
  const [, index, suffix = ''] = positionFormat.exec(args.text(at))!;
  if (suffix !== positionSuffixOf(context, args, key)) return false;
  const name = new ByteRange(args.bytes, args.start(key), args.end(key));
  return context.keyspace.versions.isUnchangedSince(Number(index), name, context.database);
}

/**
 * Checks SET's option RELAYED. A deadline without a proof isn't enough, because it may be about to
 * lapse or be retired, which would expose the value.
 */
export function isRelayed({ keyspace, database, nowMs }: ApplyContext, args: Args): boolean {
  const { relayed } = keyspace;
  const deadline = relayed.covering(args, 1, database);
  if (deadline !== undefined) return deadline.untilMs > 0;
  const key = args.text(1, agreedLimits.relayedPrefixBytesMax);
  const prefix = key.slice(0, key.search(/[:/]/) + 1);
  relayed.mistakes.note({ kind: 'unrelayed-fill', database, prefix, key, atMs: nowMs });
  return false;
}

export function guardsHold(context: ApplyContext, args: Args, keys: readonly number[]): boolean {
  return keys.every((at) => guardHolds(context, args, at));
}

/**
 * Checks one `GUARD key value` option of SET, which makes the write depend on another key's value.
 * This shard must serve the key in argument `at`, which may be in any hash slot, and its value must
 * equal the next argument. The check counts as a use of the key.
 */
function guardHolds(context: ApplyContext, args: Args, at: number): boolean {
  const { keyspace, database } = context;
  const [start, end] = [args.start(at), args.end(at)];
  if (!keyspace.slots.serves(args.bytes, start, end)) return false;
  const record = keyspace.find(args.bytes, start, end, database);
  if (record === ABSENT || !isString(context, record)) return false;
  keyspace.uses.touch(record);
  return valueIs(context, record, args, at + 1);
}

/**
 * Returns the reply to SET ... WITHPOSITION: `INDEX-0`, the position just before the current
 * entry's first change. A client that reads the change stream from there sees this fill as the
 * first change to its key. IFUNCHANGED doesn't accept this form, because the key may change again
 * later in the same entry.
 */
export function positionOfFill(context: ApplyContext, args: Args): string {
  return `${context.entryIndex}-0${positionSuffixOf(context, args, 1)}`;
}
