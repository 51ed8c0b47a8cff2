/**
 * What every node knows of read leases, whatever its role is. A lease is a read index that stays
 * valid for some time, because no leader commits anything in that time that its holder lacks.
 * README.md has the rules. Nothing of this is on disk.
 */
import type { RaftConfig } from './config.js';
import type { LeaseGrant } from './messages.js';
import type { LogIndex, NodeId, Term } from './types.js';

export interface Lease {
  readonly term: Term;
  /** Later entries are committed only after the holder has them. */
  readonly index: LogIndex;
  /** The time of the request, from which the lease counts. */
  readonly askedMs: number;
  /** Copied from the LeaseGrant. */
  readonly logMs: number;
}

export class Leases {
  /** The newest lease of this node. It may have ended. */
  own: Lease | null = null;
  /** True once this process has given back its leases for good. */
  isGivenUp = false;
  /** For how long commits of this node as leader have waited for each holder, in ms. */
  readonly waitedMs = new Map<NodeId, number>();
  /** Leases that this node may have helped to confirm end by this time. */
  private boundUntilMs = Number.NEGATIVE_INFINITY;
  private holderNumber = 0;

  /** `isNew` is true if no earlier process of this node has stored a term. */
  constructor(
    private readonly config: RaftConfig,
    isNew: boolean,
  ) {
    // The previous process may have confirmed a lease right before this start.
    if (!isNew) this.bind(config.leaseMs);
  }

  /**
   * A random ID for this process. If its `lease-return` arrives late, the ID keeps the leader from
   * ending a lease that this node has requested after a restart.
   */
  get holder(): number {
    const { random } = this.config;
    this.holderNumber ||= 1 + random(2 ** 26) * 2 ** 26 + random(2 ** 26);
    return this.holderNumber;
  }

  get hasAsked(): boolean {
    return this.holderNumber !== 0;
  }

  /** The time that is left until `boundUntilMs`, or 0. */
  get boundMs(): number {
    if (this.boundUntilMs === Number.NEGATIVE_INFINITY) return 0;
    const leftMs = Math.ceil(this.boundUntilMs - this.config.nowMs());
    if (leftMs <= 0) this.boundUntilMs = Number.NEGATIVE_INFINITY;
    return Math.max(0, leftMs);
  }

  /** Extends `boundUntilMs` to at least `ms` from now. */
  bind(ms: number): void {
    if (ms > 0) this.boundUntilMs = Math.max(this.boundUntilMs, this.config.nowMs() + ms);
  }

  /** Takes an answer to a request of this process. It may come late, twice or out of order. */
  granted({
    term,
    holder,
    index,
    askedMs,
    logMs,
  }: Omit<LeaseGrant, 'kind' | 'group' | 'from' | 'to'>): void {
    if (this.isGivenUp || holder !== this.holderNumber) return;
    if (this.own === null || askedMs > this.own.askedMs || term > this.own.term) {
      this.own = { term, index, askedMs, logMs };
    }
  }
}
