/**
 * The source's side of one link connection. It sends all keys under some prefixes to another
 * cluster, and then their changes. Each request is answered with one batch, which has the keys'
 * current state and the position that it brings the other cluster to. Once all changes are sent,
 * the other cluster has the keys exactly as they were here at one moment.
 *
 * A key may have changed again since the change that is being read, so its latest state may be sent
 * twice. Some changes are also sent again after a reconnect. Both are harmless, because applying a
 * key's state is idempotent.
 */

import type { Group } from '../../group/group.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { StreamedView } from '../../statemachine/api/keys.js';
import {
  decodePrefix,
  type Home,
  protectedUnder,
  startsWith,
} from '../../statemachine/api/links.js';
import { isAfter, type Position, positionIn, positionText } from '../changes/change.js';
import type { ChangeRecorder } from './change-recorder.js';
import { KeyBatch, nameOf } from './key-batch.js';
import { endOf, type KeyLog, type KeyLogCursor } from './key-log.js';
import { type KeyRecord, RecordKind } from './key-record.js';
import { linkLimits } from './limits.js';
import type { BatchHead, LinkRequest, SentHome } from './link-messages.js';
import { areAlike, type Offer, offerOf } from './link-offer.js';
import { homesIn, isWhole, readersIn } from './link-settings.js';

export interface LinkReaderParts {
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly clock: Clock;
  readonly keyLog: KeyLog;
  readonly changeRecorder: ChangeRecorder;
}

export const tooOld =
  'TOOOLD the changes after this position are not on this node any more: ask another one, or ' +
  'copy all keys';
export const reopen = 'REOPEN the homes of the prefixes have changed';

/** A large value that was recently sent whole, and is therefore rate-limited. */
interface LargeValue {
  readonly intervalMs: number;
  /** The monotonic time at which it may be sent again. */
  dueMs: number;
  /**
   * Set if it has changed since it was sent: its key, and the position before the first such
   * change.
   */
  held: { readonly key: KeyName; readonly since: Position } | null;
}

export interface KeyName {
  readonly database: number;
  readonly bytes: Buffer;
}

export class LinkReader {
  /** The log index up to which the other cluster has everything. */
  acknowledged = 0;
  /** The total number of linked keys that the other cluster has evicted. */
  evicted = 0;
  readonly openedMs: number;
  /** The prefixes whose keys this connection sends, which may be fewer than were requested. */
  readonly served: readonly string[];
  private readonly wanted: readonly Uint8Array[];
  /** The prefixes of the full copy in progress, as text and (in `copied`) as bytes. */
  private copying: readonly string[] = [];
  private copied: readonly Uint8Array[] = [];
  /** The next keyspace record of the full copy, or null if no full copy is in progress. */
  private record: number | null = null;
  /** True until the first batch of a new full copy has been sent. */
  private isFirst = false;
  /** True from the end of a full copy until a batch has told the other cluster about it. */
  private hasCopied = false;
  private readonly large = new Map<string, LargeValue>();
  private readonly sentHomes = new Map<string, string>();
  /**
   * A cache of the homes that the other cluster doesn't know yet. Null if it must be recomputed.
   */
  private unsentHomes: readonly UnsentHome[] | null = null;
  /** The monotonic time before which the next batch isn't sent, so that changes accumulate. */
  private nextMs = 0;
  /** The link's rate limit allows no more keys before this monotonic time. */
  private allowedMs = 0;
  /** True if the last batch said that the other cluster has everything. */
  private hasSaidAll = false;
  private isEnded = false;
  /**
   * Someone is waiting for the changes up to this log index, so they bypass the large-value rate
   * limit.
   */
  private urgentIndex = 0;
  /** Ends the current wait. */
  private wake: () => void = () => {};

  private constructor(
    readonly asked: LinkRequest,
    readonly offer: Offer,
    private readonly cursor: KeyLogCursor,
    private readonly parts: LinkReaderParts,
    /** The reader's `LinkedReader.prefixes` when this connection was opened. */
    private readonly recorded: Readonly<Record<string, number>>,
  ) {
    this.openedMs = parts.clock.monotonicMs();
    this.served = offer.served;
    this.wanted = offer.served.map(decodePrefix);
    for (const [prefix, home] of Object.entries(asked.homes))
      this.sentHomes.set(prefix, idOf(home));
  }

