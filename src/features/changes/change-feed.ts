/**
 * Provides the stream of all key changes, in log order. Each node derives it from the entries that
 * it applies, so a position means the same everywhere, and a reader that loses its node can
 * continue on another. While any node has a reader, and for a few minutes afterwards, all nodes
 * keep the newest changes in memory. At other times, nothing is recorded.
 *
 * The stream is read through /v1/changes (change-reader.ts) and XREAD (feed-read.ts). Readers
 * receive changes in the next event loop iteration, or a few milliseconds later if there are many.
 * They all share one work budget per iteration.
 */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import { logNumber } from '../../group/log-number.js';
import type { PeerRpc } from '../../group/peer-rpc.js';
import type { Clock } from '../../ports.js';
import { Args } from '../../resp/args.js';
import type { Acl } from '../../server/acl/acl.js';
import { ReadableKeys } from '../../server/acl/readable-keys.js';
import type { User } from '../../server/acl/user.js';
import type { CommandTable } from '../../server/command-table.js';
import type { Faults } from '../../server/faults.js';
import type { KeyListeners } from '../../server/pushes/key-listeners.js';
import {
  ABSENT,
  type DatabaseEvent,
  type EventClass,
  type KeyListener,
} from '../../statemachine/api/keys.js';
import { isTree } from '../../statemachine/api/values.js';
import { type Position, positionText } from './change.js';
import {
  type ChangeConsumer,
  ChangeReader,
  type Ending,
  type Reader,
  type Wanted,
} from './change-reader.js';
import { ChangeRing, type Cursor, type Mark, type RecordedChange } from './change-ring.js';
import { FeedFollowers } from './feed-followers.js';
import { type FeedPosition, fromBegin, positionOf } from './feed-id.js';
import { FeedRead, type FeedWanted } from './feed-read.js';
import { changeLimits } from './limits.js';
import { ShardLabel } from './shard-label.js';

/**
 * The reason why a reader is refused. `too-old` means that the changes after its position are no
 * longer available. `not-now` means that this node does not have everything that was acknowledged.
 * `full` means that the maximum number of readers is reached.
 */
export type NoReader = 'too-old' | 'not-now' | 'full';

export interface FeedParts {
  readonly group: Group;
  readonly report: GroupReport;
  readonly clock: Clock;
  readonly peerRpc: PeerRpc;
  readonly listeners: KeyListeners;
  readonly acl: Acl;
  readonly table: CommandTable;
  readonly faults: Pick<Faults, 'report'>;
}

const noArgs = new Args();

export class ChangeFeed implements KeyListener {
  /** The recorded changes; null while the stream is not read. */
  private ring: ChangeRing | null = null;
  /** The monotonic time at which recording stops, unless hold() extends it. */
  private heldUntilMs = 0;
  /** The monotonic time until which the ring also stores values. */
  private valuesUntilMs = Number.NEGATIVE_INFINITY;
  /** The monotonic time until which we assume that another node has readers. */
  private othersReadUntilMs = Number.NEGATIVE_INFINITY;
  /** Whether `othersReadUntilMs` is in the future. Updated periodically. */
  private othersRead = false;
  /**
   * 'once' if this leader has just replicated ahead of its tick, and 'again' if another change has
   * arrived since, which replicateNow() will send after a short delay.
   */
  private sentNewEntries: 'no' | 'once' | 'again' = 'no';
  private askedOthersAtMs = Number.NEGATIVE_INFINITY;
  private askedForValuesAtMs = Number.NEGATIVE_INFINITY;
  /** When FeedFollowers.forgetUnused() was last called. */
  private forgotAtMs = Number.NEGATIVE_INFINITY;
  /** Readers that go through the ring with their own cursors. */
  private readonly readers = new Set<Reader>();
  /** The members of `readers` that may have work to do. */
  private readonly waiting = new Set<Reader>();
  /** Reads that only wait for new changes; null while nothing is recorded. */
  private followers: FeedFollowers | null = null;
  /**
   * True if there are new changes. The next run, which is already scheduled, then checks them all.
   */
  private hasNews = false;
  private willRun = false;
  /** Time before which no run starts, so that other work gets its share of the time. */
  private pausedUntilMs = 0;
  /** Cancels the timer of a delayed run; null if no run is delayed. */
  private cancelPause: (() => void) | null = null;
  private readonly runNow = () => this.run();
  /** The version of the ACL against which the readers were last checked. */
  private usersVersion = 0;
  /** The change that is being recorded. One object is reused for all of them. */
  private readonly noted: RecordedChange = {
    event: '',
    timeMs: 0,
    database: 0,
    otherDatabase: 0,
    type: null,
    valueBytes: null,
    ttlMs: null,
    version: 0,
    value: null,
    valueStart: 0,
  };
  /** True if the current command has recorded a change. */
  private isNoting = false;
  /** Length of the value that was removed last; null if something else has changed since. */
  private removedBytes: number | null = null;

