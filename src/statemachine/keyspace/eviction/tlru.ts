/**
 * The TLRU policy, which implements rules 2 to 6 and 8 in README.md. New keys start in the
 * probation queue, and those that prove useful move to the main queue. Ghost entries remember
 * removed keys (orders/ghosts.ts), and two samples of the keys detect loops
 * (orders/thrash-duel.ts). `allkeys-tlru` queues all keys, and `volatile-tlru` only those with a
 * due time. The policy's calculations use integers rather than floating-point numbers.
 */
import { Int, Num } from '../memory/header.js';
import { Ghost } from '../orders/ghosts.js';
import { ABSENT, Field, Queue } from '../records/record-table.js';
import { isLimited } from '../state/capacity.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import {
  type EvictionPolicy,
  type EvictionScope,
  type MissObserver,
  POSTPONED_IN_PLACE,
  type Previewed,
  type Shortage,
} from './eviction.js';
import { TlruPreview } from './tlru-preview.js';
import {
  firstUses,
  isAdaptive,
  isProbationNext,
  isProven,
  lastStep,
  PROVEN_USE,
  roundCost,
  type Search,
  searchPhase,
  spentAfter,
  stepsAllowed,
  stepsInMainAfter,
  USE_MAX,
  usesInMain,
} from './tlru-rules.js';

export class TlruPolicy implements EvictionPolicy, MissObserver {
  readonly countsUses = true;
  readonly ranksByUses: boolean = true;
  /** True if the policy may only evict keys with a TTL. */
  protected readonly volatileOnly: boolean;

  constructor(
    protected readonly state: KeyspaceState,
    readonly scope: Exclude<EvictionScope, 'none'>,
  ) {
    this.volatileOnly = scope === 'volatile';
  }

  inserted(record: number): void {
    if (this.isPersistent(record)) this.state.setAside(record);
    else if (isAdaptive(this.state)) this.admit(record);
    else this.admitAtEarlierLevel(record);
  }

  /** Puts a key at the head of probation. It counts as proven if rule 5 or 6 says so. */
  protected admit(record: number): void {
    const { state } = this;
    const { records, duel } = state;
    const hash = records.get(record, Field.hash);
    const isInLoop = duel.countInsert(hash);
    const ghost = this.takeGhost(hash);
    // During a loop, a few new keys are favored (rule 6).
    const isChosen = ghost !== Ghost.none || (isInLoop && duel.isLucky());
    const uses = ghost === Ghost.hot ? USE_MAX : isChosen ? PROVEN_USE : this.initialUse(record);
    if (uses > records.use(record)) records.setUse(record, uses);
    state.pushProbation(record, true);
    state.share.countInsert();
  }

  /** Like GhostTable.takeAny(), but also reports an evicted key's return to ProbationShare. */
  private takeGhost(hash: number): number {
    const { ghosts, share } = this.state;
    const ghost = ghosts.takeAny(hash);
    if (ghost === Ghost.cold || ghost === Ghost.missed) share.countReturn(ghost === Ghost.missed);
    return ghost;
  }

  /** Below Level.adaptiveProbation a new key may skip probation, or be the next to be evicted. */
  private admitAtEarlierLevel(record: number): void {
    const { state } = this;
    const hash = state.records.get(record, Field.hash);
    const thrash = state.duel.countInsert(hash);
    const ghost = state.ghosts.take(hash);
    const use = this.initialUse(record);
    state.records.setUse(record, ghost === Ghost.hot ? Math.max(1, use) : use);
    if (ghost !== Ghost.none) state.main.pushHead(record);
    else if (!thrash) state.pushProbation(record, true);
    else if (state.duel.isLucky()) state.main.pushHead(record);
    else state.pushProbation(record, false);
  }

  touched(record: number): void {
    const { records } = this.state;
    const use = records.use(record);
    if (use < USE_MAX) records.setUse(record, use + 1);
  }

  dueChanged(record: number): void {
    if (this.volatileOnly) this.requeue(record);
  }

  markChanged(_record: number): void {}

  /** Sets a key aside if it may no longer be evicted, or admits it if it now may be. */
  protected requeue(record: number): void {
    const { state } = this;
    if (this.isPersistent(record)) return state.setAside(record);
    if (state.records.queue(record) !== Queue.none) return;
    state.detach(record);
    if (isAdaptive(state)) this.admit(record);
    else state.pushProbation(record, true);
  }

  /** Remembers the key if it was useful (rule 5). */
  leaving(record: number): void {
    const { records, ghosts, header } = this.state;
    // Without a limit nothing is evicted, so ghosts would be a waste of memory.
    if (!isLimited(header)) return;
    if (records.queue(record) !== Queue.main && records.use(record) === 0) return;
    ghosts.add(records.get(record, Field.hash), true);
  }

