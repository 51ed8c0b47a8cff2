/**
 * Three clusters with one prefix and one key. Each decision about a home is made by the functions
 * of the product (lines.ts). This file stands for the rest: logs, connections and keys.
 */
import type * as lines from '../../../../src/features/links/lines.js';
import type { Caller, PrefixState } from '../../../../src/features/links/lines.js';
import type { Home } from '../../../../src/statemachine/parts/links/homes.js';

export type Rules = typeof lines;
export const names = ['a', 'b', 'c'] as const;

export interface Cluster {
  readonly prefixState: PrefixState;
  readonly hasKey: boolean;
  /** The sources at which its position is after the last change of the key. */
  readonly current: readonly string[];
  /** The readers that may continue at the move to this cluster, if the key is unchanged since. */
  readonly returning: readonly string[];
  /** The number of the FORCE from which its keys descend, or 0. Only the checks use it. */
  readonly branch: number;
}

/** A batch on its way. `hasKey` is null if it does not mention the key. */
interface Batch {
  readonly to: string;
  readonly from: string;
  readonly basis: string;
  readonly home: Home;
  readonly hasKey: boolean | null;
  readonly branch: number;
  /** False if the key has changed in the source since. */
  readonly isCurrent: boolean;
}

export interface State {
  readonly clusters: Record<string, Cluster>;
  late: Batch | null;
  /** The cluster that must have the key; null before it is written, and empty if none must. */
  keeper: string | null;
  /** The line of each FORCE so far. */
  forces: readonly string[];
  lines: number;
  /** Number of commands of operators so far. */
  orders: number;
}

export function emptyState(): State {
  const clusterOf = (own: string): Cluster => ({
    prefixState: { own, home: null, links: [], readers: [], past: {} },
    hasKey: false,
    current: [],
    returning: [],
    branch: 0,
  });
  const clusters = Object.fromEntries(names.map((name) => [name, clusterOf(name)]));
  return { clusters, late: null, keeper: null, forces: [], lines: 0, orders: 0 };
}

/** How far a connection comes: to the source, back, to a batch on its way, its keys, or all. */
export const stages = ['call', 'open', 'send', 'part', 'sync'] as const;
type Stage = (typeof stages)[number];

const without = (all: readonly string[], name: string) => all.filter((each) => each !== name);

export class World {
  readonly state: State;

  constructor(
    readonly rules: Rules,
    state: State,
  ) {
    this.state = { ...state, clusters: { ...state.clusters } };
  }

  at(name: string): Cluster {
    return this.state.clusters[name]!;
  }

  /** Returns the home that a cluster knows, which may be its role from removed links. */
  homeOf(name: string): Home | null {
    const { home, past } = this.at(name).prefixState;
    return home ?? past.home ?? null;
  }

  isWritable(name: string): boolean {
    return (this.at(name).prefixState.home?.home ?? name) === name;
  }

  /** Returns whether a FORCE in another cluster has given up the keys of this one. */
  isOvertaken(name: string): boolean {
    const home = this.homeOf(name);
    if (home === null || this.rules.isPending(home)) return false;
    const later = this.state.forces.slice(this.at(name).branch);
    return later.some((line) => line === (home.line ?? ''));
  }

  callerOf(name: string, source: string): Caller {
    const { prefixState } = this.at(name);
    const home = this.rules.isPending(prefixState.home) ? null : prefixState.home;
    return { name, home, wantsKeys: this.rules.sourceLinkOf(prefixState) === source };
  }

  /** Runs a step such as `add b a`, by which b adds a link from a. Returns false if refused. */
  run(label: string): boolean {
    const [what, own, other, ...options] = label.split(' ') as [string, string, string];
    const has = (option: string) => (options as string[]).includes(option);
    if (what === 'write') return this.write(own);
    if (what === 'add') return this.add(own, other, has('replace'), has('unheard'));
    if (what === 'remove') return this.remove(own, other, has('unheard'));
    if (what === 'home') return this.give(own, other, has('write'));
    if (what === 'force') return this.force(own);
    if (what === 'arrive') return this.arrive();
    return this.connect(own, other, what as Stage);
  }

  private change(name: string, fields: Partial<Cluster>): void {
    this.state.clusters[name] = { ...this.at(name), ...fields };
  }

  private get newLine(): string {
    return `line${this.state.lines + 1}`;
  }

  store(prefixState: PrefixState): void {
    const { state, rules } = this;
    const { own, home, links, readers } = prefixState;
    const before = this.at(own);
    if (home?.line === this.newLine) state.lines++;
    const isSame = home?.epoch === before.prefixState.home?.epoch;
    this.change(own, {
      prefixState,
      current: before.current.filter((name) => links.includes(name)),
      returning: before.returning.filter((name) => isSame && readers.includes(name)),
    });
    for (const name of before.prefixState.readers)
      if (!readers.includes(name)) this.outdate(name, own);
    const { late } = state;
    if (late?.to === own && rules.basisOf(prefixState, late.from) !== late.basis) state.late = null;
  }

  /** The next batch of this link mentions the key. */
  private outdate(reader: string, source: string): void {
    const { late } = this.state;
    this.change(reader, { current: without(this.at(reader).current, source) });
    if (late?.to === reader && late.from === source)
      this.state.late = { ...late, isCurrent: false };
  }

