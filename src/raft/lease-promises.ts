/**
 * Tracks the leases that limit what one leader may commit: those that it has granted, and those
 * that earlier leaders may have granted. A lease comes with the leader's promise not to commit
 * anything that its holder lacks.
 *
 * Times are in ms rather than ticks. After a delay, the driver runs the missed ticks in a burst, so
 * a promise made just before that burst would end early if it were counted in ticks.
 */
import type { Progress } from './progress.js';
import type { CoreState } from './state.js';
import type { LogIndex, NodeId } from './types.js';

/** A node only gets a lease if it has every entry that is older than this fraction of `leaseMs`. */
const lagShare = 1 / 3;
/**
 * If a node is lagging when its lease expires, it gets no new one for this many times `leaseMs`.
 */
const penaltyLeases = 10;

interface GrantedLease {
  readonly progress: Progress;
  readonly untilMs: number;
}

export class LeasePromises {
  /** The leases that this leader has granted, by the random ID of the process that holds each. */
  private readonly granted = new Map<number, GrantedLease>();
  private readonly refusedUntilMs = new Map<NodeId, number>();
  /** Leases of earlier leaders end by this time. */
  private readonly inheritedUntilMs: number;
  /**
   * The nodes that may still be using an earlier leader's lease, because they haven't responded in
   * this term. Null stands for any node that an uncommitted configuration has removed. This leader
   * doesn't contact such a node, so it has to wait until `inheritedUntilMs`.
   */
  private readonly unheard: Set<NodeId | null>;
  /**
   * Recent samples of the log's last index, oldest first, which show how far a follower lags in
   * time.
   */
  private readonly ends: { readonly atMs: number; readonly index: LogIndex }[] = [];
  /** The holder for which a commit waits, and since when. */
  private awaited: { readonly id: NodeId; readonly sinceMs: number } | null = null;

  constructor(
    private readonly state: CoreState,
    others: readonly (NodeId | null)[],
  ) {
    const { boundMs } = state.leases;
    this.inheritedUntilMs = state.config.nowMs() + boundMs;
    this.unheard = new Set(boundMs > 0 ? others : []);
  }

  /** The nodes that may hold a lease of this leader. */
  get holders(): NodeId[] {
    return [...new Set([...this.granted.values()].map(({ progress }) => progress.id))];
  }

  /**
   * True while a commit may be waiting for a lease to expire, so that ticks must not be skipped.
   */
  get delaysCommit(): boolean {
    return this.awaited !== null || this.unheard.size > 0;
  }

  /**
   * Records that a member knows this term, so it no longer uses an older lease. Returns true if a
   * commit may have waited for that.
   */
  heard(id: NodeId): boolean {
    return this.unheard.size > 0 && this.unheard.delete(id);
  }

  /** Returns true if leases have ended for which a commit may have waited. */
  tick(): boolean {
    const { ends, granted, unheard } = this;
    const { config, log } = this.state;
    const atMs = config.nowMs();
    if (ends.at(-1)?.index !== log.lastIndex) ends.push({ atMs, index: log.lastIndex });
    while (ends.length > 1 && ends[1]!.atMs <= atMs - lagShare * config.leaseMs) ends.shift();
    const before = granted.size + unheard.size;
    if (atMs >= this.inheritedUntilMs) unheard.clear();
    for (const [holder, { progress, untilMs }] of granted) {
      if (atMs < untilMs) continue;
      granted.delete(holder);
      if (!this.lags(progress, atMs)) continue;
      this.refusedUntilMs.set(progress.id, atMs + penaltyLeases * config.leaseMs);
    }
    return granted.size + unheard.size < before;
  }

  private lags({ state, matchIndex }: Progress, nowMs: number): boolean {
    const [oldest] = this.ends;
    const isOld =
      oldest !== undefined && oldest.atMs <= nowMs - lagShare * this.state.config.leaseMs;
    return state !== 'replicate' || (isOld && matchIndex < oldest.index);
  }

  /** Begins a promise. Returns false if the node must not get a lease now. */
  give(progress: Progress, holder: number): boolean {
    const { config, leases } = this.state;
    const nowMs = config.nowMs();
    const refusedUntilMs = this.refusedUntilMs.get(progress.id) ?? Number.NEGATIVE_INFINITY;
    if (this.lags(progress, nowMs) || nowMs < refusedUntilMs) return false;
    this.granted.set(holder, { progress, untilMs: nowMs + config.leaseMs });
    leases.bind(config.leaseMs);
    return true;
  }

  takeBack(holder: number): void {
    this.granted.delete(holder);
  }

  /** Makes the next flush send lease holders their missing entries, even if they are learners. */
  markDue(): void {
    if (this.granted.size === 0) return;
    for (const { progress } of this.granted.values()) {
      if (progress.nextIndex <= this.state.log.lastIndex) progress.isDue = true;
    }
  }

  /**
   * Returns the highest index that the leases allow to be committed, given that a majority has
   * stored the log up to `stored`.
   */
  commitMax(stored: LogIndex): LogIndex {
    if (this.waitsForEarlier()) return 0;
    if (this.granted.size === 0 && this.awaited === null) return stored;
    let index = stored;
    let slowest: NodeId | null = null;
    for (const { progress } of this.granted.values()) {
      if (progress.matchIndex >= index) continue;
      index = progress.matchIndex;
      slowest = progress.id;
    }
    this.waitFor(stored > this.state.log.committed ? slowest : null);
    return index;
  }

  private waitsForEarlier(): boolean {
    return this.unheard.size > 0;
  }

  private waitFor(id: NodeId | null): void {
    const { awaited } = this;
    if (awaited === null && id === null) return;
    const { config, leases } = this.state;
    const nowMs = config.nowMs();
    if (awaited !== null) {
      const before = leases.waitedMs.get(awaited.id) ?? 0;
      leases.waitedMs.set(awaited.id, before + nowMs - awaited.sinceMs);
    }
    this.awaited = id === null ? null : { id, sinceMs: nowMs };
  }
}