  /**
   * Creates a reader that resumes at the other cluster's position, or starts a full copy. Returns
   * an error message if this node can't do that. The other cluster must already be registered.
   * `cluster` is our own cluster's ID, and a position from any other cluster's log is ignored.
   */
  static open(asked: LinkRequest, cluster: string, parts: LinkReaderParts): LinkReader | string {
    const { sharedSettings, keyLog, group } = parts;
    const offer = offerOf(sharedSettings, asked);
    const { served, homes, refused } = offer;
    // The links may have changed since the other cluster was registered, so it has to ask again.
    if (!asked.linked.every((prefix) => prefix in homes || prefix in refused)) return reopen;
    const [at, record] = parseResumePoint(asked.from?.cluster === cluster ? asked.from.at : '');
    const recorded = recordedFor(sharedSettings, asked);
    const isRecorded = (prefix: string) => (recorded[prefix] ?? Infinity) <= (at?.index ?? -1);
    // An interrupted full copy resumes at its record. If the position has none, the copy starts
    // over.
    const isBegun = (prefix: string) => record !== null && asked.copies.includes(prefix);
    const resumable = served.filter(
      (prefix) => (asked.has.includes(prefix) || isBegun(prefix)) && isRecorded(prefix),
    );
    const others = served.filter((prefix) => !resumable.includes(prefix));
    const returned = returnedTo(sharedSettings, asked, others, recorded);
    const continues = [...resumable, ...returned.keys()];
    const positions = [...returned.values()].map(endOf);
    if (resumable.length > 0 && at !== null) positions.push(at);
    const first = positions.reduce(
      (one, other) => (isAfter(one, other) ? other : one),
      positions[0]!,
    );
    const mayContinue = positions.length > 0 && (at?.index ?? 0) <= group.appliedIndex;
    const cursor = mayContinue ? keyLog.after(first) : null;
    if (cursor === null && continues.length > 0 && !asked.copiesAgain) return tooOld;
    const now = keyLog.after(endOf(group.appliedIndex))!;
    const reader = new LinkReader(asked, offer, cursor ?? now, parts, recorded);
    const kept = cursor === null ? [] : continues;
    reader.copy(
      served.filter((prefix) => !kept.includes(prefix)),
      kept.filter((prefix) => asked.copies.includes(prefix)),
      record,
    );
    return reader;
  }

  /**
   * Starts a full copy of the `fresh` prefixes, and of the `begun` ones, whose copy was interrupted
   * at `record`. It only resumes at that record if there are no fresh prefixes.
   */
  private copy(fresh: readonly string[], begun: readonly string[], record: number | null): void {
    if (fresh.length === 0 && (begun.length === 0 || record === null)) return;
    this.copying = [...begun, ...fresh];
    this.copied = this.copying.map(decodePrefix);
    this.isFirst = fresh.length > 0;
    this.record = this.isFirst ? 0 : record;
  }

  /** Ends the reader, which makes the other cluster reconnect. */
  end(): void {
    this.isEnded = true;
    this.wake();
  }

  /**
   * Sends all changes up to this log index as soon as possible, and answers requests without delay,
   * even if there are no changes, until the other cluster has acknowledged that index.
   */
  hurry(upTo: number): void {
    this.urgentIndex = Math.max(this.urgentIndex, upTo);
    this.wake();
  }

  /** Called when shared settings have changed. */
  check(): void {
    const { sharedSettings } = this.parts;
    this.unsentHomes = null;
    const { served, offer } = this;
    const recorded = recordedFor(sharedSettings, this.asked);
    // If the reader was removed and registered again, there is a gap in its recorded changes.
    const isRecorded = served.every((prefix) => recorded[prefix] === this.recorded[prefix]);
    if (!areAlike(offer, offerOf(sharedSettings, this.asked)) || !isRecorded) this.end();
    else this.wake();
  }

