/**
 * Decides what counts as a use of a key, and reports each use to the eviction policy. A write
 * counts once per key, however often it changes that key. Reads can't change the state, so their
 * uses arrive later, as a logged batch of touches.
 */
import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { EvictionPolicy, MissObserver } from './eviction/eviction.js';
import { USE_MAX } from './eviction/tlru-rules.js';
import type { KeyVersions } from './key-versions.js';
import type { LimitChecks } from './limit-checks.js';
import { Int } from './memory/header.js';
import { Queue } from './records/record-table.js';
import type { KeyspaceState } from './state/keyspace-state.js';

export class UseCounter {
  /** The value of `changes` when the running write command began, or null. It isn't replicated. */
  private commandAfter: number | null;

  /** `previous` is the counter that this one replaces, which may be in the middle of a command. */
  constructor(
    private readonly state: KeyspaceState,
    private readonly eviction: EvictionPolicy,
    private readonly versions: KeyVersions,
    private readonly limits: LimitChecks,
    private readonly keys: { isLive(record: number): boolean },
    previous: UseCounter | undefined,
  ) {
    this.commandAfter = previous?.commandAfter ?? null;
  }

  /** Until endCommand(), only the first change of a key counts as a touch. Returns `changes`. */
  beginCommand(): number {
    this.commandAfter = this.state.header.ints[Int.changes]!;
    return this.state.changes;
  }

  endCommand(): void {
    this.commandAfter = null;
  }

  /** Records a use of the key. */
  touch(record: number): void {
    this.eviction.touched(record);
  }

  /**
   * Call before a key gets a new version. Only its first change in a command counts as a use.
   * `isReplaced` means that the whole value is overwritten, which counts even for a key that is
   * still being created.
   */
  touchForChange(record: number, isReplaced = false): void {
    const after = this.commandAfter;
    if (after !== null && !this.versions.isUnchanged(record, after)) return;
    if (isReplaced || !this.isBeingCreated(record, true)) this.eviction.touched(record);
  }

  /** Records the use of a key by a write that has left it unchanged. */
  touchUnchanged(record: number): void {
    if (!this.isBeingCreated(record, false)) this.eviction.touched(record);
  }

  private isBeingCreated(record: number, isChange: boolean): boolean {
    if (this.state.level < Level.creationIsOneUse) return false;
    return this.state.creation.includes(record, isChange) && this.eviction.ranksByUses;
  }

  /**
   * Returns true if a use of this key is worth logging. The node uses this when it collects
   * touches; apply does not.
   */
  wantsTouch(record: number): boolean {
    return this.limits.isNear() && this.eviction.wantsTouch(record);
  }

  /**
   * Applies a logged batch of touches: sorted record numbers, collected when `changes` was
   * `validAt`. It skips records that have been reused for another key since then. It also skips
   * modified keys, because the modification has already counted as a touch.
   */
  applyTouches(records: ArrayLike<number>, validAt: number): void {
    for (let at = 0; at < records.length; at++) {
      const record = records[at]!;
      if (this.keys.isLive(record) && this.versions.isUnchanged(record, validAt))
        this.eviction.touched(record);
    }
  }

  /** Null if the current eviction policy has no use for misses. */
  get misses(): MissObserver | null {
    return this.state.header.ints[Int.ghostSets] === 0 ? null : this.eviction.misses;
  }

  /** Returns the hash by which `misses` knows the key in argument `index`. */
  hashOf(args: Args, index: number, database: number): number {
    const internal = this.state.databases.internal(database);
    return this.state.hashIn(args.bytes, args.start(index), args.end(index), internal);
  }

  /** Uses of the key, 0 to 3, or null if the policy does not count them. */
  countOf(record: number): number | null {
    return this.eviction.countsUses ? this.state.records.use(record) : null;
  }

  isProven(record: number): boolean {
    return this.state.records.queue(record) === Queue.main;
  }

  /** Gives a key that comes from another shard the uses and the queue that it had there. */
  setUses(record: number, uses: number, isProven: boolean): void {
    const { state } = this;
    if (this.countOf(record) === null) return;
    state.records.setUse(record, uses);
    if (!this.eviction.mayEvict(record)) return;
    state.detach(record);
    if (isProven) state.main.pushHead(record);
    else state.pushProbation(record, true);
  }

  /** Returns the use count that a renamed key keeps. The rename itself counts as a use. */
  usesToCarry(record: number): number {
    if (this.state.level < Level.usesOfAllWrites || this.countOf(record) === null) return 0;
    const uses = this.state.records.use(record) + (this.isBeingCreated(record, true) ? 0 : 1);
    return this.isProven(record) ? USE_MAX : Math.min(USE_MAX, uses);
  }

  /** Gives a renamed key at least the use count that it had under its old name. */
  addCarriedUses(record: number, uses: number): void {
    const { records } = this.state;
    if (uses > records.use(record)) records.setUse(record, uses);
  }
}
