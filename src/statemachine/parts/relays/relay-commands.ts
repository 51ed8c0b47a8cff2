/**
 * The commands with which `tgcache-node relay` pairs a prefix with its database, and creates, moves
 * and removes its deadline. `record` is the key of this shard's relay record, which also routes a
 * command to the shard.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { relayErrors } from '../../../errors.js';
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { latin1Text } from '../../bytes/latin1.js';
import { encodePrefix } from '../../bytes/prefixes.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { hasLapsed, hasRelay } from '../../keyspace/state/relay-deadlines.js';
import { isTree } from '../../keyspace/trees/collection.js';
import type { ApplyContext, KeySpec, WriteSpec } from '../../specs/command-spec.js';
import { copyValue } from '../../specs/key-access.js';
import { positionSuffixOf } from '../../specs/slot-guard.js';
import { noCheck, noKeys, notAnInteger, syntaxError, writeSpec } from '../../specs/spec-helpers.js';
import { putDeadline, unproven } from './deadline-rules.js';
import {
  type Identity,
  judgeReport,
  mayRenew,
  pairByChoice,
  pairTentatively,
  proven,
  unpairedError,
} from './pairing-rules.js';

const recordAndPrefix: KeySpec = { first: 2, last: 2, step: 1, prefixAt: 3 };
/** Follows the prefix in a record's name (src/client/library-keys.ts). */
const recordMark = '\0source:';
/** Real records, proofs and stamps are far shorter than this, so no longer text is ever read. */
const textBytesMax = 64 * 1024;
const stampFormat = /^(\d{1,15})(@.*)?$/;
const durationFormat = /^\d{1,12}$/;
/** No pass can have begun before this stamp, so it renews nothing. */
const voidStamp = '0';
/** The position of the five arguments that identify a relay's database. */
const identityAt = 5;
const identitySyntax = 'id name address server <SOME | MANUAL | NONE>';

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

const hasIdentity = (args: Args) => args.count > identityAt;

function identityIn(args: Args): Identity {
  const text = (nth: number) => args.text(identityAt + nth);
  const watches = text(4).toLowerCase() as Identity['watches'];
  return { id: text(0), name: text(1), address: text(2), server: text(3), watches };
}

function checkIdentity(args: Args): string | null {
  const isKnown = (word: string) => args.is(identityAt + 4, word);
  if (args.count !== identityAt + 5 || !['SOME', 'MANUAL', 'NONE'].some(isKnown))
    return syntaxError;
  const { relayIdentityBytesMax } = agreedLimits;
  // The texts end up in error replies, which are single lines.
  const isValid = (at: number) =>
    args.length(at) <= relayIdentityBytesMax && /^[^\r\n]+$/.test(args.text(at));
  if ([0, 1, 2, 3].every((nth) => isValid(identityAt + nth))) return checkRecord(args);
  return `ERR a database must be described in lines of 1 to ${relayIdentityBytesMax} bytes`;
}

function checkReport(args: Args, level: number): string | null {
  if (!hasIdentity(args)) return checkRecord(args);
  return level < Level.pairedRelays ? syntaxError : checkIdentity(args);
}

function checkPairing(args: Args): string | null {
  return args.is(4, 'AUTO') || args.is(4, 'FORCE') ? checkIdentity(args) : syntaxError;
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
    return `${relayErrors.overlap} '${name}' in keep-prefixes, whose keys a relay could delete`;
  }
  const { relayed } = keyspace;
  if (relayed.find(database, prefix) !== undefined) return null;
  if (relayed.all.some((each) => each.database === database && overlaps(each.prefix, prefix)))
    return `${relayErrors.overlap} another relayed prefix: retire that one first`;
  const { relayedPrefixesMax } = agreedLimits;
  if (relayed.all.length < relayedPrefixesMax) return null;
  return `${relayErrors.tooMany} ${relayedPrefixesMax} prefixes can be relayed: retire one first`;
}

