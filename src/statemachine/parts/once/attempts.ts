/**
 * Reads an attempt. Its argument 0 is the session's name, `ID-SECRET`. Its argument 1 is `number`,
 * `number:oldest` or, in an ordered session, `number:oldest:previous`.
 */

import type { Args } from '../../../resp/args.js';

/** The secret of an ordered session starts with this character, and no other secret does. */
export const orderedMark = '~';

const minus = 45;
const colon = 58;
const zero = 48;

/** Returns the position of the dash in the session's name, or the end of a name without one. */
export function idEndIn(attempt: Args): number {
  return indexOf(attempt, minus, attempt.start(0), attempt.end(0));
}

export function idOf(attempt: Args, idEnd: number): number {
  return numberAt(attempt, attempt.start(0), idEnd);
}

export function namesOrderedSession(attempt: Args): boolean {
  const at = idEndIn(attempt) + 1;
  return at < attempt.end(0) && attempt.bytes[at] === orderedMark.charCodeAt(0);
}

/** Returns the end of the field of argument 1 that begins at `start`. */
export function fieldEndIn(attempt: Args, start = attempt.start(1)): number {
  return indexOf(attempt, colon, start, attempt.end(1));
}

export function numberOf(attempt: Args): number {
  return numberAt(attempt, attempt.start(1), fieldEndIn(attempt));
}

/** Returns the lowest number whose answer the client does not have yet. */
export function oldestOf(attempt: Args): number {
  const start = fieldEndIn(attempt) + 1;
  if (start > attempt.end(1)) return numberOf(attempt);
  return numberAt(attempt, start, fieldEndIn(attempt, start));
}

/** Returns the highest of the earlier numbers that the client hasn't moved past, or 0. */
export function previousOf(attempt: Args): number {
  const start = fieldEndIn(attempt, fieldEndIn(attempt) + 1) + 1;
  if (start <= attempt.end(1)) return numberAt(attempt, start, attempt.end(1));
  const number = numberOf(attempt);
  return oldestOf(attempt) < number ? number - 1 : 0;
}

function indexOf({ bytes }: Args, byte: number, start: number, end: number): number {
  let at = start;
  while (at < end && bytes[at] !== byte) at++;
  return at;
}

function numberAt({ bytes }: Args, start: number, end: number): number {
  let value = 0;
  for (let at = start; at < end; at++) value = value * 10 + bytes[at]! - zero;
  return value;
}
