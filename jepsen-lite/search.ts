/**
 * Decides whether a prefix of one key's history is linearizable, using Wing and Gong's backtracking
 * search with Lowe's memoization. The search builds an order by repeatedly taking an operation that
 * was called before the next return, until it has taken every operation with a known result. It
 * backtracks at dead ends, and never revisits a configuration (a set of taken operations together
 * with the key's state).
 *
 * An operation is "open" if it has been called but hasn't returned at the search's current point. A
 * "place" is an index into `steps`. These rules prune the search without changing the verdict:
 *
 * - An operation that changes nothing, such as a read, is taken as soon as it is possible.
 * - Among identical operations, only the one that returns first is tried.
 * - If a blind write and all operations that observe its value are open, they are taken together,
 *   just before another blind write (see `closedGroup`).
 * - The search never leaves a state that is still needed and can't be produced again (demand.ts).
 * - An operation with an unknown outcome is taken only if it makes a change that can be observed. A
 *   configuration is skipped if it was already reached with fewer such operations (visited.ts).
 *
 * The search only knows operations through `SearchStep`, so the simulator can supply its own model.
 */
import type { Transition } from './model.js';
import type { StateId, StateTable } from './states.js';
import { none } from './states.js';
import { Visited } from './visited.js';
import { type Interval, type Windows, windowsOf } from './windows.js';

export type Answer = 'yes' | 'no' | 'unknown';

/**
 * An operation, as the search sees it. Its inherited `step(state)` returns the next state, or
 * `none` if the operation isn't possible in that state.
 */
export interface SearchStep extends Transition {
  readonly operation: Interval;
  /**
   * A known step that must be taken first, such as the previous command in a pipeline. It must not
   * have been called later than this one.
   *
   * Two of the pruning rules above ignore `after`: trying only one of several identical operations,
   * and taking a blind write together with its observers. So if any step has `after`, turn them
   * off: give each known step a unique `kind` and `effect`, and use a lookahead that isn't
   * `isSimple`.
   */
  readonly after?: SearchStep | undefined;
  /** Identifies the function and its arguments, so that identical operations can be recognized. */
  readonly effect: string;
  /** Like `effect`, but also includes the result if it is known. */
  readonly kind: string;
}

export interface SearchInput<Step> {
  readonly init: StateId;
  /** The known steps, in order of return. */
  readonly known: readonly Step[];
  /** The steps with unknown results or without a return in the prefix, in order of call. */
  readonly unknown: readonly Step[];
}

/**
 * Tracks the remaining steps in order to detect dead ends. `possible` is false if no order can
 * exist, and `isSimple` is true if every step either overwrites the value or needs one particular
 * state. `take` and `giveBack` report that a step joins or leaves the order. A state `isLost` if it
 * is still needed but can't be produced again, and a write `isUnseen` if no remaining step can
 * observe it. `wantedTimes` counts the remaining steps that need a state.
 */
export interface Lookahead<Step> {
  readonly possible: boolean;
  readonly isSimple: boolean;
  take(step: Step): void;
  giveBack(step: Step): void;
  isLost(state: StateId): boolean;
  isUnseen(step: Step): boolean;
  wantedTimes(state: StateId): number;
}

/** Rules nothing out, so it suits any model. */
export const noLookahead: Lookahead<SearchStep> = {
  possible: true,
  isSimple: false,
  take: () => {},
  giveBack: () => {},
  isLost: () => false,
  isUnseen: () => false,
  wantedTimes: () => 0,
};

/** Limits the steps, memory and time of a check. Consecutive searches can share one budget. */
export interface Budget {
  stepsLeft: number;
  readonly bytesMax: number;
  /** Called periodically. The search gives up when it returns true. */
  readonly isOver: () => boolean;
}

/** The number of steps between checks of the time and memory limits. */
const stepsPerLook = 4096;

/** A choice point to backtrack to. */
interface Branch {
  /** The places of the steps to try from here. `next` is the index of the first untried one. */
  readonly moves: readonly number[];
  next: number;
  /** The length of the trail at this point. */
  readonly trail: number;
  readonly state: StateId;
}

/** A trail entry that records that the search moved past the next known operation's return. */
const returned = -1;