  /**
   * A long poll: returns the next batch once there are changes, or an empty one after a while.
   * `missing` lists the keys whose whole values the other cluster needs.
   */
  async next(missing: readonly KeyName[]): Promise<{ head: BatchHead; keys: KeyBatch } | string> {
    const { clock } = this.parts;
    const waitMs = this.nextMs - clock.monotonicMs();
    if (waitMs > 0) await new Promise<void>((resolve) => clock.after(waitMs, resolve));
    await this.waitForLimit();
    if (this.cursor.needsLoad) await this.cursor.load();
    if (!this.hasMore && missing.length === 0) await this.news(linkLimits.linkSilenceMs);
    // The next changes may be in a segment that is only on disk.
    while (this.cursor.needsLoad && !this.cursor.isLost) await this.cursor.load();
    await this.parts.group.untilKeys();
    if (this.isEnded) return reopen;
    if (this.cursor.isLost) return tooOld;
    return this.collect(missing);
  }

  private get isLimited(): boolean {
    return this.parts.clock.monotonicMs() < this.allowedMs;
  }

  /**
   * Waits until the link's rate limit allows more keys, or until an empty batch is needed to show
   * that the link works and how far behind it is.
   */
  private async waitForLimit(): Promise<void> {
    const { clock } = this.parts;
    const untilMs = Math.min(this.allowedMs, clock.monotonicMs() + linkLimits.linkSilenceMs);
    while (!this.isEnded && !(this.hasSaidAll && (this.hasChanges || this.isAwaited))) {
      const leftMs = untilMs - clock.monotonicMs();
      if (leftMs <= 0) return;
      await this.news(leftMs);
    }
  }

  /** True if there are changes that were not read yet. */
  private get hasChanges(): boolean {
    return isAfter(this.parts.keyLog.newestPosition, this.cursor.position);
  }

  private get hasMore(): boolean {
    if (
      this.isLimited ||
      this.isEnded ||
      this.copying.length > 0 ||
      this.hasCopied ||
      this.cursor.isLost
    )
      return true;
    if (this.isAwaited || this.homesToSend.length > 0) return true;
    if ([...this.large.values()].some(({ held }) => held !== null && this.isUrgent(held.since)))
      return true;
    return this.hasChanges;
  }

  /**
   * True while someone is waiting for an acknowledgement. The other cluster acknowledges a batch in
   * a later request, which queues behind those that it has already pipelined. So those requests are
   * answered immediately, even without changes.
   */
  private get isAwaited(): boolean {
    return this.acknowledged < Math.min(this.urgentIndex, this.parts.group.appliedIndex);
  }

  /** Waits for the next change, or for `ms` if that comes first. */
  private news(ms: number): Promise<void> {
    const { clock, changeRecorder } = this.parts;
    return new Promise((resolve) => {
      const done = () => {
        cancelNews();
        cancelTimer();
        this.wake = () => {};
        resolve();
      };
      const cancelNews = changeRecorder.onNews(done);
      const cancelTimer = clock.after(ms, done);
      this.wake = done;
    });
  }

  private collect(missing: readonly KeyName[]): { head: BatchHead; keys: KeyBatch } {
    const { group, clock } = this.parts;
    const keyspace = group.keyspace();
    const keys = new KeyBatch(keyspace, this.batchBytesMax);
    const { isLimited } = this;
    const beganMs = clock.monotonicMs();
    let checks = 0;
    const isOver = () => {
      if (keys.isFull || isLimited) return true;
      // Only read the clock occasionally, because that costs as much as adding a short key.
      const isDue = ++checks % limits.keyScanRecordsBetweenChecks === 0;
      return isDue && clock.monotonicMs() - beganMs > linkLimits.linkBatchMsMax;
    };
    const homes = this.homesToSend;
    // Stop holding back large values, which would delay the announcement.
    if (homes.some(({ isLater }) => isLater)) this.urgentIndex = group.appliedIndex;
    for (const { database, bytes } of missing) keys.add(database, bytes, 0, bytes.length);
    if (!isLimited) this.addHeld(keys, beganMs);
    while (!isOver() && this.cursor.next()) this.addChange(keys, keyspace, this.cursor.record);
    const isAtEnd = !this.hasChanges;
    const { isFirst, copying } = this;
    this.hasCopied = false;
    if (isAtEnd && this.record !== null) this.addRecords(keys, keyspace, isOver);
    this.isFirst = false;
    const position = isAtEnd ? endOf(group.appliedIndex) : this.cursor.position;
    if (isAtEnd) this.cursor.position = position;
    const sent = this.safePosition(position);
    const isComplete = isAtEnd && copying.length === 0 && sent === position;
    const { record } = this;
    const head: BatchHead = {
      at: positionText(sent) + (record === null ? '' : `/${record}`),
      copying,
      isFirst,
      share: record === null ? 1 : record / Math.max(1, keyspace.recordLimit),
      behind: group.appliedIndex - completeIndex(sent),
      homes: this.takeHomes(homes, isComplete),
    };
    this.hasSaidAll = isComplete;
    this.pace(keys.byteLength, isAtEnd);
    return { head, keys };
  }