  private setKey(own: string, hasKey: boolean): void {
    if (this.at(own).hasKey === hasKey) return;
    this.change(own, { hasKey, returning: [] });
    for (const name of names) this.outdate(name, own);
  }

  private write(own: string): boolean {
    if (this.state.keeper !== null || !this.isWritable(own)) return false;
    this.setKey(own, true);
    this.state.keeper = this.isOvertaken(own) ? '' : own;
    return true;
  }

  /** The command also looks for keys, but a write may come after that, so that is left out. */
  private add(own: string, source: string, replaces: boolean, isUnheard: boolean): boolean {
    const theirs = isUnheard ? undefined : this.homeOf(source);
    const next = this.rules.withLinkAdded(this.at(own).prefixState, source, theirs, replaces);
    if (typeof next === 'string') return false;
    this.store(next);
    if (replaces && this.rules.isPending(next.home) && this.state.keeper === own) {
      this.state.keeper = '';
    }
    return true;
  }

  private remove(own: string, other: string, isUnheard: boolean): boolean {
    const { prefixState } = this.at(own);
    const hasLink = prefixState.links.includes(other);
    if (!hasLink && !prefixState.readers.includes(other)) return false;
    const next = this.rules.withLinkRemoved(prefixState, other, other);
    if (typeof next === 'string') return false;
    this.store(next);
    if (!hasLink || isUnheard) return true;
    this.store(this.rules.withLinkRemoved(this.at(other).prefixState, null, own) as PrefixState);
    return true;
  }

  /** The home waits until the link of the other cluster has reported. */
  private give(own: string, to: string, writes: boolean): boolean {
    if (this.at(own).prefixState.home?.home !== own || !this.connect(to, own, 'sync')) return false;
    const { prefixState } = this.at(own);
    const { home, links, readers } = prefixState;
    if (home?.home !== own || links.length === 0 || !readers.includes(to)) return false;
    // Clients write until the move is logged.
    if (writes && !this.write(own)) return false;
    this.store(this.rules.withHomeMoved(prefixState, to));
    return true;
  }

  private force(own: string): boolean {
    const { state } = this;
    if (this.homeOf(own) === null) return false;
    const branch = state.forces.length + 1;
    this.store(this.rules.withHomeForced(this.at(own).prefixState, 100 * branch, this.newLine));
    this.change(own, { branch });
    state.forces = [...state.forces, this.homeOf(own)!.line ?? ''];
    if (state.keeper && this.isOvertaken(state.keeper)) state.keeper = '';
    if (state.keeper === '' && this.at(own).hasKey) state.keeper = own;
    return true;
  }

  private connect(own: string, source: string, stage: Stage): boolean {
    const { rules, state } = this;
    const before = this.at(own);
    if (!before.prefixState.links.includes(source)) return false;
    if (before.prefixState.home?.keepsKeys) {
      if (before.hasKey) return false;
      this.store(rules.foundEmpty(before.prefixState));
    }
    if (state.late?.to === own && state.late.from === source) state.late = null;
    const caller = this.callerOf(own, source);
    this.store(rules.withReader(this.at(source).prefixState, caller, this.newLine));
    const there = this.at(source);
    if (stage === 'call' || !there.prefixState.readers.includes(own)) return true;
    const home = rules.offerTo(there.prefixState, caller);
    const isServed = caller.wantsKeys && home.via.length > 0;
    if (!rules.continues(before.prefixState, source)) this.outdate(own, source);
    this.store(rules.afterAnswer(this.at(own).prefixState, source, home, isServed));
    const { prefixState, current } = this.at(own);
    if (stage === 'open' || !isServed || rules.sourceLinkOf(prefixState) !== source) return true;
    const returns = caller.home?.isLast && caller.home.epoch === home.epoch;
    const isKnown = current.includes(source) || (returns && there.returning.includes(own));
    const batch: Batch = {
      to: own,
      from: source,
      basis: rules.basisOf(prefixState, source),
      home,
      hasKey: isKnown ? null : there.hasKey,
      branch: there.branch,
      isCurrent: true,
    };
    if (stage !== 'send') this.apply(batch, stage === 'sync');
    else if (!isKnown || home.epoch !== prefixState.home?.epoch) state.late = batch;
    return true;
  }

  private arrive(): boolean {
    const { late } = this.state;
    if (late === null) return false;
    this.state.late = null;
    this.apply(late, true);
    return true;
  }

  private apply({ to, from, home, hasKey, branch, isCurrent }: Batch, isComplete: boolean): void {
    const { state } = this;
    if (hasKey !== null) this.setKey(to, hasKey);
    const { prefixState, current } = this.at(to);
    if (isCurrent) this.change(to, { current: [...without(current, from), from].sort() });
    if (!isComplete || prefixState.home === null) return;
    this.store(this.rules.afterCopy(prefixState, home));
    this.change(to, { branch });
    if (!this.isWritable(to)) return;
    this.change(to, { returning: prefixState.readers });
    // A cluster that has left the line meanwhile remains responsible for its keys.
    const giver = state.keeper ? this.homeOf(state.keeper) : null;
    const isGiven = giver?.home === to && giver.epoch === home.epoch && giver.line === home.line;
    if (isGiven) state.keeper = to;
  }
}
