/**
 * Finds and measures queues: the lists, sorted sets and streams that clients have blocked on, and
 * streams with consumer groups. Every node does this, so a new leader already knows the trends.
 * Each periodic check does a bounded amount of work, and none if there are no queues.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import type { Group } from '../../../group/group.js';
import { limits } from '../../../limits.js';
import type { Clock } from '../../../ports.js';
import type { Faults } from '../../../server/faults.js';
import type { KeyListeners } from '../../../server/pushes/key-listeners.js';
import {
  ABSENT,
  type EventClass,
  Protection,
  type StreamedView,
} from '../../../statemachine/api/keys.js';
import { startsWith } from '../../../statemachine/api/links.js';
import {
  type GroupProgress,
  isProtectedIn,
  isTree,
  typeOfValue,
  type ValueType,
} from '../../../statemachine/api/values.js';
import type { HandOutListener } from '../../../statemachine/api/waiting.js';
import { inspectionLimits } from '../limits.js';
import { Backlog } from './backlog.js';

const listEvents: EventClass = 'l';
const sortedSetEvents: EventClass = 'z';

export interface WatchedGroup {
  progress: GroupProgress;
  /** Its entries that are not delivered or not acknowledged. */
  readonly backlog: Backlog;
}

export interface WatchedQueue {
  readonly db: number;
  /** As latin1. */
  readonly key: string;
  /** The name of the type that the key had last; null if it has not existed yet. */
  type: string | null;
  readonly backlog: Backlog;
  hasTtl: boolean;
  /** True if the key is a copy from another cluster, which is where its workers are. */
  isCopy: boolean;
  /**
   * `source` if waiting clients have taken elements from it, and `destination` if they have only
   * moved elements to it, as workers do with the jobs that they are working on.
   */
  role: 'source' | 'destination' | null;
  /** Unix time in ms of the oldest entry of a stream, or null. */
  oldestMs: number | null;
  /** The number of all consumer groups, and those that are measured. */
  groupCount: number;
  groups: Map<string, WatchedGroup> | null;
  /** Number of elements that were put back because they never reached a worker. */
  returned: number;
  /** Monotonic time at which the queue is forgotten if its key does not exist. */
  keepUntilMs: number;
}

interface Parts {
  readonly group: Pick<Group, 'keyspace' | 'state'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly listeners: KeyListeners;
  readonly faults: Pick<Faults, 'reportPeriodic'>;
}

/** The events with which workers take jobs, or record that they are done. */
const removal = /^(lpop|rpop|lrem|ltrim|zpop|zrem)/;
/** Minimum time between two measurements of a queue. */
const roundMs = 1000;
/**
 * How long a queue is remembered while its key doesn't exist. `returnedMs` applies instead after a
 * job has been put back into the queue because it never reached its worker.
 */
const emptyMs = 60_000;
const returnedMs = 3_600_000;
/** Number of groups that are read together. */
const groupsPerStep = 10;
/** Reading this number of consumers takes as long as measuring a queue. */
const consumersPerItem = 10;

const latin1 = (bytes: Uint8Array, start: number, end: number) =>
  Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');

export class QueueWatch implements HandOutListener {
  /** The number of elements that were put back into any queue since this node started. */
  returnedInAll = 0;
  private readonly queues = new Map<string, WatchedQueue>();
  private groupCount = 0;
  /** The record at which the search for queues continues. */
  private record = 0;
  /** Measures all queues once, and yields the cost of each step. Null between two rounds. */
  private round: Generator<number, undefined> | null = null;
  private nextRoundMs = 0;
  /** True while an element is being popped for a blocked client. */
  private isHandingOut = false;

  constructor(private readonly parts: Parts) {
    parts.listeners.add(this);
  }

  get all(): Iterable<WatchedQueue> {
    return this.queues.values();
  }

  /** True if there may be more queues or groups than are measured. */
  get isFull(): boolean {
    const { watchedQueuesMax, watchedGroupsMax } = inspectionLimits;
    return this.queues.size >= watchedQueuesMax || this.groupCount >= watchedGroupsMax;
  }

  /** False in a cluster that is only used as a cache. */
  get mayHaveQueues(): boolean {
    const { protectedKeys, names } = this.parts.group.keyspace();
    return this.queues.size > 0 || protectedKeys > 0 || names.size > 0;
  }