  private addChange(keys: KeyBatch, keyspace: StreamedView, record: KeyRecord): void {
    const { database, bytes, keyStart, keyEnd, kind } = record;
    if (!this.wanted.some((prefix) => startsWith(bytes, keyStart, keyEnd, prefix))) return;
    if (kind === RecordKind.members) {
      return keys.addMembers(database, bytes, keyStart, keyEnd, record.members());
    }
    if (!this.holds(keyspace, record)) keys.add(database, bytes, keyStart, keyEnd);
  }

  private addRecords(keys: KeyBatch, keyspace: StreamedView, isOver: () => boolean): void {
    while (this.record !== null && !isOver()) {
      const record = this.record++;
      if (record >= keyspace.recordLimit) {
        this.record = null;
        this.copying = [];
        this.hasCopied = true;
      } else if (keyspace.isLive(record)) {
        const [bytes, start] = [keyspace.keyBuffer(record), keyspace.keyStart(record)];
        const end = start + keyspace.keyLength(record);
        if (!this.copied.some((prefix) => startsWith(bytes, start, end, prefix))) continue;
        keys.add(keyspace.databaseOf(record), bytes, start, end);
      }
    }
  }

  // Rate limiting for large values without named members, such as lists and strings

  /**
   * Returns true if a change is held back, because its value is large and was sent only recently. A
   * value counts as large if it exceeds 64 KiB, which is a sixteenth of a full batch.
   */
  private holds(keyspace: StreamedView, record: KeyRecord): boolean {
    const { database, bytes, keyStart, keyEnd } = record;
    const recordId = keyspace.find(bytes, keyStart, keyEnd, database);
    const size = recordId < 0 ? 0 : keyspace.valueSize(recordId);
    if (size <= limits.linkBatchBytesMax / 16) return false;
    const name = nameOf(database, bytes, keyStart, keyEnd);
    const tracked = this.large.get(name);
    const nowMs = this.parts.clock.monotonicMs();
    if (tracked !== undefined && nowMs < tracked.dueMs && !this.isUrgent(record.position)) {
      const { index, ordinal } = record.position;
      const key = { database, bytes: Buffer.from(bytes.subarray(keyStart, keyEnd)) };
      tracked.held ??= { key, since: { index, ordinal: ordinal - 1 } };
      return true;
    }
    const intervalMs = size / linkLimits.linkWholeBytesPerMs;
    if (this.large.size < linkLimits.linkWholeValuesMax) {
      this.large.set(name, { intervalMs, dueMs: nowMs + intervalMs, held: null });
    }
    return false;
  }

  private isUrgent({ index }: Position): boolean {
    return index <= this.urgentIndex;
  }

  /**
   * Adds the held values that are due, and stops tracking those that haven't changed since being
   * sent.
   */
  private addHeld(keys: KeyBatch, nowMs: number): void {
    for (const [name, value] of this.large) {
      if (keys.isFull) return;
      const { dueMs, intervalMs, held } = value;
      if (nowMs < dueMs && !(held !== null && this.isUrgent(held.since))) continue;
      if (held === null) this.large.delete(name);
      else {
        keys.add(held.key.database, held.key.bytes, 0, held.key.bytes.length);
        value.dueMs = nowMs + intervalMs;
        value.held = null;
      }
    }
  }

  /** Moves a position back to before the first held change, so that a reconnect would resend it. */
  private safePosition(position: Position): Position {
    let first = position;
    for (const { held } of this.large.values()) {
      if (held !== null && isAfter(first, held.since)) first = held.since;
    }
    return first;
  }

  // Homes