  /** The end of the ring at each savepoint, so that a rollback can drop the later changes. */
  private readonly undoableFrom: { readonly end: Mark; readonly isNoting: boolean }[] = [];

  private readonly shard: ShardLabel;

  constructor(private readonly parts: FeedParts) {
    this.shard = new ShardLabel(parts.group);
  }

  /** Keeps recording changes on behalf of another node, which has readers. */
  holdForOthers(withValues: boolean): void {
    this.hold(withValues);
    this.othersReadUntilMs = this.parts.clock.monotonicMs() + 2 * changeLimits.changesAskedAgainMs;
    this.othersRead = true;
  }

  /** Starts to record changes. Recording ends unless this is called again regularly. */
  hold(withValues = false): void {
    const { clock, listeners } = this.parts;
    const { changesPieceBytes: pieceBytes, changesHeldMs } = changeLimits;
    this.heldUntilMs = clock.monotonicMs() + changesHeldMs;
    if (this.ring === null) {
      this.ring = new ChangeRing({ pieceBytes, from: this.now }, changeLimits.changesBytesMax);
      this.followers = new FeedFollowers(this.ring, (read, error) => this.fail(read, error));
      listeners.add(this);
    }
    if (!withValues) return;
    this.valuesUntilMs = this.heldUntilMs;
    this.ring.valuesFloor ??= this.now;
    this.ring.bytesMax = changeLimits.changesWithValuesBytesMax;
  }

  /** The number that distinguishes the IDs of this cluster from those of others. */
  get log(): number {
    return logNumber(this.parts.report.clusterId);
  }

  /** The position after everything that is applied here. */
  get now(): Position {
    return { index: this.parts.group.appliedIndex, ordinal: Number.POSITIVE_INFINITY };
  }

  /** Called periodically. */
  tick(): void {
    const { ring } = this;
    if (ring === null) return;
    const nowMs = this.parts.clock.monotonicMs();
    this.othersRead = nowMs <= this.othersReadUntilMs;
    if (nowMs - this.forgotAtMs > changeLimits.changesAskedAgainMs) {
      this.forgotAtMs = nowMs;
      this.followers!.forgetUnused();
    }
    if (this.readerCount > 0) {
      this.hold();
      this.checkUsers();
      if (nowMs - this.askedOthersAtMs > changeLimits.changesAskedAgainMs)
        void this.askOthersToHold();
    }
    if (nowMs > this.valuesUntilMs) {
      ring.valuesFloor = null;
      ring.bytesMax = changeLimits.changesBytesMax;
    }
    if (nowMs <= this.heldUntilMs) return;
    this.parts.listeners.remove(this);
    this.ring = null;
    this.followers = null;
  }

  private get readerCount(): number {
    return this.readers.size + (this.followers?.size ?? 0);
  }

  /**
   * Asks the other nodes to hold their changes, including the values if a reader here has recently
   * requested them.
   */
  private async askOthersToHold(): Promise<void> {
    const { clock, peerRpc } = this.parts;
    const nowMs = clock.monotonicMs();
    const values = nowMs <= this.valuesUntilMs;
    this.askedOthersAtMs = nowMs;
    if (values) this.askedForValuesAtMs = nowMs;
    await peerRpc.callAll('hold-changes', { values });
  }