  adopt(record: number): void {
    const { state } = this;
    const queue = state.records.queue(record);
    if (this.isPersistent(record)) state.setAside(record);
    else if (queue === Queue.none || queue === Queue.heap) {
      state.detach(record);
      // The key may be new, and its reads were not recorded, so it must not be the next to go.
      if (isAdaptive(state)) state.main.pushHead(record);
      else state.main.pushTail(record);
    }
  }

  victim(protectedRecord: number, shortage: Shortage): number {
    const { state } = this;
    const { nums } = state.header;
    // The limit prevents one write from going through a whole queue of hot keys.
    const allowed = stepsAllowed(state, nums[Num.spentEvictionSteps]!);
    const last = lastStep(state, allowed);
    let record: number;
    let step = 0;
    for (let stepsInMain = 0; ; step++) {
      const search = searchPhase(stepsInMain, step >= allowed);
      const probation = state.probation.oldest(protectedRecord);
      const main = state.main.oldest(protectedRecord);
      const fromProbation =
        probation !== ABSENT &&
        (main === ABSENT || this.isProbationNext(probation, shortage, search));
      record = fromProbation ? probation : main;
      if (record === ABSENT || step >= last) break;
      stepsInMain = stepsInMainAfter(stepsInMain, fromProbation);
      if (this.isPersistent(record)) state.setAside(record);
      else if (!(fromProbation ? this.promote(record) : this.spare(record))) break;
    }
    nums[Num.spentEvictionSteps] = spentAfter(nums[Num.spentEvictionSteps]!, step);
    return record === ABSENT || this.isPersistent(record) ? ABSENT : record;
  }

  postpone(record: number, inRow: number): void {
    const { state } = this;
    const queue = state.records.queue(record) === Queue.main ? state.main : state.probation;
    if (inRow <= POSTPONED_IN_PLACE) return queue.moveToHead(record);
    // This queue may have no other keys, so those of the other queue must be considered too.
    state.detach(record);
    state.main.pushHead(record);
    const other = queue === state.main ? state.probation.oldest(ABSENT) : ABSENT;
    if (other === ABSENT) return;
    state.detach(other);
    state.main.pushTail(other);
  }

  preview(): Iterable<Previewed> {
    return new TlruPreview(this.state, (record) => this.isPersistent(record)).keys();
  }

  evicting(record: number): void {
    const { records, ghosts } = this.state;
    ghosts.countEviction();
    if (records.queue(record) === Queue.probation)
      ghosts.add(records.get(record, Field.hash), false);
  }

  canEvict(): boolean {
    const { ints } = this.state.header;
    return ints[this.volatileOnly ? Int.keysWithTtl : Int.size]! > 0;
  }

  mayEvict(record: number): boolean {
    return !this.isPersistent(record);
  }

  admitsWrites(): boolean {
    return true;
  }

  wantsTouch(record: number): boolean {
    return this.state.records.use(record) < USE_MAX && !this.isPersistent(record);
  }

  get misses(): MissObserver | null {
    return isAdaptive(this.state) ? this : null;
  }

  wantsMiss(hash: number): boolean {
    return this.state.ghosts.hasCold(hash);
  }

  missed(hash: number): void {
    if (this.state.ghosts.markMissed(hash)) this.state.share.countMiss();
  }

  fillRefused(hash: number): void {
    // Make the ghost hot: the next fill still finds it, but further misses don't count as losses.
    if (this.takeGhost(hash) !== Ghost.none) this.state.ghosts.add(hash, true);
  }

  /** Returns true if this policy may not evict the key. */
  protected isPersistent(record: number): boolean {
    return this.volatileOnly && !this.state.records.hasDue(record);
  }

  private initialUse(record: number): number {
    return firstUses(this.state.chargeOf(record), this.state.meanCharge());
  }

  private isProbationNext(oldest: number, shortage: Shortage, search: Search): boolean {
    const { state } = this;
    const isBytes = shortage === 'bytes';
    const held = isBytes ? state.header.nums[Num.probationBytes]! : state.probation.count;
    const oldestSize = isBytes ? state.chargeOf(oldest) : 1;
    return isProbationNext(state, shortage, held, oldestSize, search);
  }

  /** Moves the key to the main queue and returns true, or returns false if it must be evicted. */
  private promote(record: number): boolean {
    const { state } = this;
    if (!isProven(state.records.use(record))) return false;
    state.detach(record);
    state.records.setUse(
      record,
      usesInMain(state, state.records.use(record), this.initialUse(record)),
    );
    state.main.pushHead(record);
    return true;
  }

  /**
   * Charges the key some uses for another round in the main queue. Returns false if it has too few,
   * and must be evicted.
   */
  private spare(record: number): boolean {
    const { state } = this;
    const use = state.records.use(record);
    const cost = roundCost(state.chargeOf(record), state.meanCharge());
    if (use < cost) return false;
    state.records.setUse(record, use - cost);
    state.main.moveToHead(record);
    return true;
  }
}
