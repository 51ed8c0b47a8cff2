/**
 * The sessions of TGCACHE ONCE (section 6.3 of Ongaro's Raft dissertation), with the replies to
 * their numbered writes. They are replicated, so a retry gets the original reply from any node, and
 * no write is executed twice.
 *
 * An *ordered* session never executes a write after one with a higher number. A write has to wait
 * until the session has reached the previous number that its client still awaits, and any numbers
 * that it passes are never executed.
 *
 * Memory use is bounded. Each session keeps the replies to its newest numbers. When all replies
 * together take too much memory, the least recently used sessions lose theirs, but can continue
 * with newer numbers. Retrying a discarded number gives an error that says so, because a client
 * must never conclude that a write wasn't executed when it was.
 *
 * Replies that may contain jobs are also *held* separately, until their client confirms them. If
 * too many are held, new commands are refused, unless some have been held for `onceHeldMs` and can
 * be released. A blocking command's held reply also records whether its database has been flushed
 * since, because its job must then not be put back.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { assert } from '../../../errors.js';
import type { Args } from '../../../resp/args.js';
import { equalBytes } from '../../bytes/byte-ranges.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import type { DatabaseWatcher } from '../../specs/command-spec.js';
import { isNil } from './answers.js';
import { idEndIn, idOf, numberOf, oldestOf, orderedMark, previousOf } from './attempts.js';

export interface Session {
  /** The number of sessions opened so far, including this one. */
  readonly id: number;
  /** The random part of the session's name, which is `id-secret`. */
  readonly secret: string;
  /** The highest number that has been answered. */
  newest: number;
  /** The replies to numbers up to this one were discarded to free memory. */
  forgotten: number;
  /**
   * A ring buffer of the replies to later numbers, indexed by number. Its length is a power of two.
   */
  answers: (string | undefined)[];
  /** The held replies that the client hasn't confirmed yet, by number, in log order. */
  readonly held: Map<number, string>;
  /** The database of each held reply to a blocking command, by number, or `flushedDatabase`. */
  databases: Map<number, number>;
  /** The log time at which the latest held reply was added. */
  heldSinceMs: number;
}

interface Linked extends Session {
  readonly secretBytes: Uint8Array;
  readonly isOrdered: boolean;
  /** Approximate memory of the answers. */
  bytes: number;
  /** The neighbors in the LRU list of sessions, which is ordered by last use in the log. */
  older: Linked | null;
  newer: Linked | null;
}

/** Is notified before a session changes, so that a snapshot in progress can copy it first. */
export interface SessionWatcher {
  changing(session: Session): void;
}

export const unknownSession =
  'NOSESSION this session is not known: nothing was done now, but what became of earlier tries ' +
  'is not known any more';
const forgottenNumber =
  '-FORGOTTEN this number is too far behind the newest one: nothing was done now, but what ' +
  'became of earlier tries is not known any more\r\n';
const outOfOrder =
  '-SESSIONGAP an earlier write of this session has no reply yet; this one was not executed\r\n';
const skippedNumber =
  '-SESSIONPAST the session has moved past this number, so the write will never be executed\r\n';

const flushedDatabase = -1;

/** Approximate memory overhead of a reply, of an element of `answers`, and of an empty session. */
const answerBytes = 32;
const ringEntryBytes = 8;
const sessionBytes = 300;
/** When replies have to be discarded, their memory is reduced to this fraction of the limit. */
const keptShare = 0.75;

export class Sessions implements DatabaseWatcher {
  /** Number of sessions ever opened. */
  opened = 0;
  readonly watchers = new Set<SessionWatcher>();
  private readonly byId = new Map<number, Linked>();
  private oldest: Linked | null = null;
  private newest: Linked | null = null;
  private answersBytes = 0;
  private heldBytes = 0;
  /** The session and number of the attempt for which find() last returned null. */
  private current: Linked | null = null;
  private number = 0;
  /** The sessions whose `databases` isn't empty. */
  private readonly popping = new Set<Linked>();
  /** For each savepoint, the earlier `databases` of the sessions that have changed since. */
  private readonly before: (Map<Linked, Session['databases']> | null)[] = [];

  get count(): number {
    return this.byId.size;
  }

  get bytes(): number {
    return this.answersBytes + this.heldBytes + this.count * sessionBytes;
  }