  /**
   * Starts a reader with the changes after `after`. If that is null, it starts with new changes, or
   * with the oldest one in the ring if `wanted.newest` asks for just the latest few. Other nodes
   * can continue from each position that the reader receives.
   */
  async follow(
    wanted: Wanted,
    user: User,
    after: Position | null,
    taker: ChangeConsumer,
  ): Promise<ChangeReader | NoReader> {
    const { group, table } = this.parts;
    if (this.readerCount >= changeLimits.changeReadersMax) return 'full';
    this.hold();
    // False if no leader could confirm that this node has applied all acknowledged writes.
    let isSure = true;
    if (after === null || after.index > group.appliedIndex) {
      // Asking first ensures that the other nodes record every change after the position that this
      // node has reached when catchUp() returns.
      await this.askOthersToHold();
      isSure = await group.catchUp();
    }
    if (group.status.feeds !== null) return 'not-now';
    const ring = this.ring!;
    if (after !== null && after.index > group.appliedIndex) {
      // A position beyond the end of our log must come from another log. But we can only be sure of
      // that if a leader has confirmed where our log ends.
      return isSure ? 'too-old' : 'not-now';
    }
    const now = wanted.newest === null ? ring.end() : ring.begin();
    const cursor = after === null ? now : ring.behind(after);
    if (cursor === null) return 'too-old';
    const readable = new ReadableKeys(user, table.named('type')!);
    const mayFollow = () => this.mayFollow(user);
    const reader = new ChangeReader(wanted, taker, cursor, readable, mayFollow);
    this.readers.add(reader);
    this.resume(reader);
    return reader;
  }

  /**
   * Starts to read for XREAD, with the changes after `from`, or with new changes if that is null. A
   * complete answer contains everything that was acknowledged before the request.
   */
  async read(
    wanted: FeedWanted,
    user: User,
    from: FeedPosition | null,
  ): Promise<FeedRead | NoReader> {
    const { group, clock, table } = this.parts;
    if (this.readerCount >= changeLimits.changeReadersMax) return 'full';
    this.hold(wanted.hasValues);
    await this.askOthersBeforeRead(wanted.hasValues);
    // A restarted node may only reach the entry with the cluster's level while it catches up.
    const mayStart = group.status.feeds === null || group.status.feeds === 'loading';
    if (!mayStart || !(await group.catchUp()) || group.status.feeds !== null) return 'not-now';
    if (from !== null && from.index > group.appliedIndex) return 'too-old';
    const read = new FeedRead(wanted, {
      group,
      wallMs: () => clock.wallMs(),
      // Values need permission for GET. Without values, any read command will do, because a cache
      // must hear about every key that it could have read.
      readable: new ReadableKeys(user, wanted.hasValues ? table.named('get') : null),
      from: from ?? { ...this.now, ordinal: 0, scanCursor: 0 },
      log: this.log,
      shard: this.shard,
      onEnd: () => this.leave(read),
    });
    if (read.refusal !== null) return 'too-old';
    const after = from === null ? this.now : positionOf(from);
    if (read.isWaiting && this.followers!.add(read, after)) return read;
    const cursor = this.cursorBehind(from, wanted.hasValues);
    if (cursor === null) return 'too-old';
    read.startAt(cursor);
    this.readers.add(read);
    return read;
  }

  /**
   * Makes other nodes hold their changes, unless we have asked them recently. It only waits for
   * their responses if we haven't asked for so long that they may not be recording.
   */
  private async askOthersBeforeRead(withValues: boolean): Promise<void> {
    const { changesAskedAgainMs, changesHeldMs } = changeLimits;
    const askedAtMs = withValues ? this.askedForValuesAtMs : this.askedOthersAtMs;
    const sinceMs = this.parts.clock.monotonicMs() - askedAtMs;
    if (sinceMs < changesAskedAgainMs) return;
    const asked = this.askOthersToHold();
    if (sinceMs > changesHeldMs / 2) await asked;
  }

  /** Returns null if the changes after this position are no longer held. */
  private cursorBehind(from: FeedPosition | null, withValues: boolean): Cursor | null {
    const ring = this.ring!;
    if (from === null || from === fromBegin) return ring.end();
    return ring.behind(positionOf(from), withValues);
  }

  /** Called when the reader can accept more changes. */
  resume(reader: Reader): void {
    if (this.readers.has(reader)) this.waiting.add(reader);
    else if (!this.followers?.resume(reader)) return;
    if (reader.isUrgent) this.pausedUntilMs = 0;
    this.runSoon();
  }

  leave(reader: Reader): void {
    this.readers.delete(reader);
    this.waiting.delete(reader);
    this.followers?.remove(reader);
  }

  /**
   * Returns a position up to which the reader has received everything that it wants, so that it can
   * continue from there.
   */
  positionOf(reader: ChangeReader): string {
    const { currentCursor: cursor } = reader;
    if (!cursor.isAtChange) return positionText(this.now);
    const { index, ordinal: nth } = cursor.position;
    return positionText({ index, ordinal: nth - 1 });
  }

  // Delivery

