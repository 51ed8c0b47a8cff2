/**
 * Predicts which keys TLRU would evict next. It walks both queues from their tails by the same
 * rules as TlruPolicy.victim, but tracks the resulting changes in its own fields, so that the state
 * isn't modified.
 */
import { Int, Num } from '../memory/header.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import {
  type EvictionCause,
  nearerLimit,
  type Previewed,
  type Shortage,
  shortageOf,
} from './eviction.js';
import {
  firstUses,
  isProbationNext,
  isProven,
  lastStep,
  roundCost,
  type Search,
  searchPhase,
  spentAfter,
  stepsAllowed,
  stepsInMainAfter,
  usesInMain,
} from './tlru-rules.js';

/** A key in a queue, with the use count that it would have by then. */
interface Waiting {
  readonly record: number;
  readonly uses: number;
}

export class TlruPreview {
  private usedBytes: number;
  private size: number;
  private probationBytes: number;
  private probationCount: number;
  private readonly probation: Iterator<number, undefined>;
  private readonly main: Iterator<number, undefined>;
  /** The next record of each queue, or undefined if all have been considered. */
  private mainRecord: number | undefined;
  private probationRecord: number | undefined;
  /** How much of the reserve for sparing keys (rule 4) would be used up. */
  private spentSteps: number;
  /**
   * Keys that would have moved to the head of the main queue. They are considered after all others.
   */
  private readonly moved: Waiting[] = [];
  private movedAt = 0;

  constructor(
    private readonly state: KeyspaceState,
    private readonly isPersistent: (record: number) => boolean,
  ) {
    const { nums, ints } = state.header;
    this.usedBytes = nums[Num.usedBytes]!;
    this.size = ints[Int.size]!;
    this.probationBytes = nums[Num.probationBytes]!;
    this.probationCount = ints[Int.probationCount]!;
    this.probation = state.probation.oldestFirst();
    this.main = state.main.oldestFirst();
    this.mainRecord = this.main.next().value;
    this.probationRecord = this.probation.next().value;
    this.spentSteps = nums[Num.spentEvictionSteps]!;
  }

  *keys(): Generator<Previewed> {
    for (;;) {
      const shortage = shortageOf(this.state.header, this.usedBytes, this.size);
      const charge = yield* this.untilOneLeaves(
        shortage ?? nearerLimit(this.state.header, this.usedBytes, this.size),
      );
      if (charge === null) return;
      // Above a limit, keys are evicted until it is met. After that, each evicted key is replaced
      // by a new one.
      if (shortage === null) this.simulateInsert(charge);
    }
  }

  /**
   * Lists keys until one would be evicted and returns its charge, or null if that cannot be
   * predicted.
   */
  private *untilOneLeaves(shortage: Shortage): Generator<Previewed, number | null> {
    const { state } = this;
    const allowed = stepsAllowed(state, this.spentSteps);
    const last = lastStep(state, allowed);
    for (let step = 0, stepsInMain = 0; ; step++) {
      const search = searchPhase(stepsInMain, step >= allowed);
      const fromProbation = this.isProbationNext(shortage, search);
      const next = fromProbation ? this.nextOnProbation() : this.nextInMain();
      if (next === null) return null;
      const { record, uses } = next;
      const charge = state.chargeOf(record);
      if (fromProbation) this.leaveProbation(charge);
      stepsInMain = stepsInMainAfter(stepsInMain, fromProbation);
      if (this.isPassedOver(record, charge)) {
        if (step >= last) return null;
        continue;
      }
      const mean = state.meanCharge(this.usedBytes, this.size);
      const first = firstUses(charge, mean);
      const left = fromProbation ? usesInMain(state, uses, first) : uses - roundCost(charge, mean);
      const usesForSize = fromProbation ? Math.min(uses, first) : 0;
      const stays = fromProbation ? isProven(uses) : left >= 0;
      if (!stays || step >= last) {
        const why: EvictionCause = stays ? 'rounds-given' : fromProbation ? 'unproven' : 'unpaid';
        yield { record, uses, usesForSize, leaves: true, why };
        this.spentSteps = spentAfter(this.spentSteps, step);
        this.simulateRemoval(charge);
        return charge;
      }
      this.moved.push({ record, uses: left });
      const why = fromProbation ? (usesForSize === uses ? 'small' : 'proven') : 'paid';
      yield { record, uses, usesForSize, leaves: false, why };
    }
  }

  private isProbationNext(shortage: Shortage, search: Search): boolean {
    if (this.probationCount === 0) return false;
    if (this.mainRecord === undefined && this.movedAt === this.moved.length) return true;
    const { state, probationRecord: record } = this;
    if (shortage !== 'bytes') {
      return isProbationNext(state, shortage, this.probationCount, 1, search);
    }
    const oldest = record === undefined ? 0 : state.chargeOf(record);
    return isProbationNext(state, shortage, this.probationBytes, oldest, search);
  }

  /**
   * Returns null once all real keys on probation have been considered. Any that remain are the new
   * keys that simulateInsert() has simulated.
   */
  private nextOnProbation(): Waiting | null {
    const record = this.probationRecord;
    this.probationRecord = this.probation.next().value;
    return record === undefined ? null : { record, uses: this.state.records.use(record) };
  }

  private nextInMain(): Waiting | null {
    const record = this.mainRecord;
    if (record === undefined) return this.moved[this.movedAt++] ?? null;
    this.mainRecord = this.main.next().value;
    return { record, uses: this.state.records.use(record) };
  }

  private leaveProbation(charge: number): void {
    this.probationBytes -= charge;
    this.probationCount--;
  }

  /** Accounts for a key with this charge being removed. */
  private simulateRemoval(charge: number): void {
    this.usedBytes -= charge;
    this.size--;
  }

  /** Accounts for a new key with this charge entering probation. */
  private simulateInsert(charge: number): void {
    this.usedBytes += charge;
    this.size++;
    this.probationBytes += charge;
    this.probationCount++;
  }

  /**
   * Returns true for a key that victim() does not consider, because it has expired, or because the
   * policy may not evict it. Such a key can still be in a queue from before a setting was changed.
   */
  private isPassedOver(record: number, charge: number): boolean {
    const { records, header } = this.state;
    const dueMs = records.dueMs(record);
    const isDue = dueMs !== 0 && dueMs <= header.nums[Num.nowMs]!;
    if (isDue) this.simulateRemoval(charge);
    return isDue || this.isPersistent(record);
  }
}
