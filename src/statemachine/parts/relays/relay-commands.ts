/**
 * The commands with which `tgcache-node relay` gives a prefix a deadline, moves it and removes it.
 * `record` is the key of this shard's relay record, which also routes a command to the shard.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { latin1Text } from '../../bytes/latin1.js';
import { encodePrefix } from '../../bytes/prefixes.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { hasRelay } from '../../keyspace/state/relay-deadlines.js';
import { isTree } from '../../keyspace/trees/collection.js';
import type { ApplyContext, KeySpec, WriteSpec } from '../../specs/command-spec.js';
import { copyValue } from '../../specs/key-access.js';
import { positionSuffixOf } from '../../specs/slot-guard.js';
import { noKeys, notAnInteger, syntaxError, writeSpec } from '../../specs/spec-helpers.js';
import { putDeadline, unproven } from './deadline-rules.js';

const recordAndPrefix: KeySpec = { first: 2, last: 2, step: 1, prefixAt: 3 };
/** Follows the prefix in a record's name (src/client/library-keys.ts). */
const recordMark = '\0source:';
/** Real records, proofs and stamps are far shorter than this, so no longer text is ever read. */
const textBytesMax = 64 * 1024;
const stampFormat = /^(\d{1,15})(@.*)?$/;
const durationFormat = /^\d{1,12}$/;

function checkPrefix(args: Args, at: number): string | null {
  const { relayedPrefixBytesMax } = agreedLimits;
  if (args.length(at) > 0 && args.length(at) <= relayedPrefixBytesMax) return null;
  return `ERR a relayed prefix must have 1 to ${relayedPrefixBytesMax} bytes`;
}

function checkRecord(args: Args): string | null {
  const error = checkPrefix(args, 3);
  if (error !== null || args.text(2, textBytesMax).startsWith(args.text(3) + recordMark))
    return error;
  return 'ERR the key is not a relay record of this prefix';
}

function checkRenewal(args: Args): string | null {
  if (args.length(4) === 0 || !stampFormat.test(args.text(5, textBytesMax))) return syntaxError;
  const areDurations = [6, 7].every((at) => durationFormat.test(args.text(at, textBytesMax)));
  return areDurations ? checkRecord(args) : notAnInteger;
}

const overlaps = (one: string, other: string) => one.startsWith(other) || other.startsWith(one);

/** Returns why a relay must not serve this prefix, or null. */
function refusalOf({ keyspace, database }: ApplyContext, prefix: string): string | null {
  const kept = keyspace.names.prefixes.find((each) => overlaps(latin1Text(each), prefix));
  if (kept !== undefined) {
    const name = encodePrefix(kept);
    return `ERR the prefix overlaps '${name}' in keep-prefixes, whose keys a relay could delete`;
  }
  const { relayed } = keyspace;
  if (relayed.find(database, prefix) !== undefined) return null;
  if (relayed.all.some((each) => each.database === database && overlaps(each.prefix, prefix)))
    return 'ERR the prefix overlaps another relayed prefix: retire that one first';
  if (relayed.all.length < agreedLimits.relayedPrefixesMax) return null;
  return `ERR at most ${agreedLimits.relayedPrefixesMax} prefixes can be relayed: retire one first`;
}

/** Replies with a stamp, which is the log time in a form that only this shard accepts. */
function report(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace, database, nowMs } = context;
  const prefix = args.text(3);
  const refusal = refusalOf(context, prefix);
  if (refusal !== null) return reply.error(refusal);
  const old = keyspace.relayed.find(database, prefix) ?? unproven({ database, prefix });
  const cause = args.text(4, agreedLimits.relayCauseBytesMax);
  const passesFromMs = old.passesFromMs ?? nowMs;
  putDeadline(keyspace, { ...old, passesFromMs, reportedMs: nowMs, cause });
  reply.text(Math.floor(nowMs) + positionSuffixOf(context, args, 2));
}

/** Replies with 1 if the proof counts, and with 0 if the relay has to wait for a later one. */
function renew(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace, database, nowMs } = context;
  const old = keyspace.relayed.find(database, args.text(3));
  const [, stampMs, suffix = ''] = stampFormat.exec(args.text(5, textBytesMax))!;
  const begunMs = Number(stampMs) - Number(args.text(6));
  const isOwnStamp = suffix === positionSuffixOf(context, args, 2) && Number(stampMs) <= nowMs;
  if (old === undefined || old.passesFromMs === null || begunMs < old.passesFromMs)
    return reply.integer(0);
  if (!isOwnStamp || !holdsProof(context, args)) return reply.integer(0);
  const lagMs = Number(args.text(7));
  // A deadline that is further away comes from a longer --max-lag, which must not outlast this one.
  const keptMs = old.untilMs > nowMs + lagMs ? 0 : old.untilMs;
  putDeadline(keyspace, { ...old, untilMs: Math.max(keptMs, begunMs + lagMs) });
  reply.integer(1);
}

/** A record lists its recent proofs, each followed by a space (src/client/source/records.ts). */
function holdsProof(context: ApplyContext, args: Args): boolean {
  const { keyspace } = context;
  const record = context.peek(args, 2);
  if (record === ABSENT || isTree(keyspace.typeOf(record))) return false;
  if (keyspace.valueLength(record) > textBytesMax) return false;
  return latin1Text(copyValue(keyspace, record)).includes(`${args.text(4, textBytesMax)} `);
}

/**
 * BEGIN hides the prefix's values while they are deleted, and END removes its deadline. Replies
 * with 0 if the prefix has none.
 */
function retire({ keyspace, database, nowMs }: ApplyContext, args: Args, reply: ReplySink): void {
  const old = keyspace.relayed.find(database, args.text(2));
  if (old === undefined) return reply.integer(0);
  if (hasRelay(old, nowMs)) return reply.error('ERR a relay is still running for this prefix');
  if (args.is(3, 'BEGIN')) putDeadline(keyspace, unproven(old));
  else keyspace.setRelayed(keyspace.relayed.all.filter((each) => each !== old));
  reply.integer(1);
}

function checkRetirement(args: Args): string | null {
  return args.is(3, 'BEGIN') || args.is(3, 'END') ? checkPrefix(args, 2) : syntaxError;
}

/** With `prefixAt`, these give the commands the same permissions as TGCACHE FENCE. */
const shared = {
  group: 'generic',
  flags: ['fast', 'noscript', 'no_multi'],
  since: '7.2.4',
  level: Level.relayDeadlines,
} as const;

export const relayCommands: readonly WriteSpec[] = [
  writeSpec(
    463,
    'relay-report',
    5,
    {
      ...shared,
      keys: recordAndPrefix,
      summary: "Records that a prefix's relay is running, and why it has no proof.",
      syntax: 'record prefix cause',
    },
    checkRecord,
    report,
  ),
  writeSpec(
    464,
    'relay-renew',
    8,
    {
      ...shared,
      keys: recordAndPrefix,
      summary: "Moves a relayed prefix's deadline, if the relay record still holds the proof.",
      syntax: 'record prefix proof stamp age max-lag',
    },
    checkRenewal,
    renew,
  ),
  writeSpec(
    465,
    'relay-retire',
    4,
    {
      ...shared,
      keys: { ...noKeys, prefixAt: 2 },
      summary: "Removes a prefix's deadline, unless its relay is running.",
      syntax: 'prefix <BEGIN | END>',
    },
    checkRetirement,
    retire,
  ),
].map((spec) => ({ ...spec, container: 'tgcache' }));
