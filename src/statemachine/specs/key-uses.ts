/**
 * Counts the uses of a write's keys, which eviction ranks keys by. As in Redis, a write counts as a
 * use of each of its keys, even if it changes nothing. The keyspace counts the keys that change,
 * and this file counts the rest, so individual commands don't have to.
 */
import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import { ABSENT } from '../keyspace/keyspace-view.js';
import type { ApplyContext, WriteSpec } from './command-spec.js';
import { hasOneKey, keyPositions } from './key-arguments.js';

/**
 * Call before a write. Returns the keyspace's change counter to pass to endUses(), or null if this
 * write's uses aren't counted here.
 */
export function beginUses(context: ApplyContext, spec: WriteSpec, args: Args): number | null {
  if (context.level < Level.usesOfAllWrites || runsOtherCommands(spec)) return null;
  context.writeArgs = args;
  return context.keyspace.uses.beginCommand();
}

/** Returns true if the write has no keys, or runs other commands that count their own keys. */
function runsOtherCommands({ group, commandAt, keys }: WriteSpec): boolean {
  return keys.first === 0 || commandAt !== undefined || group === 'scripting';
}

/** Call when the write is undone, which must leave the state as it was. */
export function cancelUses(context: ApplyContext): void {
  context.writeArgs = null;
}

/** Call after a write. Counts a use of each of its keys that it has left unchanged. */
export function endUses(context: ApplyContext, spec: WriteSpec, args: Args, before: number): void {
  const { keyspace, database } = context;
  const isCancelled = context.writeArgs === null;
  context.writeArgs = null;
  keyspace.uses.endCommand();
  if (isCancelled) return;
  // If every key has changed, the keyspace has already counted their uses.
  if (hasOneKey(spec) ? keyspace.changes !== before : changesAllKeys(spec)) return;
  for (const key of keyPositions(spec, args)) {
    const record = keyspace.find(args.bytes, args.start(key), args.end(key), database);
    if (record !== ABSENT && keyspace.versions.isUnchanged(record, before))
      keyspace.uses.touchUnchanged(record);
  }
}

/** These commands may have many keys, which need not be looked up a second time. */
function changesAllKeys({ name }: WriteSpec): boolean {
  return name === 'mset' || name === 'del' || name === 'unlink';
}
