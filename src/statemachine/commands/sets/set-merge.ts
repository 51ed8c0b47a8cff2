/**
 * Computes unions, intersections and differences of sets and sorted sets with a k-way merge. The
 * small sets are first combined in one hash table. That table and the large sets are then read side
 * by side in hash order, so the work is O(N log K) for N members and K large sets. The merge yields
 * regularly, so that other clients can be served.
 */
import { Allowance, AllowanceError, comparedBytesPerStep } from '../../bytes/budget.js';
import { CapacityError } from '../../bytes/capacity-error.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import {
  type Cursor,
  CursorHeap,
  compareMembers,
  END,
  MemberKey,
  TreeCursor,
  weighted,
} from './member-cursors.js';
import { MemberTable, tableMemberBytes } from './member-table.js';
import { stepsPerResult } from './merge-costs.js';
import { forEachMember, type Operand, type Operands, type Operation } from './operands.js';
import { TimedCursor } from './timed-cursor.js';

const probesPerStep = 4;

/** Combines two scores of a member. Infinity and its opposite add up to 0, as in Redis. */
export type Aggregate = (one: number, other: number) => number;

/** Returns false if no further members are needed. */
export type VisitMerged = (member: MemberKey, score: number) => boolean;

export interface SetMergeOptions {
  /** True if other commands may write between steps, so the sets must be read from frozen views. */
  readonly isHeld: boolean;
  readonly aggregate?: Aggregate;
  /** True if each member counts as if it had the score 1. */
  readonly isCounted?: boolean;
  /** The extra cost per result member, if the caller sorts the result. */
  readonly sorting?: { readonly steps: number; readonly bytes: number };
}

/** The work between two yields. */
const yieldSteps = 16_384;
/** The work for reading a member, for adding it to the table, and for opening a large set. */
const readSteps = 2;
const tableSteps = 6;
const cursorSteps = 40;
const cursorBytes = 1200;
/**
 * A set that is stored in hash order could be read through a cursor. Up to this charge, it goes
 * into the table anyway, because the cursor would take more memory than the set.
 */
const tableChargeMax = 1024;

const isSmall = ({ isSorted, charge }: Operand) => !isSorted || charge <= tableChargeMax;

export class SetMerge {
  /** The budget of the merge together with its result. */
  readonly allowance: Allowance;
  /**
   * The allowance to which the merge charges its own work as it goes. It is null at older cluster
   * levels, which charge an estimate before the merge begins.
   */
  private readonly own: Allowance | null;
  private readonly aggregate: Aggregate;
  private readonly cursors: Cursor[] = [];
  private readonly key = new MemberKey();
  /** Steps that haven't been charged to the allowance yet. */
  private steps = 0;
  /** A limit error from opening the sets, which visit() rethrows, or null. */
  private failure: CapacityError | null = null;

  constructor(
    private readonly keyspace: StreamedView,
    private readonly operation: Operation,
    operands: Operands,
    private readonly options: SetMergeOptions,
  ) {
    const { budget } = keyspace;
    const { steps, bytes } = options.sorting ?? { steps: 0, bytes: 0 };
    this.allowance = new Allowance(
      budget,
      stepsPerResult(budget, operation, operands) + steps,
      bytes,
    );
    this.own = budget.countsRealCost ? this.allowance : null;
    this.aggregate = options.aggregate ?? Math.max;
    try {
      this.open(operands);
    } catch (error) {
      if (!(error instanceof CapacityError)) throw error;
      this.failure = error;
    }
  }

  /** Creates the cursors for the input sets. A null operand is a key that doesn't exist. */
  private open(operands: Operands): void {
    const { operation } = this;
    const sets = operands.filter((set) => set !== null);
    if (operation === 'diff') {
      if (operands[0]) this.openDifference(sets[0]!, sets.slice(1));
    } else if (operation === 'union' || sets.length === operands.length) {
      // Like Redis, add the scores from the smallest set up, because the order affects rounding.
      sets.sort((one, other) => one.count - other.count);
      let smallCount = sets.length;
      while (smallCount > 0 && !isSmall(sets[smallCount - 1]!)) smallCount--;
      this.addTable(operation, sets.slice(0, smallCount));
      this.addTrees(sets.slice(smallCount));
    }
  }

  private openDifference(first: Operand, others: readonly Operand[]): void {
    const small = others.filter(isSmall);
    if (isSmall(first)) this.addTable('diff', [first, ...small]);
    else {
      this.addTrees([first]);
      this.addTable('union', small);
    }
    this.addTrees(others.filter((set) => !isSmall(set)));
  }

  private addTrees(sets: readonly Operand[]): void {
    const { isCounted = false, isHeld } = this.options;
    this.own?.hold(sets.length * cursorBytes);
    this.own?.work(sets.length * cursorSteps);
    for (const set of sets) {
      const cursor = set.hasDeadlines
        ? new TimedCursor(this.keyspace, set, isHeld, () => this.countRead())
        : new TreeCursor(this.keyspace, set, isCounted, isHeld);
      cursor.rank = this.cursors.push(cursor);
    }
  }