/** Replies with a stamp, which is the log time in a form that only this shard accepts. */
function report(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace, database, nowMs } = context;
  const prefix = args.text(3);
  const refusal = refusalOf(context, prefix);
  if (refusal !== null) return reply.error(refusal);
  let old = keyspace.relayed.find(database, prefix);
  if (hasIdentity(args)) {
    if (old === undefined) return reply.error(unpairedError);
    const { deadline, error } = judgeReport(old, identityIn(args), nowMs);
    if (error !== null) {
      putDeadline(keyspace, deadline);
      return reply.error(error);
    }
    old = deadline;
  } else if (old?.pairing !== undefined) {
    // Such a relay may still make the passes, but only one that names its database can vouch.
    return reply.text(voidStamp);
  }
  old ??= unproven({ database, prefix });
  const cause = args.text(4, agreedLimits.relayCauseBytesMax);
  const passesFromMs = old.passesFromMs ?? nowMs;
  putDeadline(keyspace, { ...old, passesFromMs, reportedMs: nowMs, cause });
  reply.text(Math.floor(nowMs) + positionSuffixOf(context, args, 2));
}

/** With FORCE, replies with 1 if the prefix has to be cleared. Otherwise, the reply is 0. */
function pair(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace, database, nowMs } = context;
  const place = { database, prefix: args.text(3) };
  const refusal = refusalOf(context, place.prefix);
  if (refusal !== null) return reply.error(refusal);
  const old = keyspace.relayed.find(database, place.prefix);
  if (args.is(4, 'AUTO')) {
    putDeadline(keyspace, pairTentatively(old, place, identityIn(args), nowMs));
    return reply.integer(0);
  }
  const { deadline, isNew } = pairByChoice(old, place, identityIn(args));
  putDeadline(keyspace, deadline);
  keyspace.relayed.mistakes.forget({ kind: 'refused-relay', ...place });
  reply.integer(isNew ? 1 : 0);
}

function quit({ keyspace, database, nowMs }: ApplyContext, args: Args, reply: ReplySink): void {
  const text = (at: number) => args.text(at, agreedLimits.relayCauseBytesMax);
  const place = { database, prefix: args.text(3), atMs: nowMs };
  keyspace.relayed.mistakes.note({
    kind: 'refused-relay',
    ...place,
    cause: text(4),
    remedy: text(5),
  });
  reply.ok();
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
  if (!isOwnStamp || !mayRenew(old) || !holdsProof(context, args)) return reply.integer(0);
  const lagMs = Number(args.text(7));
  // A deadline that is further away comes from a longer --max-lag, which must not outlast this one.
  const keptMs = old.untilMs > nowMs + lagMs ? 0 : old.untilMs;
  putDeadline(keyspace, proven(old, Math.max(keptMs, begunMs + lagMs), nowMs));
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
  keyspace.relayed.mistakes.forget({ kind: 'refused-relay', database, prefix: args.text(2) });
  if (old === undefined) return reply.integer(0);
  if (hasRelay(old, nowMs)) return reply.error(`${relayErrors.stillRunning} for this prefix`);
  if (args.is(3, 'BEGIN')) putDeadline(keyspace, unproven(old));
  else keyspace.protections.setRelayed(keyspace.relayed.all.filter((each) => each !== old));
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
    -5,
    {
      ...shared,
      levelOf: (args) => (hasIdentity(args) ? Level.pairedRelays : Level.relayDeadlines),
      keys: recordAndPrefix,
      summary: "Records that a prefix's relay is running, and why it has no proof.",
      syntax: `record prefix cause [${identitySyntax}]`,
    },
    checkReport,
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
  writeSpec(
    466,
    'relay-pair',
    10,
    {
      ...shared,
      level: Level.pairedRelays,
      keys: recordAndPrefix,
      summary: 'Pairs a prefix with the database whose proofs it accepts.',
      syntax: `record prefix <AUTO | FORCE> ${identitySyntax}`,
    },
    checkPairing,
    pair,
  ),
  writeSpec(
    467,
    'relay-quit',
    6,
    {
      ...shared,
      level: Level.pairedRelays,
      keys: recordAndPrefix,
      summary: "Raises a finding that explains why a prefix's relay was refused.",
      syntax: 'record prefix cause remedy',
    },
    checkRecord,
    quit,
  ),
].map((spec) => ({ ...spec, container: 'tgcache' }));

/** Only the leader logs this (features/relays/). */
export const relayLapseSpec: WriteSpec = {
  ...writeSpec(
    468,
    'relay-lapse',
    1,
    {
      ...shared,
      level: Level.pairedRelays,
      keys: noKeys,
      summary: 'Removes the deadlines whose tentative pairings have lapsed.',
    },
    noCheck,
    ({ keyspace, nowMs }, _args, reply) => {
      keyspace.protections.setRelayed(
        keyspace.relayed.all.filter((each) => !hasLapsed(each, nowMs)),
      );
      reply.ok();
    },
  ),
  container: 'tgcache',
};