  private runSoon(): void {
    const { clock } = this.parts;
    const waitMs = this.pausedUntilMs - clock.monotonicMs();
    if (this.willRun && (waitMs > 0 || this.cancelPause === null)) return;
    this.cancelPause?.();
    this.cancelPause = null;
    this.willRun = true;
    if (waitMs > 0) this.cancelPause = clock.after(waitMs, this.runNow);
    else clock.nextIteration(this.runNow);
  }

  private run(): void {
    const { clock } = this.parts;
    const begunMs = clock.monotonicMs();
    this.willRun = false;
    this.cancelPause = null;
    // The readers continue when replaced() is called.
    if (this.parts.group.keyspace().isReleased) return;
    this.checkUsers();
    for (const reader of this.readers) {
      if (reader.isLost) this.end(reader, 'too-old');
      else if (this.hasNews) this.waiting.add(reader);
    }
    this.hasNews = false;
    let workLeft: number = changeLimits.changesWorkPerIterationMax;
    // Readers with their own cursors get half of the budget, however busy `followers` is.
    workLeft -= this.followers?.run(this.waiting.size > 0 ? workLeft / 2 : workLeft) ?? 0;
    for (const reader of this.waiting) {
      this.waiting.delete(reader);
      if (!reader.continues) continue;
      try {
        workLeft -= reader.step(workLeft);
      } catch (error) {
        this.fail(reader, error);
      }
      if (this.readers.has(reader) && !this.letFollow(reader)) this.waiting.add(reader);
      if (workLeft <= 0) break;
    }
    const nowMs = clock.monotonicMs();
    const pauseMs = Math.min(
      (nowMs - begunMs) * changeLimits.changesRestShare,
      changeLimits.changesRestMsMax,
    );
    this.pausedUntilMs = nowMs + pauseMs;
    if (this.waiting.size === 0 && this.followers?.hasMore !== true) return;
    this.willRun = true;
    clock.nextIteration(this.runNow);
  }

  /**
   * Hands an XREAD that has caught up to `followers`, which wakes it when a change matches its
   * prefix. Returns false if the reader must keep checking changes itself.
   */
  private letFollow(reader: Reader): boolean {
    if (!(reader instanceof FeedRead) || !reader.isWaiting) return false;
    if (!this.followers!.add(reader, this.ring!.last)) {
      // The reader has collected fills or evictions whose reporting may be delayed. Only
      // `followers` would end that delay, so make the reader reply soon.
      if (reader.firstDelayed !== null) reader.endSoon();
      return false;
    }
    this.readers.delete(reader);
    return true;
  }

  /**
   * Ends the readers whose user may no longer follow changes. Permissions for individual keys are
   * checked separately, for each change.
   */
  private checkUsers(): void {
    const { acl } = this.parts;
    if (acl.version === this.usersVersion) return;
    this.usersVersion = acl.version;
    for (const reader of [...this.readers, ...(this.followers?.all ?? [])]) {
      const { refusal } = reader;
      if (refusal !== null) this.end(reader, refusal);
    }
  }

  private mayFollow(user: User): boolean {
    return user.enabled && user.check(this.parts.table.named('scan')!, noArgs) === null;
  }

  /** Ends a reader after an exception in its work. */
  fail(reader: Reader, error: unknown): void {
    this.parts.faults.report('a reader of changes', error);
    this.end(reader, 'failed');
  }

  private end(reader: Reader, why: Ending): void {
    this.leave(reader);
    reader.end(why);
  }

  // KeyListener

  event(
    kind: EventClass,
    name: string,
    bytes: Uint8Array,
    start: number,
    end: number,
    database: number,
  ): void {
    // A new key (`n`) is reported by the event of the command that created it.
    if (kind === 'm' || kind === 'n') return;
    const ring = this.ring!;
    // SET with a TTL also emits a TTL event, which belongs to the same change. If the TTL has
    // already expired, that change is the removal of the key.
    const isMore = name === 'expire' || name === 'persist' || name === 'expired';
    const belongs = isMore && this.isNoting && ring.isNewest(database, bytes, start, end);
    const record =
      kind === 'x' || kind === 'e'
        ? ABSENT
        : this.parts.group.keyspace().find(bytes, start, end, database);
    this.check(name, record, database, database);
    if (belongs) ring.amend(this.noted, record !== ABSENT);
    else this.note(bytes, start, end);
  }