  /** Measures this key from now on, unless there are too many or its name is too long. */
  watch(db: number, key: string): void {
    const isNew = !this.queues.has(`${db} ${key}`);
    const queue = this.remember(db, key);
    if (isNew && queue !== undefined && !this.parts.group.keyspace().isReleased)
      this.measure(queue);
  }

  /**
   * Registers a queue. This doesn't read the key's value, so it is safe while a command is using
   * it. Returns undefined if there are too many queues or the name is too long. The length limit is
   * borrowed from the keyspace, which remembers the names of keys that clients have blocked on.
   */
  private remember(db: number, key: string): WatchedQueue | undefined {
    const nowMs = this.parts.clock.monotonicMs();
    let queue = this.queues.get(`${db} ${key}`);
    if (queue === undefined) {
      const isRefused =
        this.queues.size >= inspectionLimits.watchedQueuesMax ||
        key.length > agreedLimits.waitedNameBytesMax;
      if (isRefused) return undefined;
      queue = {
        db,
        key,
        type: null,
        backlog: new Backlog(nowMs),
        hasTtl: false,
        isCopy: false,
        role: null,
        oldestMs: null,
        groupCount: 0,
        groups: null,
        returned: 0,
        keepUntilMs: 0,
      };
      this.queues.set(`${db} ${key}`, queue);
    }
    queue.keepUntilMs = Math.max(queue.keepUntilMs, nowMs + emptyMs);
    return queue;
  }

  tick(): void {
    if (!this.mayHaveQueues || this.parts.group.keyspace().isReleased) return;
    this.search();
    const nowMs = this.parts.clock.monotonicMs();
    if (this.round === null && nowMs >= this.nextRoundMs) {
      this.round = this.measureAll();
      this.nextRoundMs = nowMs + roundMs;
    }
    for (let left: number = inspectionLimits.queueMeasureItems; left > 0 && this.round !== null; ) {
      const cost = this.round.next().value;
      if (cost === undefined) this.round = null;
      else left -= cost;
    }
  }

  /** Searches the next records for queues, which are always protected from eviction. */
  private search(): void {
    const keyspace = this.parts.group.keyspace();
    if (keyspace.protectedKeys === 0) return;
    if (this.record >= keyspace.recordLimit) this.record = 0;
    const end = Math.min(keyspace.recordLimit, this.record + inspectionLimits.queueSearchRecords);
    for (let left: number = inspectionLimits.queueMeasureItems; left > 0 && this.record < end; ) {
      const record = this.record++;
      if (!isQueue(keyspace, record)) continue;
      const start = keyspace.keyStart(record);
      const key = latin1(keyspace.keyBuffer(record), start, start + keyspace.keyLength(record));
      this.watch(keyspace.databaseOf(record), key);
      left--;
    }
  }

  private *measureAll(): Generator<number, undefined> {
    for (const [name, queue] of this.queues) {
      let exists = true;
      try {
        exists = this.measure(queue);
        yield 1;
        yield* this.measureGroups(queue);
      } catch (error) {
        this.parts.faults.reportPeriodic('measuring a queue', error);
        yield 1;
      }
      // Some applications block on a new key for each reply that they expect. Such keys could fill
      // the table, so once it is half full, queues without a key are forgotten immediately.
      const isCrowded = 2 * this.queues.size > inspectionLimits.watchedQueuesMax;
      const isOver = isCrowded || this.parts.clock.monotonicMs() >= queue.keepUntilMs;
      if (!exists && isOver && queue.groups === null) this.queues.delete(name);
    }
  }

  /** Returns null if the key does not exist, or cannot be a queue. */
  private find({ db, key }: WatchedQueue): { record: number; type: ValueType } | null {
    const keyspace = this.parts.group.keyspace();
    const record = keyspace.find(Buffer.from(key, 'latin1'), 0, key.length, db);
    if (record === ABSENT) return null;
    const type = typeOfValue(keyspace, record);
    return type.isQueue ? { record, type } : null;
  }

  /** Returns true if the key exists and is a queue. */
  private measure(queue: WatchedQueue): boolean {
    const { group, clock } = this.parts;
    const keyspace = group.keyspace();
    const nowMs = clock.monotonicMs();
    const found = this.find(queue);
    const length = found?.type.openMembers?.(keyspace, found.record).collection.count ?? 0;
    const progress = found?.type.progress?.(keyspace, found.record);
    queue.backlog.measured(length, nowMs);
    if (length === 0) queue.backlog.activeMs = nowMs;
    queue.oldestMs = progress?.oldestMs ?? null;
    queue.groupCount = progress?.groupCount ?? 0;
    if (found === null) return false;
    queue.type = found.type.name;
    queue.hasTtl = keyspace.dueMs(found.record) !== 0;
    const name = Buffer.from(queue.key, 'latin1');
    const { elsewhere } = group.state.homes;
    queue.isCopy = elsewhere.some(({ prefix }) => startsWith(name, 0, name.length, prefix));
    return isQueue(keyspace, found.record);
  }