  /**
   * The homes that the other cluster doesn't know yet, and that we may announce. A move is marked
   * `isLater`, and is only announced after all earlier changes, because that cluster may be the new
   * home.
   */
  private get homesToSend(): readonly UnsentHome[] {
    this.unsentHomes ??= this.findUnsentHomes();
    return this.unsentHomes.filter(
      ({ prefix, isLater }) => !isLater || isWhole(this.parts.sharedSettings, prefix),
    );
  }

  private findUnsentHomes(): readonly UnsentHome[] {
    const { asked, served } = this;
    const { homes } = offerOf(this.parts.sharedSettings, asked);
    return Object.entries(homes).flatMap(([prefix, home]) => {
      const sentHomeId = this.sentHomes.get(prefix);
      if (sentHomeId === idOf(home)) return [];
      const hasMoved = sentHomeId !== undefined || home.home === asked.reader;
      return [{ prefix, home, isLater: hasMoved && served.includes(prefix) }];
    });
  }

  private takeHomes(
    unsent: readonly UnsentHome[],
    isComplete: boolean,
  ): Readonly<Record<string, SentHome>> {
    const homes = unsent.filter(({ isLater }) => isComplete || !isLater);
    for (const { prefix, home } of homes) this.sentHomes.set(prefix, idOf(home));
    if (homes.length > 0) this.unsentHomes = null;
    const { names } = this.parts.group.keyspace();
    return Object.fromEntries(
      homes.map(({ prefix, home }) => [
        prefix,
        home.home === this.asked.reader ? { ...home, kept: protectedUnder(prefix, names) } : home,
      ]),
    );
  }

  /**
   * With a rate limit, a batch holds one second's worth of bytes, unless a single value is larger.
   */
  private get batchBytesMax(): number {
    const { linkBatchBytesMax } = limits;
    return Math.min(this.asked.bytesPerSecond || linkBatchBytesMax, linkBatchBytesMax);
  }

  /**
   * Schedules the next batch, to honor the link's rate limit and to let more changes accumulate.
   */
  private pace(bytes: number, isAtEnd: boolean): void {
    const { bytesPerSecond } = this.asked;
    const nowMs = this.parts.clock.monotonicMs();
    const limitMs = bytesPerSecond === 0 ? 0 : (bytes * 1000) / bytesPerSecond;
    this.allowedMs = Math.max(this.allowedMs, nowMs) + limitMs;
    const pauseMs = isAtEnd && this.record === null && !this.isAwaited ? linkLimits.linkPauseMs : 0;
    this.nextMs = nowMs + pauseMs;
  }
}

interface UnsentHome {
  readonly prefix: string;
  readonly home: Home;
  readonly isLater: boolean;
}

/** Returns the last log index whose changes are all included in a position. */
const completeIndex = ({ index, ordinal }: Position) =>
  Number.isFinite(ordinal) ? index - 1 : index;

const idOf = ({ home, epoch, via, line }: Home) => `${line} ${epoch} ${home} ${via.join()}`;

function recordedFor(
  settings: SharedSettings,
  { reader }: LinkRequest,
): Readonly<Record<string, number>> {
  return readersIn(settings).find(({ name }) => name === reader)?.prefixes ?? {};
}

/**
 * Returns the prefixes whose home moved here from the reader. It already has their keys, so each
 * comes with the log index after which it needs the changes.
 */
function returnedTo(
  settings: SharedSettings,
  { homes, lastHomeOf }: LinkRequest,
  prefixes: readonly string[],
  recorded: Readonly<Record<string, number>>,
): ReadonlyMap<string, number> {
  const found = new Map<string, number>();
  for (const [prefix, { epoch, since }] of homesIn(settings)) {
    const isLast = homes[prefix]?.epoch === epoch && lastHomeOf.includes(prefix);
    if (!prefixes.includes(prefix) || !isLast || since === undefined) continue;
    // Include the entry that moved the home, because it may also contain the first client writes.
    const before = since - 1;
    if ((recorded[prefix] ?? Number.POSITIVE_INFINITY) <= before) found.set(prefix, before);
  }
  return found;
}

/** Parses a position like `42-3/1000` into its key log position and the full copy's next record. */
function parseResumePoint(text: string): readonly [at: Position | null, record: number | null] {
  const [at = '', record] = text.split('/');
  return [positionIn(at), record === undefined ? null : Number(record)];
}