  /** Fills in `noted` with the state of the key after the change. */
  private check(event: string, record: number, database: number, otherDatabase: number): void {
    const { noted } = this;
    const keyspace = this.parts.group.keyspace();
    const { nowMs } = keyspace;
    const dueMs = record === ABSENT ? 0 : keyspace.dueMs(record);
    noted.event = event;
    noted.timeMs = keyspace.unixMs;
    noted.database = database;
    noted.otherDatabase = otherDatabase;
    noted.type = record === ABSENT ? null : keyspace.typeOf(record);
    noted.valueBytes = record === ABSENT ? this.removedBytes : keyspace.valueSize(record);
    noted.ttlMs = dueMs === 0 ? null : dueMs - nowMs;
    noted.version = record === ABSENT ? 0 : keyspace.version(record);
    const isHeld =
      record !== ABSENT &&
      !isTree(noted.type!) &&
      this.ring!.valuesFloor !== null &&
      noted.valueBytes! <= changeLimits.changeValueBytesMax;
    noted.value = isHeld ? keyspace.valueBuffer(record) : null;
    noted.valueStart = isHeld ? keyspace.valueStart(record) : 0;
  }

  /**
   * Adds `noted` to the ring, as part of the entry that is being applied. `bytes` is null for a
   * change to whole databases.
   */
  private note(bytes: Uint8Array | null, start = 0, end = 0): void {
    this.isNoting = true;
    this.removedBytes = null;
    this.ring!.add(this.parts.group.appliedIndex + 1, this.noted, bytes, start, end);
  }

  filled(): void {
    this.ring!.markAsFill();
  }

  /** The header of feed-followers.ts explains why an absent key matters to readers. */
  invalidated(bytes: Uint8Array, start: number, end: number, database: number): void {
    this.followers!.releaseFor(bytes, start, end, database);
    this.deliverSoon();
  }

  fenced(prefix: Uint8Array): void {
    this.followers!.releaseUnder(prefix);
    this.deliverSoon();
  }

  databases(event: DatabaseEvent, database: number, otherDatabase: number): void {
    this.removedBytes = null;
    this.check(event, ABSENT, database, otherDatabase);
    this.note(null);
  }

  undoable(depth: number): void {
    this.undoableFrom[depth] = { end: this.ring!.mark(), isNoting: this.isNoting };
  }

  undone(depth: number): void {
    const { end, isNoting } = this.undoableFrom[depth]!;
    this.ring!.dropAfter(end);
    this.isNoting = isNoting;
    this.removedBytes = null;
  }

  changed(): void {
    this.removedBytes = null;
  }

  removed(_bytes: Uint8Array, _start: number, _end: number, _why: string, valueBytes: number) {
    this.removedBytes = valueBytes;
  }

  settled(): void {
    if (this.undoableFrom.length > 0) this.undoableFrom.length = 0;
    if (!this.isNoting) return;
    this.isNoting = false;
    this.deliverSoon();
  }

  private deliverSoon(): void {
    if (this.othersRead) this.replicateNow();
    if (this.hasNews || (this.readers.size === 0 && !this.followers!.isUsed)) return;
    this.hasNews = true;
    this.runSoon();
  }

  /**
   * Sends new entries and the commit index to the Raft followers immediately, so that readers there
   * needn't wait for the leader's next Raft tick. Frequent changes are sent together.
   */
  private replicateNow(): void {
    const { group, clock } = this.parts;
    if (this.sentNewEntries !== 'no') {
      this.sentNewEntries = 'again';
      return;
    }
    if (!group.isLeader) return;
    this.sentNewEntries = 'once';
    clock.endOfIteration(() => group.replicateNow());
    clock.after(changeLimits.changesHurryMs, () => {
      const hasMore = this.sentNewEntries === 'again';
      this.sentNewEntries = 'no';
      if (hasMore) this.replicateNow();
    });
  }

  flushed(): void {
    this.removedBytes = null;
  }

  /** Slot migration adds and removes keys without events, so all readers must start over. */
  servedSlotsChanged(): void {
    const { last } = this.ring!;
    const index = this.parts.group.appliedIndex + 1;
    this.ring!.restart({ index, ordinal: last.index === index ? last.ordinal + 1 : 1 });
    if (this.othersRead) this.replicateNow();
    this.runSoon();
  }

  replaced(): void {
    this.ring!.restart(this.now);
    this.runSoon();
  }

  /** Readers may have received wrong values, so they must all start over. */
  distrusted(): void {
    this.replaced();
  }
}