  /**
   * Opens a session and returns its name. At the limit, it evicts the least recently used session
   * that doesn't have to hold replies, and returns null if there is none.
   */
  open(secret: string, nowMs: number): string | null {
    if (this.count >= agreedLimits.onceSessionsMax) {
      let unneeded = this.oldest;
      while (unneeded !== null && mustHold(unneeded, nowMs)) unneeded = unneeded.newer;
      if (unneeded === null) return null;
      this.remove(unneeded);
    }
    const nothingHeld = { held: new Map(), databases: new Map(), heldSinceMs: 0 };
    this.add({ id: ++this.opened, secret, newest: 0, forgotten: 0, answers: [], ...nothingHeld });
    return `${this.opened}-${secret}`;
  }

  /** Ends all sessions. Their IDs are never reused. */
  endAll(): void {
    while (this.oldest !== null) this.remove(this.oldest);
  }

  /** Adds a session as the most recently used one. */
  add(session: Session): void {
    const secretBytes = latin1Bytes(session.secret);
    const bytes = bytesOf(session);
    const isOrdered = session.secret.startsWith(orderedMark);
    const linked: Linked = { ...session, secretBytes, isOrdered, bytes, older: null, newer: null };
    this.byId.set(session.id, linked);
    this.answersBytes += bytes;
    for (const answer of session.held.values()) this.heldBytes += chargeOf(answer);
    if (session.databases.size > 0) this.popping.add(linked);
    this.append(linked);
  }

  /** All sessions, with the least recently used one first. */
  get all(): readonly Session[] {
    const all: Session[] = [];
    for (let each = this.oldest; each !== null; each = each.newer) all.push(each);
    return all;
  }

  /**
   * Returns the stored reply to this attempt, in the format of answers.ts, or an error if it is no
   * longer known or the write is out of order. Returns null if the caller must execute the command
   * and call keep(). An attempt `number:oldest` also confirms the held replies below `oldest`.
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
    if (session.isOrdered && previousOf(attempt) > session.newest) return outOfOrder;
    this.current = session;
    this.number = number;
    return null;
  }

  /** Returns true if the attempt's write hasn't been executed, but still can be. */
  isOpen(attempt: Args): boolean {
    const session = this.named(attempt);
    return session !== null && answerIn(session, numberOf(attempt)) === null;
  }

