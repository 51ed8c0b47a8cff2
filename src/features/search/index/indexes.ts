/**
 * Manages all of a node's indexes. It creates and drops them as their definitions change, notifies
 * them of changed keys, and gives them a few milliseconds per event loop iteration.
 *
 * If there are no indexes, it doesn't listen to the keyspace at all. Otherwise, the cost of a
 * write, a search or a time slice doesn't grow with the number of unrelated indexes.
 */
import { internalError } from '../../../server/faults.js';
import type { Server } from '../../../server/server.js';
import { indexNameOf, indexPrefix } from '../../../statemachine/api/entries.js';
import type { KeyListener } from '../../../statemachine/api/keys.js';
import { searchLimits } from '../limits.js';
import { SearchError, shown } from '../search-error.js';
import { Meter } from '../store/pages.js';
import { Cursors } from './cursors.js';
import { PrefixTree } from './prefix-tree.js';
import { ReservedMemory } from './reserved-memory.js';
import { SearchIndex } from './search-index.js';
import { type Task, TaskQueue, type Work } from './task-queue.js';

export type IndexesParts = Pick<
  Server,
  'group' | 'sharedSettings' | 'report' | 'live' | 'listeners' | 'clock' | 'random' | 'faults'
>;

export interface NamedIndex {
  readonly name: string;
  /** The stored definition. */
  readonly text: string;
  readonly index: SearchIndex;
  readonly queue: TaskQueue;
}

/** The command that requested some work. `bytes` is the size of its arguments. */
export interface Caller {
  readonly client: Task['client'];
  readonly bytes: number;
}

/** The approximate memory use of a queued search, in addition to its command. */
const WAITING_OVERHEAD_BYTES = 8 * 1024;

export const noSuchIndex = (name: string) => `${shown(name)}: no such index`;

export class Indexes implements KeyListener {
  readonly cursors: Cursors;
  /** The number of searches that have timed out. */
  timeouts = 0;
  /** Time that this node has spent on indexing and searching. */
  workedMs = 0;
  private readonly reserved: ReservedMemory;
  private isScheduled = false;
  /** False while there is too little memory for index builds to add rows. */
  private hasMemory = true;
  private isStopped = false;
  private readonly meter = new Meter();
  private readonly byName = new Map<string, NamedIndex>();
  private readonly byPrefix = new PrefixTree<NamedIndex>();
  /** Indexes that have changes to process or queued searches, in round-robin order. */
  private readonly busy = new Set<NamedIndex>();
  /**
   * The busy indexes that have searches. These go first in every other time slice, so that index
   * builds can't starve them.
   */
  private readonly searched = new Set<NamedIndex>();
  /** The two sets of indexes that each time slice serves. Their order alternates. */
  private readonly lanes = [this.busy, this.searched];

  constructor(private readonly parts: IndexesParts) {
    this.reserved = new ReservedMemory(parts.group, parts.sharedSettings, parts.report.memory);
    this.cursors = new Cursors(parts.clock, parts.random, () => this.bytesMax.copied / 2);
    parts.sharedSettings.onSettings((changed) => {
      if (changed === null) return this.followDefinitions();
      // A node that is still catching up after its start only replays definitions that were created
      // earlier.
      const isNew = parts.sharedSettings.settingsKnown === 'current';
      for (const setting of changed) {
        if (!setting.startsWith(indexPrefix)) continue;
        this.define(indexNameOf(setting), parts.sharedSettings.clusterSetting(setting), isNew);
      }
    });
  }

  /** In the order of their names. */
  get all(): readonly NamedIndex[] {
    return [...this.byName.keys()].sort().map((name) => this.byName.get(name)!);
  }

  get count(): number {
    return this.byName.size;
  }

  get bytes(): number {
    return this.meter.bytes;
  }

  sum(numberOf: (index: SearchIndex) => number): number {
    return sumOf(this.byName.values(), ({ index }) => numberOf(index));
  }

  find(name: string): NamedIndex | null {
    return this.byName.get(name) ?? null;
  }

