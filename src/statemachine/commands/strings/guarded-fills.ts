/**
 * The condition IFUNCHANGED of SET and DELEX. It takes a position of TGCACHE GET: `INDEX`, or
 * `INDEX@SHARD@EPOCH` among several shards.
 */
import type { Args } from '../../../resp/args.js';
import { ByteRange } from '../../bytes/byte-ranges.js';
import { slotOf } from '../../bytes/hash-slot.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import { isString } from './string-values.js';
import { valueIs } from './value-condition.js';

/** A cluster without other shards adds `@@EPOCH` for locks, which means nothing here. */
const positionFormat = /^(\d{1,15})(?:(@[0-9a-f]{40}@\d{1,15})|@@\d{1,15})?$/;
/** No position is this long, so the rest of an argument need not be read. */
const readChars = 80;

export function checkPosition(args: Args, at: number): string | null {
  if (positionFormat.test(args.text(at, readChars))) return null;
  return 'ERR invalid position: pass the first element of the reply to TGCACHE GET';
}

function suffixOf({ keyspace }: ReadContext, args: Args, key: number): string {
  return (
    keyspace.slots.shard?.positionSuffix(slotOf(args.bytes, args.start(key), args.end(key))) ?? ''
  );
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
  if (suffix !== suffixOf(context, args, key)) return false;
  const name = new ByteRange(args.bytes, args.start(key), args.end(key));
  return context.keyspace.isUnchangedSince(Number(index), name, context.database);
}

export function guardsHold(context: ApplyContext, args: Args, keys: readonly number[]): boolean {
  return keys.every((at) => guardHolds(context, args, at));
}

/**
 * Returns true if this shard serves the key in argument `at`, in any slot, and it has the value in
 * the next argument. That counts as a use of the key.
 */
function guardHolds(context: ApplyContext, args: Args, at: number): boolean {
  const { keyspace, database } = context;
  const [start, end] = [args.start(at), args.end(at)];
  if (!keyspace.slots.serves(args.bytes, start, end)) return false;
  const slot = keyspace.find(args.bytes, start, end, database);
  if (slot === ABSENT || !isString(context, slot)) return false;
  keyspace.touch(slot);
  return valueIs(context, slot, args, at + 1);
}

/**
 * Returns the position before the current entry, in which a fill is the first change of its key.
 * Other changes may follow in the same entry, so IFUNCHANGED does not accept this form.
 */
export function positionOfFill(context: ApplyContext, args: Args): string {
  return `${context.entryIndex}-0${suffixOf(context, args, 1)}`;
}