export class Search<Step extends SearchStep> {
  /** The known steps in order of return, followed by the unknown steps in order of call. */
  private readonly steps: readonly Step[];
  private readonly knownCount: number;
  private readonly windows: Windows;
  /** The place of each known step. */
  private readonly places: ReadonlyMap<SearchStep, number>;
  private readonly visited: Visited;
  /** A bit set of the taken steps: first the open known steps, and then the unknown ones. */
  private readonly bits: Int32Array;
  /** The position in `bits` of the first unknown step. */
  private readonly unknownBits: number;
  /** The undo log, which holds the places of the taken steps and `returned` markers. */
  private readonly trail: number[] = [];
  private readonly branches: Branch[] = [];
  /** The place of the known operation that returns next. */
  private at = 0;
  private state: StateId;
  /** The furthest that `at` has advanced, so a valid order exists for this many returns. */
  deepest = 0;

  constructor(
    private readonly states: StateTable,
    prefix: SearchInput<Step>,
    private readonly budget: Budget,
    private readonly demand: Lookahead<Step>,
  ) {
    const useful = prefix.unknown.filter((step) => !this.demand.isUnseen(step));
    this.steps = [...prefix.known, ...useful];
    this.knownCount = prefix.known.length;
    this.places = new Map(prefix.known.map((step, place) => [step, place]));
    this.windows = windowsOf(prefix.known, useful);
    const knownWords = Math.ceil(this.windows.bitCount / 32);
    const unknownWords = Math.ceil(useful.length / 32);
    this.unknownBits = knownWords * 32;
    this.bits = new Int32Array(knownWords + unknownWords);
    this.visited = new Visited(knownWords, unknownWords);
    this.state = prefix.init;
  }

  run(): Answer {
    if (!this.demand.possible) return 'no';
    this.settle();
    if (this.arrive()) return 'yes';
    for (let branch = this.branches.at(-1); branch; branch = this.branches.at(-1)) {
      this.goBackTo(branch);
      const move = branch.moves[branch.next++];
      if (move === undefined) this.branches.pop();
      else if (this.isExhausted()) return 'unknown';
      else if (this.take(move) && this.arrive()) return 'yes';
    }
    return 'no';
  }

  /** Returns the order that was found, after `run` has returned `yes`. */
  order(): Step[] {
    return this.trail.filter((place) => place !== returned).map((place) => this.steps[place]!);
  }

  private isExhausted(): boolean {
    const { budget } = this;
    if (--budget.stepsLeft < 0) return true;
    if (budget.stepsLeft % stepsPerLook !== 0) return false;
    return this.visited.bytes + this.states.bytes > budget.bytesMax || budget.isOver();
  }

  /**
   * Returns true if the order is complete. Otherwise adds a choice point for the current
   * configuration, unless it has been visited before.
   */
  private arrive(): boolean {
    this.deepest = Math.max(this.deepest, this.at);
    if (this.at === this.knownCount) return true;
    if (this.visited.add(this.at, this.state, this.bits)) {
      const { state } = this;
      this.branches.push({ moves: this.moves(), next: 0, trail: this.trail.length, state });
    }
    return false;
  }

  /** Returns the places of the steps that are worth trying next. */
  private moves(): number[] {
    const moves: number[] = [];
    const isUseless = this.endsUnseen();
    const kinds = new Set<string>();
    // `windows.open[i]` lists the known steps that are open when step i returns, and
    // `windows.unknown[i]` counts the unknown steps that have been called by then.
    for (const place of this.windows.open[this.at]!) {
      const step = this.steps[place]!;
      if (kinds.has(step.kind) || this.isTaken(place) || !this.isPossible(step)) continue;
      if (isUseless && step.blind) continue;
      // A closed group can wait, unless it includes the step that returns next.
      if (this.closedGroup(place)?.includes(this.at) === false) continue;
      kinds.add(step.kind).add(step.effect);
      moves.push(place);
    }
    const end = this.knownCount + this.windows.unknown[this.at]!;
    for (let place = this.knownCount; place < end; place++) {
      const step = this.steps[place]!;
      if (kinds.has(step.effect) || this.isTaken(place) || !this.isPossible(step)) continue;
      if (isUseless && step.blind) continue;
      if (this.demand.isUnseen(step) || step.step(this.state) === this.state) continue;
      kinds.add(step.effect);
      moves.push(place);
    }
    return moves;
  }

