/**
 * The indexes of one node. It follows their definitions, tells them of changed keys, and gives them
 * a few milliseconds of each iteration of the event loop. Without an index it listens to nothing.
 */
import { internalError } from '../../../server/faults.js';
import type { Server } from '../../../server/server.js';
import { indexNameOf, indexPrefix } from '../../../statemachine/api/entries.js';
import type { KeyListener } from '../../../statemachine/api/keys.js';
import { searchLimits } from '../limits.js';
import { SearchError, shown } from '../search-error.js';
import type { Steps } from '../steps.js';
import { ReservedMemory } from './reserved-memory.js';
import { SearchIndex } from './search-index.js';
import { definitionOf } from './stored-definitions.js';
import { type Task, TaskQueue } from './task-queue.js';

export type IndexesParts = Pick<
  Server,
  'group' | 'sharedSettings' | 'listeners' | 'clock' | 'chance' | 'faults'
>;

export interface NamedIndex {
  readonly name: string;
  /** The stored definition. */
  readonly text: string;
  readonly index: SearchIndex;
  readonly queue: TaskQueue;
}

/** The command for which an index works. */
export interface Caller {
  readonly client: Task['client'];
  readonly bytes: number;
}

/** Approximate memory of a search that waits, in addition to its command. */
const WAITING_OVERHEAD_BYTES = 8 * 1024;

export const noSuchIndex = (name: string) => `${shown(name)}: no such index`;

export class Indexes implements KeyListener {
  /** In the order of their names. */
  all: readonly NamedIndex[] = [];
  /** Number of searches that have ended with an error because their time was over. */
  timeouts = 0;
  /** Time that this node has spent on indexing and searching. */
  workedMs = 0;
  private readonly reserved: ReservedMemory;
  private isScheduled = false;
  private isStopped = false;
  /** The position of the index that works next. */
  private next = 0;

  constructor(private readonly parts: IndexesParts) {
    this.reserved = new ReservedMemory(parts.group, parts.sharedSettings);
    parts.sharedSettings.onSettings((changed) => {
      const concerns = (name: string) => name.startsWith(indexPrefix);
      if (changed === null || [...changed].some(concerns)) this.followDefinitions();
    });
  }

  get bytes(): number {
    return this.sum(({ meter }) => meter.bytes);
  }

  sum(numberOf: (index: SearchIndex) => number): number {
    return this.all.reduce((sum, { index }) => sum + numberOf(index), 0);
  }

  find(name: string): NamedIndex | null {
    return this.all.find((each) => each.name === name) ?? null;
  }

