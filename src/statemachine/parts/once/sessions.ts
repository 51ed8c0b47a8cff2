/**
 * The sessions of TGCACHE ONCE (dissertation 6.3), with the answers to their numbered writes. They
 * are part of the state and equal on every node. A retry gets the first answer from any node, and
 * no write is executed twice.
 *
 * All memory is bounded. A retry of a discarded number gets an error that says so, because a client
 * must never assume that an executed write was not executed. A session keeps the answers to its
 * newest numbers. When all answers take too much memory, those of the least recently used sessions
 * are discarded; these sessions remain and can continue with newer numbers.
 *
 * Answers that may contain jobs are also held apart from these, until their client confirms them.
 * If there are too many, new commands are refused, unless some were held for `onceHeldMs`.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { assert } from '../../../errors.js';
import type { Args } from '../../../resp/args.js';
import { equalBytes } from '../../bytes/byte-ranges.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import { isNil } from './answers.js';

export interface Session {
  /** The number of sessions opened so far, including this one. */
  readonly id: number;
  /** The part of the session's name after the id. */
  readonly secret: string;
  newest: number;
  /** The answers to numbers up to this one have been discarded. */
  forgotten: number;
  /**
   * The answers to later numbers. Each is at its number modulo the length, which is a power of two.
   */
  answers: (string | undefined)[];
  /** The answers that the client has not confirmed, by their numbers, in the order of the log. */
  readonly held: Map<number, string>;
  /** The log's time at which the last of them was added. */
  heldSinceMs: number;
}

interface Linked extends Session {
  readonly secretBytes: Uint8Array;
  /** Approximate memory of the answers. */
  bytes: number;
  /** Neighbours in the list of sessions, which is ordered by last use in the log. */
  older: Linked | null;
  newer: Linked | null;
}

/** Called before a session changes. */
export interface SessionWatcher {
  changing(session: Session): void;
}

export const unknownSession =
  'NOSESSION this session is not known: nothing was done now, but what became of earlier tries ' +
  'is not known any more';
const forgottenNumber =
  '-FORGOTTEN this number is too far behind the newest one: nothing was done now, but what ' +
  'became of earlier tries is not known any more\r\n';

/**
 * Approximate memory of an answer in addition to its text, of an element of `answers`, and of a
 * session without answers.
 */
const answerBytes = 32;
const placeBytes = 8;
const sessionBytes = 300;
/** When answers are discarded, this share of the limit remains in use. */
const keptShare = 0.75;
const minus = 45;
const colon = 58;
const zero = 48;

export class Sessions {
  /** Number of sessions ever opened. */
  opened = 0;
  readonly watchers = new Set<SessionWatcher>();
  private readonly byId = new Map<number, Linked>();
  private oldest: Linked | null = null;
  private newest: Linked | null = null;
  private answersBytes = 0;
  private heldBytes = 0;
  /** The session of the attempt for which find() returned null. */
  private current: Linked | null = null;
  private number = 0;

  get count(): number {
    return this.byId.size;
  }

  get bytes(): number {
    return this.answersBytes + this.heldBytes + this.count * sessionBytes;
  }

  /** Opens a session and returns its name, or null if no other session can be removed for it. */
  open(secret: string, nowMs: number): string | null {
    if (this.count >= agreedLimits.onceSessionsMax) {
      let unneeded = this.oldest;
      while (unneeded !== null && mustHold(unneeded, nowMs)) unneeded = unneeded.newer;
      if (unneeded === null) return null;
      this.remove(unneeded);
    }
    const unused = { newest: 0, forgotten: 0, answers: [], held: new Map(), heldSinceMs: 0 };
    this.add({ id: ++this.opened, secret, ...unused });
    return `${this.opened}-${secret}`;
  }

  /** Ends all sessions. Their numbers are not used again. */
  endAll(): void {
    while (this.oldest !== null) this.remove(this.oldest);
  }

  /** Adds a session as the most recently used one. */
  add(session: Session): void {
    const secretBytes = latin1Bytes(session.secret);
    const bytes = bytesOf(session);
    const linked: Linked = { ...session, secretBytes, bytes, older: null, newer: null };
    this.byId.set(session.id, linked);
    this.answersBytes += bytes;
    for (const answer of session.held.values()) this.heldBytes += chargeOf(answer);
    this.append(linked);
  }