  /**
   * Returns true if the last step taken has an unknown outcome and nothing has observed it yet.
   * Overwriting its value now would be the same as never taking it.
   */
  private endsUnseen(): boolean {
    return (this.trail.at(-1) ?? returned) >= this.knownCount;
  }

  private isPossible(step: Step): boolean {
    if (step.need !== none && step.need !== this.state) return false;
    return this.isNextInOrder(step) && step.step(this.state) !== none;
  }

  private isNextInOrder({ after }: Step): boolean {
    if (after === undefined) return true;
    const place = this.places.get(after)!;
    return place < this.at || this.isTaken(place);
  }

  /** Appends a step to the order. Returns false if that is certain to lead to a dead end. */
  private take(place: number): boolean {
    const step = this.steps[place]!;
    const before = this.state;
    if (step.blind) this.takeClosedGroups(place);
    this.mark(place);
    this.state = step.step(before);
    if (this.state !== before && this.demand.isLost(before)) return false;
    this.settle();
    return true;
  }

  private takeClosedGroups(except: number): void {
    for (const place of this.windows.open[this.at]!) {
      if (place === except || this.isTaken(place)) continue;
      for (const each of this.closedGroup(place) ?? []) this.mark(each);
    }
  }

  /**
   * Returns the blind write at `place` with the chain of steps that depend on it, up to a state
   * that no other step needs. An example is write(a), read(a), cas(a, b), read(b). Such a group can
   * go just before any other blind write without affecting the rest of the order. Returns null if
   * the step isn't a blind write, some of the group isn't open, or the chain forks.
   */
  private closedGroup(place: number): number[] | null {
    const first = this.steps[place]!;
    if (!first.blind || !this.demand.isSimple) return null;
    const group = [place];
    for (let state = first.makes; ; ) {
      const following = this.windows.open[this.at]!.filter(
        (each) => this.steps[each]!.need === state && !this.isTaken(each) && !group.includes(each),
      );
      if (following.length < this.demand.wantedTimes(state)) return null;
      group.push(...following.filter((each) => this.steps[each]!.pure));
      const leaving = following.filter((each) => !this.steps[each]!.pure);
      if (leaving.length === 0) return group;
      if (leaving.length > 1) return null;
      group.push(leaving[0]!);
      state = this.steps[leaving[0]!]!.makes;
    }
  }

  /**
   * Makes all moves that need no choice: takes the possible steps that change nothing, and advances
   * past the returns of steps that are already taken.
   */
  private settle(): void {
    this.takePure();
    while (this.at < this.knownCount && this.isTaken(this.at)) {
      this.flip(this.at++);
      this.trail.push(returned);
      if (this.at < this.knownCount) this.takePure();
    }
  }

  private takePure(): void {
    for (const place of this.windows.open[this.at] ?? []) {
      const step = this.steps[place]!;
      if (step.pure && !this.isTaken(place) && this.isPossible(step)) this.mark(place);
    }
  }

  private mark(place: number): void {
    this.flip(place);
    this.demand.take(this.steps[place]!);
    this.trail.push(place);
  }

  private goBackTo(branch: Branch): void {
    while (this.trail.length > branch.trail) {
      const place = this.trail.pop()!;
      if (place === returned) this.flip(--this.at);
      else {
        this.flip(place);
        this.demand.giveBack(this.steps[place]!);
      }
    }
    this.state = branch.state;
  }

  private bitOf(place: number): number {
    if (place < this.knownCount) return this.windows.bits[place]!;
    return this.unknownBits + place - this.knownCount;
  }

  /** Only valid for steps that haven't returned yet, because a step's bit is reused afterwards. */
  private isTaken(place: number): boolean {
    const bit = this.bitOf(place);
    return ((this.bits[bit >>> 5]! >>> (bit & 31)) & 1) === 1;
  }

  private flip(place: number): void {
    const bit = this.bitOf(place);
    this.bits[bit >>> 5]! ^= 1 << (bit & 31);
  }
}