  /** The stream may change between two steps, so each step finds it again. */
  private *measureGroups(queue: WatchedQueue): Generator<number, undefined> {
    if (queue.groupCount === 0 && queue.groups === null) return;
    queue.groups ??= new Map();
    const { groups } = queue;
    const missing = new Set(groups.keys());
    // Once the group limit is reached, read no more groups than we already track for this stream.
    let left = groups.size + inspectionLimits.watchedGroupsMax - this.groupCount;
    for (let after: string | null = null; left > 0; ) {
      const found = this.find(queue);
      const progress = found?.type.progress?.(this.parts.group.keyspace(), found.record);
      const most = Math.min(left, groupsPerStep);
      const some: readonly GroupProgress[] = progress?.groupsAfter(after, most) ?? [];
      let cost = 0;
      for (const each of some) {
        missing.delete(each.name);
        this.measureGroup(groups, each);
        cost += 1 + Math.min(each.consumers, limits.watchedConsumersMax) / consumersPerItem;
      }
      yield cost;
      left = some.length < most ? 0 : left - most;
      after = some.at(-1)?.name ?? null;
    }
    for (const name of missing) groups.delete(name);
    this.groupCount -= missing.size;
    if (groups.size === 0) queue.groups = null;
  }

  private measureGroup(groups: Map<string, WatchedGroup>, progress: GroupProgress): void {
    const nowMs = this.parts.clock.monotonicMs();
    const { name, lag, pending, lastId, hasUndelivered } = progress;
    let group = groups.get(name);
    if (group === undefined) {
      if (this.groupCount >= inspectionLimits.watchedGroupsMax) return;
      this.groupCount++;
      group = { progress, backlog: new Backlog(nowMs) };
      groups.set(name, group);
    }
    const hasMoved = lastId !== group.progress.lastId || pending !== group.progress.pending;
    if (hasMoved || (pending === 0 && !hasUndelivered)) group.backlog.activeMs = nowMs;
    group.progress = progress;
    group.backlog.measured((lag ?? 0) + pending, nowMs);
  }

  // HandOutListener

  event(kind: EventClass, name: string, bytes: Uint8Array, start: number, end: number, db: number) {
    if (
      (kind !== listEvents && kind !== sortedSetEvents) ||
      end - start > agreedLimits.waitedNameBytesMax
    )
      return;
    if (this.queues.size === 0 && !this.isHandingOut) return;
    const isRemoval = removal.test(name);
    if (!isRemoval && !this.isHandingOut) return;
    const key = latin1(bytes, start, end);
    const queue = this.isHandingOut ? this.remember(db, key) : this.queues.get(`${db} ${key}`);
    if (queue === undefined) return;
    const nowMs = this.parts.clock.monotonicMs();
    queue.backlog.activeMs = nowMs;
    queue.keepUntilMs = Math.max(queue.keepUntilMs, nowMs + emptyMs);
    if (this.isHandingOut) queue.role = isRemoval ? 'source' : (queue.role ?? 'destination');
  }

  handingOut(): void {
    this.isHandingOut = true;
  }

  handedOut(): void {
    this.isHandingOut = false;
  }

  returned(key: string, database: number, elements: number): void {
    this.returnedInAll += elements;
    const queue = this.remember(database, key);
    if (queue === undefined) return;
    queue.returned += elements;
    queue.keepUntilMs = this.parts.clock.monotonicMs() + returnedMs;
  }

  settled(): void {
    this.isHandingOut = false;
  }
}

function isQueue(keyspace: StreamedView, record: number): boolean {
  const kept = keyspace.protections.reasonOf(record);
  if (kept === Protection.none || !keyspace.isLive(record) || !isTree(keyspace.typeOf(record)))
    return false;
  if (keyspace.keyLength(record) > agreedLimits.waitedNameBytesMax) return false;
  if (kept === Protection.waitedFor) return typeOfValue(keyspace, record).isQueue === true;
  return isProtectedIn(keyspace.valueBuffer(record), keyspace.valueStart(record));
}