  /** Runs the steps when it is their turn. Meanwhile the rows change only if they ask for it. */
  run<Result>(
    named: NamedIndex,
    caller: Caller,
    steps: Steps<Result>,
    withinMs: number = searchLimits.searchTimeoutMs,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (!this.all.includes(named)) throw new SearchError(noSuchIndex(named.name));
      const bytes = caller.bytes + WAITING_OVERHEAD_BYTES;
      if (!this.mayWait(named, bytes)) {
        throw new SearchError('TRYAGAIN too many searches wait at this node');
      }
      const untilMs = this.parts.clock.monotonicMs() + withinMs;
      named.queue.add({ steps, untilMs, bytes, client: caller.client, resolve, reject });
      this.schedule();
    });
  }

  followDefinitions(): void {
    const stored = this.parts.sharedSettings.clusterSettings(indexPrefix);
    const wanted = new Map(stored.map(([setting, text]) => [indexNameOf(setting), text]));
    const kept = new Map<string, NamedIndex>();
    for (const named of this.all) {
      if (wanted.get(named.name) === named.text) kept.set(named.name, named);
      else named.queue.endAll(noSuchIndex(named.name));
    }
    const names = [...wanted.keys()].sort();
    this.all = names.map((name) => kept.get(name) ?? this.create(name, wanted.get(name)!));
    this.parts.listeners.use(this, this.all.length > 0);
    if (this.all.length > 0) this.schedule(this.workLater);
  }

  /** Call it periodically. */
  check(): void {
    for (const { index, queue } of this.all) {
      index.slots.trim();
      queue.endLate(this.parts.clock.monotonicMs());
      if (queue.hasWork) this.schedule();
    }
    this.reserveMemory();
  }

  /** From now on the indexes work only for the searches that clients still send. */
  stop(): void {
    this.isStopped = true;
  }

  // KeyListener

  slotChanged(slot: number): void {
    const keyspace = this.parts.group.keyspace();
    for (const { index } of this.all) {
      if (!index.hasPrefixOf(keyspace, slot)) continue;
      index.slots.mark(slot);
      this.schedule(this.workLater);
    }
  }

  /** The walk begins after the entry, so it also finds what an undone flush has brought back. */
  flushed(): void {
    for (const { index } of this.all) index.beginWalk();
    this.schedule(this.workLater);
  }

  settled(): void {}

  /** Each index may use its share in any case, so that a slow one does not lock out the others. */
  private mayWait({ queue }: NamedIndex, bytes: number): boolean {
    const { searchWaitingBytesMax: most, searchIndexesMax } = searchLimits;
    if (queue.bytes + bytes <= most / searchIndexesMax) return true;
    return this.all.reduce((sum, each) => sum + each.queue.bytes, bytes) <= most;
  }

  private create(name: string, text: string): NamedIndex {
    const { group, chance } = this.parts;
    const index = new SearchIndex(
      definitionOf(text),
      () => group.keyspace(),
      chance.below(2 ** 30),
    );
    return { name, text, index, queue: new TaskQueue(index) };
  }

  private reserveMemory(): void {
    const isBuilding = this.all.some(({ index }) => index.isWalking);
    const { bytes, reserved } = this;
    reserved.update(bytes, isBuilding);
    const hasMemory = reserved.allowsBuilding(bytes);
    for (const { index } of this.all) index.allowBuilding(hasMemory);
  }

  private schedule(work = this.work): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.parts.clock.nextIteration(work);
  }

  /** Leaves out one iteration, so that the first turn does not lengthen the pause of an entry. */
  private readonly workLater = (): void => this.parts.clock.nextIteration(this.work);

  private readonly work = (): void => {
    const { clock, group } = this.parts;
    this.isScheduled = false;
    if (group.keyspace().isReleased) return;
    if (this.isStopped && !this.all.some(({ queue }) => queue.isAwaited)) return;
    const isHurried = this.all.some(({ index }) => index.slots.markedCount > 0);
    const turnMs = isHurried ? searchLimits.searchHurriedTurnMs : searchLimits.searchTurnMs;
    const beganMs = clock.monotonicMs();
    let steps = turnMs * searchLimits.searchStepsPerMs;
    const hasTime = () => steps > 0 && clock.monotonicMs() - beganMs < turnMs;
    for (let left = this.all.length; left > 0 && hasTime(); left--) {
      this.next = (this.next + 1) % this.all.length;
      const named = this.all[this.next]!;
      try {
        for (; named.queue.hasWork && hasTime(); steps--) named.queue.step();
      } catch (error) {
        return this.rebuild(named, error);
      }
    }
    this.boundCopies();
    this.workedMs += clock.monotonicMs() - beganMs;
    if (this.all.some(({ queue }) => queue.hasWork)) this.schedule();
    this.reserveMemory();
  };

  /** Ends the search that has copied most, if those of all indexes together have too much. */
  private boundCopies(): void {
    if (this.sum(({ copiedBytes }) => copiedBytes) <= searchLimits.searchCopiedBytesMax) return;
    const largest = this.all.reduce((a, b) => (b.index.copiedBytes > a.index.copiedBytes ? b : a));
    largest.queue.endRunning('TRYAGAIN too many large searches run at this node');
  }

  /** An index is derived from the keys, so a bug in it need not end the node. */
  private rebuild(broken: NamedIndex, error: unknown): void {
    this.parts.faults.reportPeriodic('a search index', error);
    broken.queue.endAll(`ERR ${internalError}`);
    this.all = this.all.map((each) => (each === broken ? this.create(each.name, each.text) : each));
  }
}