  /** All sessions, with the least recently used one first. */
  get all(): readonly Session[] {
    const all: Session[] = [];
    for (let each = this.oldest; each !== null; each = each.newer) all.push(each);
    return all;
  }

  /**
   * Returns the stored answer to this attempt, or an error if the answer is no longer known
   * (answers.ts). Returns null for the first attempt with its number: then execute the command and
   * call keep(). The attempt confirms the answers below its oldest number.
   */
  find(attempt: Args): string | null {
    const session = this.named(attempt);
    if (session === null) return `-${unknownSession}\r\n`;
    if (session !== this.newest) {
      this.unlink(session);
      this.append(session);
    }
    if (session.held.size > 0) this.release(session, oldestOf(attempt));
    const number = numberOf(attempt);
    const answer = answerIn(session, number);
    if (answer !== null) return answer;
    this.current = session;
    this.number = number;
    return null;
  }

  /** Returns true if find() would return null. */
  isOpen(attempt: Args): boolean {
    const session = this.named(attempt);
    return session !== null && answerIn(session, numberOf(attempt)) === null;
  }

  /** Stores the answer to the attempt for which find() returned null. */
  keep(answer: string): void {
    const { number } = this;
    const session = this.current!;
    if (this.watchers.size > 0) this.notifyWatchers(session);
    if (number > session.newest) this.advance(session, number);
    session.answers[number & (session.answers.length - 1)] = answer;
    this.charge(session, answerBytes + answer.length);
    if (this.answersBytes > agreedLimits.onceBytesMax) this.makeRoom(session);
  }

  /** Holds the answer to the same attempt until its client confirms it, unless it is nil. */
  hold(answer: string, nowMs: number): void {
    if (isNil(answer)) return;
    const session = this.current!;
    this.notifyWatchers(session);
    session.held.set(this.number, answer);
    session.heldSinceMs = nowMs;
    this.heldBytes += chargeOf(answer);
  }

  /**
   * Returns false if no further answer can be held. For space it releases the answers of sessions
   * whose time is over, as their clients are idle or dead.
   */
  makeRoomToHold(nowMs: number): boolean {
    for (
      let each = this.oldest;
      this.heldBytes >= agreedLimits.onceHeldBytesMax;
      each = each.newer
    ) {
      if (each === null) return false;
      if (!mustHold(each, nowMs)) this.release(each, Number.POSITIVE_INFINITY);
    }
    return true;
  }

  /** An answer that came out of order is released with the one before it. */
  private release(session: Linked, below: number): void {
    for (const [number, answer] of session.held) {
      if (number >= below) return;
      this.notifyWatchers(session);
      session.held.delete(number);
      this.heldBytes -= chargeOf(answer);
    }
  }

  private notifyWatchers(session: Session): void {
    for (const watcher of this.watchers) watcher.changing(session);
  }

  private named(attempt: Args): Linked | null {
    const { bytes } = attempt;
    const start = attempt.start(0);
    const end = attempt.end(0);
    let idEnd = start;
    while (idEnd < end && bytes[idEnd] !== minus) idEnd++;
    const session = this.byId.get(numberAt(attempt, start, idEnd));
    if (session === undefined) return null;
    const { secretBytes } = session;
    const { length } = secretBytes;
    if (length !== end - idEnd - 1) return null;
    return equalBytes(secretBytes, 0, bytes, idEnd + 1, length) ? session : null;
  }

  private advance(session: Linked, number: number): void {
    const before = session.newest;
    session.newest = number;
    if (number - discardedIn(session) > session.answers.length) this.fit(session, before);
    const { answers } = session;
    // The elements for the new numbers may still hold the answers to older ones.
    for (let at = Math.max(before, number - answers.length) + 1; at <= number; at++) {
      const place = at & (answers.length - 1);
      const old = answers[place];
      if (old === undefined) continue;
      this.charge(session, -chargeOf(old));
      answers[place] = undefined;
    }
  }

  /** Resizes `answers` to the length that it needs. `newest` is the highest answered number. */
  private fit(session: Linked, newest: number): void {
    const old = session.answers;
    if (placesFor(session) === old.length) return;
    const answers = places(session);
    for (let at = discardedIn(session) + 1; at <= newest; at++) {
      answers[at & (answers.length - 1)] = old[at & (old.length - 1)];
    }
    session.answers = answers;
    this.charge(session, bytesOf(session) - session.bytes);
  }

