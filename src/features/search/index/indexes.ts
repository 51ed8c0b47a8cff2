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
    client: Task['client'],
    steps: Steps<Result>,
    withinMs: number = searchLimits.searchTimeoutMs,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (!this.all.includes(named)) throw new SearchError(noSuchIndex(named.name));
      const untilMs = this.parts.clock.monotonicMs() + withinMs;
      named.queue.add({ steps, untilMs, client, resolve, reject });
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
    if (this.all.length > 0) this.schedule();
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
      this.schedule();
    }
  }

  /** The walk begins after the entry, so it also finds what an undone flush has brought back. */
  flushed(): void {
    for (const { index } of this.all) index.beginWalk();
    this.schedule();
  }

  settled(): void {}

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

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.parts.clock.nextIteration(this.work);
  }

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
    this.workedMs += clock.monotonicMs() - beganMs;
    if (this.all.some(({ queue }) => queue.hasWork)) this.schedule();
    this.reserveMemory();
  };

  /** An index is derived from the keys, so a bug in it need not end the node. */
  private rebuild(broken: NamedIndex, error: unknown): void {
    this.parts.faults.reportPeriodic('a search index', error);
    broken.queue.endAll(`ERR ${internalError}`);
    this.all = this.all.map((each) => (each === broken ? this.create(each.name, each.text) : each));
  }
}