  /**
   * Returns true if this answer to the attempt for which find() returned null must not be stored.
   * A shard that awaits a repair refuses writes as it applies them, and the client of an ordered
   * session can't retry with a new number.
   */
  staysOpenAfter(answer: string): boolean {
    return this.current!.isOrdered && answer.startsWith('-CLUSTERDOWN ');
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

  /**
   * Also holds that attempt's reply until its client confirms it, unless the reply is nil.
   * `database` is where a blocking command has taken the job from.
   */
  hold(answer: string, nowMs: number, database: number | null = null): void {
    if (isNil(answer)) return;
    const session = this.current!;
    this.notifyWatchers(session);
    session.held.set(this.number, answer);
    session.heldSinceMs = nowMs;
    this.heldBytes += chargeOf(answer);
    if (database === null) return;
    session.databases.set(this.number, database);
    this.popping.add(session);
  }

  /** Returns true if this number's reply has a job from a database that was flushed afterward. */
  isFlushed(attempt: Args): boolean {
    return this.named(attempt)?.databases.get(numberOf(attempt)) === flushedDatabase;
  }

  flushed(database: number | null): void {
    this.changeDatabases((each) =>
      database === null || each === database ? flushedDatabase : each,
    );
  }

  swapped(one: number, other: number): void {
    this.changeDatabases((each) => {
      if (each === one) return other;
      return each === other ? one : each;
    });
  }

  /** Builds new maps rather than changing the current ones, which a rollback may restore. */
  private changeDatabases(change: (database: number) => number): void {
    for (const session of this.popping) {
      const old = session.databases;
      if ([...old.values()].every((each) => change(each) === each)) continue;
      this.notifyWatchers(session);
      session.databases = new Map([...old].map(([number, each]) => [number, change(each)]));
      for (const at of this.before.keys()) {
        this.before[at] ??= new Map();
        if (!this.before[at].has(session)) this.before[at].set(session, old);
      }
    }
  }

  /** Only `flushed` and `swapped` change the sessions until the savepoint ends. */
  beginUndoable(): void {
    this.before.push(null);
  }

  keepChanges(): void {
    this.before.pop();
  }

  undoChanges(): void {
    for (const [session, databases] of this.before.pop() ?? []) session.databases = databases;
  }

  /**
   * Returns true if another reply can be held. To make space, it releases the replies of sessions
   * that have held them for `onceHeldMs`, since those clients are idle or dead.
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

  /**
   * Releases the held replies whose numbers are lower than `below`. It stops at the first one that
   * isn't, so a reply that was logged out of order waits for the one ahead of it.
   */
  private release(session: Linked, below: number): void {
    for (const [number, answer] of session.held) {
      if (number >= below) return;
      this.notifyWatchers(session);
      session.held.delete(number);
      if (session.databases.delete(number) && session.databases.size === 0) {
        this.popping.delete(session);
      }
      this.heldBytes -= chargeOf(answer);
    }
  }

  private notifyWatchers(session: Session): void {
    for (const watcher of this.watchers) watcher.changing(session);
  }

  /** Returns the session that an attempt names, or null if it is unknown or the secret is wrong. */
  private named(attempt: Args): Linked | null {
    const { bytes } = attempt;
    const end = attempt.end(0);
    const idEnd = idEndIn(attempt);
    const session = this.byId.get(idOf(attempt, idEnd));
    if (session === undefined) return null;
    const { secretBytes } = session;
    const { length } = secretBytes;
    if (length !== end - idEnd - 1) return null;
    return equalBytes(secretBytes, 0, bytes, idEnd + 1, length) ? session : null;
  }

  private advance(session: Linked, number: number): void {
    const before = session.newest;
    session.newest = number;
    if (number - highestDiscarded(session) > session.answers.length) this.fit(session, before);
    const { answers } = session;
    // The ring positions for the new numbers may still contain replies to older ones.
    for (let at = Math.max(before, number - answers.length) + 1; at <= number; at++) {
      const index = at & (answers.length - 1);
      const old = answers[index];
      if (old === undefined) continue;
      this.charge(session, -chargeOf(old));
      answers[index] = undefined;
    }
  }

  /** Resizes `answers` to the length that it needs. `newest` is the highest answered number. */
  private fit(session: Linked, newest: number): void {
    const old = session.answers;
    if (ringLengthFor(session) === old.length) return;
    const answers = emptyRing(session);
    for (let at = highestDiscarded(session) + 1; at <= newest; at++) {
      answers[at & (answers.length - 1)] = old[at & (old.length - 1)];
    }
    session.answers = answers;
    this.charge(session, bytesOf(session) - session.bytes);
  }

  private makeRoom(current: Linked): void {
    const targetBytes = agreedLimits.onceBytesMax * keptShare;
    for (
      let each = this.oldest;
      each !== null && this.answersBytes > targetBytes;
      each = each.newer
    ) {
      if (each !== current) this.forget(each, each.newest);
    }
    while (this.answersBytes > targetBytes) {
      const forgotten = highestDiscarded(current);
      this.forget(current, forgotten + Math.ceil((current.newest - forgotten) / 2));
    }
  }

  /** Discards a session's replies up to and including number `through`. */
  private forget(session: Linked, through: number): void {
    if (through === session.forgotten) return;
    this.notifyWatchers(session);
    const { answers } = session;
    for (let at = highestDiscarded(session) + 1; at <= through; at++) {
      const index = at & (answers.length - 1);
      this.charge(session, -chargeOf(answers[index]));
      answers[index] = undefined;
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

/** Returns a number's answer, an error if it was discarded or skipped, or null if it is open. */
function answerIn(session: Linked, number: number): string | null {
  if (number > session.newest) return null;
  const held = session.held.get(number);
  if (held !== undefined) return held;
  if (number <= highestDiscarded(session)) return forgottenNumber;
  const answer = session.answers[number & (session.answers.length - 1)];
  return answer ?? (session.isOrdered ? skippedNumber : null);
}

function mustHold({ held, heldSinceMs }: Session, nowMs: number): boolean {
  return held.size > 0 && nowMs - heldSinceMs < agreedLimits.onceHeldMs;
}

/** Returns the highest number whose reply was discarded, either for its age or to free memory. */
export function highestDiscarded({
  newest,
  forgotten,
}: Pick<Session, 'newest' | 'forgotten'>): number {
  return Math.max(forgotten, newest - agreedLimits.onceAnswersMax);
}

/**
 * Returns the length that `answers` needs: the count of kept numbers, rounded up to a power of two.
 */
function ringLengthFor(session: Session): number {
  const numbers = session.newest - highestDiscarded(session);
  return numbers === 0 ? 0 : 2 ** (32 - Math.clz32(numbers - 1));
}

/** Returns an empty array of the right length for `answers`. */
export function emptyRing(session: Session): Session['answers'] {
  return new Array<string | undefined>(ringLengthFor(session)).fill(undefined);
}

function chargeOf(answer: string | undefined): number {
  return answer === undefined ? 0 : answerBytes + answer.length;
}

function bytesOf({ answers }: Session): number {
  return answers.reduce((sum, answer) => sum + chargeOf(answer), answers.length * ringEntryBytes);
}

const { onceAnswersMax } = agreedLimits;
assert((onceAnswersMax & (onceAnswersMax - 1)) === 0, 'answers of a session: no power of two');