  private makeRoom(current: Linked): void {
    const most = agreedLimits.onceBytesMax * keptShare;
    for (let each = this.oldest; each !== null && this.answersBytes > most; each = each.newer) {
      if (each !== current) this.forget(each, each.newest);
    }
    while (this.answersBytes > most) {
      const forgotten = discardedIn(current);
      this.forget(current, forgotten + Math.ceil((current.newest - forgotten) / 2));
    }
  }

  private forget(session: Linked, through: number): void {
    if (through === session.forgotten) return;
    this.notifyWatchers(session);
    const { answers } = session;
    for (let at = discardedIn(session) + 1; at <= through; at++) {
      const place = at & (answers.length - 1);
      this.charge(session, -chargeOf(answers[place]));
      answers[place] = undefined;
    }
    session.forgotten = through;
    this.fit(session, session.newest);
  }

  private charge(session: Linked, bytes: number): void {
    session.bytes += bytes;
    this.answersBytes += bytes;
  }

  private remove(session: Linked): void {
    this.release(session, Number.POSITIVE_INFINITY);
    this.unlink(session);
    this.byId.delete(session.id);
    this.answersBytes -= session.bytes;
  }

  private append(session: Linked): void {
    session.older = this.newest;
    session.newer = null;
    if (this.newest === null) this.oldest = session;
    else this.newest.newer = session;
    this.newest = session;
  }

  private unlink({ older, newer }: Linked): void {
    if (older === null) this.oldest = newer;
    else older.newer = newer;
    if (newer === null) this.newest = older;
    else newer.older = older;
  }
}

/** Returns the answer to a number, an error if it was discarded, or null if there is none. */
function answerIn(session: Session, number: number): string | null {
  if (number > session.newest) return null;
  const held = session.held.get(number);
  if (held !== undefined) return held;
  if (number <= discardedIn(session)) return forgottenNumber;
  return session.answers[number & (session.answers.length - 1)] ?? null;
}

function mustHold({ held, heldSinceMs }: Session, nowMs: number): boolean {
  return held.size > 0 && nowMs - heldSinceMs < agreedLimits.onceHeldMs;
}

/**
 * Returns the highest discarded number: it is far behind the newest one, or its memory was needed.
 */
export function discardedIn({ newest, forgotten }: Pick<Session, 'newest' | 'forgotten'>): number {
  return Math.max(forgotten, newest - agreedLimits.onceAnswersMax);
}

/** Returns the length of `answers` for all numbers that are not discarded. */
function placesFor(session: Session): number {
  const numbers = session.newest - discardedIn(session);
  return numbers === 0 ? 0 : 2 ** (32 - Math.clz32(numbers - 1));
}

/** Returns an empty array of the right length for `answers`. */
export function places(session: Session): Session['answers'] {
  return new Array<string | undefined>(placesFor(session)).fill(undefined);
}

function chargeOf(answer: string | undefined): number {
  return answer === undefined ? 0 : answerBytes + answer.length;
}

function bytesOf({ answers }: Session): number {
  return answers.reduce((sum, answer) => sum + chargeOf(answer), answers.length * placeBytes);
}

/** Returns the position of the colon in `number:oldest`, or the end of a number without one. */
export function numberEndIn(attempt: Args): number {
  const end = attempt.end(1);
  let at = attempt.start(1);
  while (at < end && attempt.bytes[at] !== colon) at++;
  return at;
}

function numberOf(attempt: Args): number {
  return numberAt(attempt, attempt.start(1), numberEndIn(attempt));
}

/** Returns the lowest number whose answer the client does not have yet. */
function oldestOf(attempt: Args): number {
  const start = numberEndIn(attempt) + 1;
  return start > attempt.end(1) ? numberOf(attempt) : numberAt(attempt, start, attempt.end(1));
}

function numberAt({ bytes }: Args, start: number, end: number): number {
  let value = 0;
  for (let at = start; at < end; at++) value = value * 10 + bytes[at]! - zero;
  return value;
}

const { onceAnswersMax } = agreedLimits;
assert((onceAnswersMax & (onceAnswersMax - 1)) === 0, 'answers of a session: no power of two');