  /** Queues the steps. While they run, the index's rows only change if the steps call catchUp(). */
  run<Result>(
    named: NamedIndex,
    caller: Caller,
    { steps, estimate }: Work<Result>,
    withinMs: number = searchLimits.searchTimeoutMs,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (named.index.isDropped) throw new SearchError(noSuchIndex(named.name));
      const bytes = caller.bytes + WAITING_OVERHEAD_BYTES;
      if (!this.mayWait(named, bytes)) {
        throw new SearchError('TRYAGAIN too many searches wait at this node');
      }
      const { client } = caller;
      const sinceMs = this.parts.clock.monotonicMs();
      const untilMs = sinceMs + withinMs;
      named.queue.add({
        steps,
        estimate,
        work: null,
        sinceMs,
        untilMs,
        bytes,
        client,
        resolve,
        reject,
      });
      for (const lane of this.lanes) lane.add(named);
      this.schedule();
    });
  }

  /** Creates, replaces and drops indexes to match the definitions in the log. */
  followDefinitions(): void {
    const stored = this.parts.sharedSettings.clusterSettings(indexPrefix);
    const wanted = new Map(stored.map(([setting, text]) => [indexNameOf(setting), text]));
    for (const name of this.byName.keys()) if (!wanted.has(name)) this.define(name, null);
    for (const [name, text] of wanted) this.define(name, text);
  }

  /** Times out searches, expires cursors and updates the reserved memory. Call it periodically. */
  check(): void {
    for (const { queue } of this.searched) queue.endLate(this.parts.clock.monotonicMs());
    if (this.busy.size > 0) this.schedule();
    this.cursors.expire();
    this.reserveMemory();
  }

  /** Stops background indexing, except while connected clients are waiting for searches. */
  stop(): void {
    this.isStopped = true;
  }

  // KeyListener

  recordChanged(record: number): void {
    const keyspace = this.parts.group.keyspace();
    const start = keyspace.keyStart(record);
    const end = start + keyspace.keyLength(record);
    this.byPrefix.eachOf(keyspace.keyBuffer(record), start, end, (named) => {
      named.index.records.mark(record);
      this.wake(named);
    });
  }

  /**
   * Rescans all keys after a flush. The scan starts once the log entry has been applied, so it also
   * finds the keys if a script's flush is rolled back.
   */
  flushed(database = 0): void {
    // Indexes only cover database 0.
    if (database !== 0) return;
    for (const named of this.byName.values()) {
      named.index.beginWalk();
      this.wake(named);
    }
  }

  settled(): void {}

  /** The node-wide memory limits. Searches and cursors together stay within the sum of the two. */
  private get bytesMax() {
    const { searchWaitingBytesMax: waiting, searchCopiedBytesMax: copied } = searchLimits;
    const share = this.parts.live.searchesShare;
    return { waiting: waiting * share, copied: copied * share };
  }

  private get waitingBytes(): number {
    return sumOf(this.searched, ({ queue }) => queue.bytes);
  }

  /**
   * Returns true if a search of this size may be queued, within the node's limit or its index's
   * share.
   */
  private mayWait({ queue }: NamedIndex, bytes: number): boolean {
    const most = this.bytesMax.waiting;
    const isInShare = queue.bytes + bytes <= most / searchLimits.searchWaitingShares;
    return bytes + this.waitingBytes <= (isInShare ? 2 : 1) * most;
  }

  /** Creates, replaces or drops an index, unless it has this definition already. */
  private define(name: string, text: string | null, isNew = false): void {
    const known = this.find(name);
    if ((known?.text ?? null) === text) return;
    if (known !== null) this.drop(known, noSuchIndex(name));
    if (text !== null) this.wake(this.create(name, text, isNew));
    this.parts.listeners.use(this, this.count > 0);
  }

  private create(name: string, text: string, isNew = false): NamedIndex {
    const { group, random, clock } = this.parts;
    const keyspace = () => group.keyspace();
    const index = new SearchIndex(text, new Meter(this.meter), keyspace, random.below(2 ** 30));
    index.isFirstBuild = isNew;
    const named = { name, text, index, queue: new TaskQueue(index, clock) };
    this.byName.set(name, named);
    for (const prefix of index.definition.prefixes) this.byPrefix.add(prefix, named);
    return named;
  }

  private drop(named: NamedIndex, error: string): void {
    const { name, index, queue } = named;
    queue.endAll(error);
    index.isDropped = true;
    index.meter.detach();
    this.byName.delete(name);
    for (const prefix of index.definition.prefixes) this.byPrefix.remove(prefix, named);
    for (const lane of this.lanes) lane.delete(named);
  }

  private wake(named: NamedIndex): void {
    this.busy.add(named);
    this.schedule(this.workLater);
  }

  private isAnyBusy(test: (named: NamedIndex) => boolean): boolean {
    for (const named of this.busy) if (test(named)) return true;
    return false;
  }

  private reserveMemory(): void {
    const isBuilding = this.isAnyBusy(({ index }) => index.isWalking);
    const { bytes, reserved } = this;
    reserved.update(bytes, isBuilding);
    this.hasMemory = reserved.allowsBuilding(bytes);
  }

  private schedule(work = this.work): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.parts.clock.nextIteration(work);
  }

  /** Skips one iteration, so that indexing doesn't add to the pause that a log entry has caused. */
  private readonly workLater = (): void => this.parts.clock.nextIteration(this.work);

  private readonly work = (): void => {
    const { clock, group } = this.parts;
    this.isScheduled = false;
    if (group.keyspace().isReleased) return;
    if (this.isStopped && !this.isAnyBusy(({ queue }) => queue.isAwaited)) return;
    const isHurried = this.isAnyBusy(({ index }) => index.records.markedCount > 0);
    const turnMs = isHurried ? searchLimits.searchHurriedTurnMs : searchLimits.searchTurnMs;
    const beganMs = clock.monotonicMs();
    let steps = turnMs * searchLimits.searchStepsPerMs;
    const hasTime = () => steps > 0 && clock.monotonicMs() - beganMs < turnMs;
    for (const lane of this.lanes.reverse()) {
      let left = lane.size;
      for (const named of lane) {
        if (left-- === 0 || !hasTime()) break;
        const { index, queue } = named;
        index.allowBuilding(this.hasMemory);
        try {
          for (; queue.hasWork && hasTime(); steps--) queue.step();
        } catch (error) {
          return this.rebuild(named, error);
        }
        lane.delete(named);
        if (queue.isEmpty) this.searched.delete(named);
        if (queue.isEmpty && !index.isBehind) this.busy.delete(named);
        else if (!queue.isEmpty || lane === this.busy) lane.add(named);
      }
    }
    this.boundCopies();
    this.workedMs += clock.monotonicMs() - beganMs;
    if (this.isAnyBusy(({ queue }) => queue.hasWork)) this.schedule();
    this.reserveMemory();
  };

  /** Aborts the search that has copied the most, if searches and cursors use too much memory. */
  private boundCopies(): void {
    const copied = sumOf(this.searched, ({ index }) => index.copiedBytes);
    if (copied === 0) return;
    // Queued searches beyond their normal limit (see mayWait()) take space from the copies.
    const inShares = Math.max(0, this.waitingBytes - this.bytesMax.waiting);
    if (copied + this.cursors.bytes + inShares <= this.bytesMax.copied) return;
    const largest = [...this.searched].reduce((a, b) =>
      b.index.copiedBytes > a.index.copiedBytes ? b : a,
    );
    largest.queue.endRunning('TRYAGAIN too many large searches run at this node');
  }

  /** Rebuilds an index that has thrown. It is derived data, so a bug needn't crash the node. */
  private rebuild(broken: NamedIndex, error: unknown): void {
    this.parts.faults.reportPeriodic('a search index', error);
    this.drop(broken, `ERR ${internalError}`);
    this.busy.add(this.create(broken.name, broken.text));
  }
}

function sumOf(all: Iterable<NamedIndex>, numberOf: (named: NamedIndex) => number): number {
  let sum = 0;
  for (const named of all) sum += numberOf(named);
  return sum;
}
