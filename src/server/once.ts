/**
 * Parses TGCACHE ONCE session number command [arg ...], which makes it safe to retry a write. The
 * session and the number together are called the attempt. The inner command is handled as if it had
 * been sent alone, and statemachine/parts/once/ uses the attempt to apply it only once. Reads don't
 * need that, and are simply executed.
 *
 * A session belongs to a user: its name ends in a mark, which is a short hash of the user's name.
 * The mark is checked here, so the log doesn't need to know the user.
 *
 * A client may send `number:oldest` instead of the number. `oldest` is the lowest number whose
 * reply it still lacks, so `7:5` confirms that it has received all replies below 5. Clients only
 * use that form if the session's name has a dot before the mark, so every new name has one. An
 * ordered session also takes `number:oldest:previous`, where `previous` is the highest such number.
 */

import { createHash } from 'node:crypto';
import type { Random } from '../ports.js';
import type { Args } from '../resp/args.js';
import { parseInt64 } from '../statemachine/api/bytes.js';
import {
  fieldEndIn,
  namesOrderedSession,
  orderedMark,
  unknownSession,
} from '../statemachine/api/sessions.js';
import type { User } from './acl/user.js';

/** Positions of the session and of the inner command among the arguments. */
const attemptAt = 2;
const commandAt = 4;
const secretBytes = 16;
const markLength = 8;
/** Maximum length of a session's name, `ID-SECRET`. The secret comes from newSecret() below. */
const nameLengthMax = 64;

const wrongNumber = `ERR the number of an attempt must be from 1 to ${Number.MAX_SAFE_INTEGER}`;
const wrongOldest = 'ERR in number:oldest, the oldest number must be from 1 to the number';
const wrongPrevious = 'ERR in number:oldest:previous, the previous number must be below the number';
export const blocksInOrder =
  'ERR a blocking command needs a session that was opened without ORDERED';
export const onlyExec =
  'ERR in a transaction, use TGCACHE ONCE only with EXEC; it then applies to the whole transaction';
export const alreadyOnce = 'ERR TGCACHE ONCE cannot contain another TGCACHE ONCE';

export function noWrite(name: string): string {
  return `ERR '${name}' is not a write to the keyspace: send it without TGCACHE ONCE`;
}

const marks = new WeakMap<User, string>();

function markOf(user: User): string {
  const cached = marks.get(user);
  if (cached !== undefined) return cached;
  const hash = createHash('sha256').update(`session of ${user.name}`, 'latin1');
  const mark = hash.digest('base64url').slice(0, markLength);
  marks.set(user, mark);
  return mark;
}

/** Returns a random secret that only this user can use. */
export function newSecret(user: User, random: Random, isOrdered: boolean): string {
  const secret = random.bytes(secretBytes).toString('base64url');
  return `${isOrdered ? orderedMark : ''}${secret}.${markOf(user)}`;
}

/** Points `attempt` and `command` to the two parts of the arguments. */
export function splitOnce(args: Args, attempt: Args, command: Args): void {
  attempt.pointAt(args, attemptAt, commandAt);
  command.pointAt(args, commandAt, args.count);
  command.owner = args.owner;
  command.attempt = attempt;
}

/** Returns the inner command of TGCACHE ONCE, or the given command if it is another one. */
export function withoutAttempt(args: Args): Args {
  const isOnce = args.count > commandAt && args.is(0, 'TGCACHE') && args.is(1, 'ONCE');
  return isOnce ? args.from(commandAt) : args;
}

/** Returns an error text, or null if the attempt is valid. */
export function attemptFault(user: User, attempt: Args): string | null {
  const numberEnd = fieldEndIn(attempt);
  const number = parseInt64(attempt.bytes, attempt.start(1), numberEnd);
  if (number === null || number < 1 || number > Number.MAX_SAFE_INTEGER) return wrongNumber;
  const length = attempt.length(0);
  if (length <= markLength || length > nameLengthMax) return unknownSession;
  const mark = markOf(user);
  const start = attempt.end(0) - markLength;
  for (let at = 0; at < markLength; at++) {
    if (attempt.bytes[start + at] !== mark.charCodeAt(at)) return unknownSession;
  }
  if (numberEnd === attempt.end(1)) return null;
  const oldestEnd = fieldEndIn(attempt, numberEnd + 1);
  const oldest = parseInt64(attempt.bytes, numberEnd + 1, oldestEnd);
  if (oldest === null || oldest < 1 || oldest > number) return wrongOldest;
  if (oldestEnd === attempt.end(1)) return null;
  if (!namesOrderedSession(attempt)) return wrongOldest;
  const previous = parseInt64(attempt.bytes, oldestEnd + 1, attempt.end(1));
  return previous === null || previous < 0 || previous >= number ? wrongPrevious : null;
}