  private addTable(operation: Operation, sets: readonly Operand[]): void {
    if (sets.length === 0) return;
    const { aggregate, own } = this;
    const { isCounted = false } = this.options;
    // Filling the table can't pause, so charge for it first and refuse if it is too much.
    own?.work(
      sets.reduce(
        (sum, { count, charge }) => sum + count * readSteps + charge / comparedBytesPerStep,
        0,
      ),
    );
    const table = new MemberTable();
    const { scores, hits } = table;
    let nth = 0;
    const combine = (bytes: Uint8Array, start: number, end: number, given: number) => {
      // Infinity times 0 is NaN, which `|| 0` turns into 0 below.
      const score = weighted(given, sets[nth]!.weight, isCounted);
      const index = table.find(bytes, start, end);
      if (index < 0) {
        if (operation !== 'union' && nth > 0) return;
        own?.hold(tableMemberBytes + end - start);
        this.steps += tableSteps;
        table.add(bytes, start, end, score || 0);
      } else if (operation === 'union') scores[index] = aggregate(scores[index]!, score || 0);
      else {
        scores[index] = aggregate(scores[index]!, score);
        hits[index]!++;
      }
    };
    for (; nth < sets.length; nth++) {
      forEachMember(this.keyspace, sets[nth]!, combine);
      this.steps += table.probes / probesPerStep;
      table.probes = 0;
      this.countSteps();
    }
    table.sort(operation === 'inter' ? sets.length - 1 : 0);
    table.rank = this.cursors.push(table);
  }

  private countSteps(): void {
    this.own?.work(this.steps);
    this.steps = 0;
  }

  get heldBytes(): number {
    return this.cursors.reduce((sum, cursor) => sum + cursor.heldBytes, 0);
  }

  /** Visits the result's members in hash order. @throws CapacityError */
  *visit(visit: VisitMerged): Generator<void, void> {
    if (this.failure !== null) throw this.failure;
    const { cursors, operation } = this;
    for (const cursor of cursors) cursor.read();
    const heap = new CursorHeap(
      operation === 'inter' ? [] : cursors.slice(operation === 'diff' ? 1 : 0),
    );
    for (;;) {
      const isDone = this.visitSome(heap, visit);
      this.countSteps();
      if (isDone) return;
      yield;
      for (const cursor of cursors) cursor.read();
    }
  }

  /** Runs the whole merge without pausing. Returns the budget's error text, or null. */
  visitAll(visit: VisitMerged): string | null {
    try {
      for (const steps = this.visit(visit); !steps.next().done; );
      return null;
    } catch (error) {
      if (error instanceof AllowanceError || error === this.failure)
        return (error as Error).message;
      throw error;
    }
  }

  /** Merges until it is time to yield. Returns true if the merge is finished. */
  private visitSome(heap: CursorHeap, visit: VisitMerged): boolean {
    const { cursors, operation, key } = this;
    while (this.steps < yieldSteps + cursors.length * readSteps) {
      const first = operation === 'union' ? heap.first : cursors[0];
      if (first === undefined || first.hash === END) return true;
      key.copy(first);
      let score = first.score || 0;
      first.next();
      this.countRead();
      if (operation === 'union') score = this.scoreInAny(heap, score);
      else if (operation === 'inter') score = this.scoreInAll(score);
      else if (this.isInAny(heap)) continue;
      if (!Number.isNaN(score) && !visit(key, score)) return true;
    }
    return false;
  }

  /** Counts the work of reading a member, with one extra step per 32 bytes of the current key. */
  private countRead(): void {
    this.steps += readSteps + (this.key.end >>> 5);
  }

  /** Aggregates the current member's scores from every other set that has it, and moves past it. */
  private scoreInAny(heap: CursorHeap, firstScore: number): number {
    for (let score = firstScore; ; ) {
      this.steps += heap.update();
      const { first } = heap;
      if (first === undefined || compareMembers(first, this.key) !== 0) return score;
      score = this.aggregate(score, first.score || 0);
      first.next();
      this.countRead();
    }
  }

  /** Aggregates the current member's scores, or returns NaN if any set lacks the member. */
  private scoreInAll(firstScore: number): number {
    const { cursors, key } = this;
    let score = firstScore;
    for (let nth = 1; nth < cursors.length; nth++) {
      const cursor = cursors[nth]!;
      this.countRead();
      if (cursor.hash !== END && compareMembers(cursor, key) < 0) cursor.skipTo(key);
      if (compareMembers(cursor, key) !== 0) return Number.NaN;
      score = this.aggregate(score, cursor.score);
    }
    return score;
  }

  private isInAny(heap: CursorHeap): boolean {
    for (let { first } = heap; first !== undefined; first = heap.first) {
      const order = compareMembers(first, this.key);
      if (order >= 0) return order === 0;
      first.skipTo(this.key);
      this.steps += heap.update();
      this.countRead();
    }
    return false;
  }

  close(): void {
    for (const cursor of this.cursors) cursor.close();
    this.cursors.length = 0;
  }
}
