/**
 * Statistics of clients that maintain a near cache by reading a feed (XREAD): what each one
 * follows, how far it is behind, and what it reports about itself (TGCACHE NEAR). There is one
 * small record for each client, which is deleted with its connection.
 */

import type { Clock } from '../../ports.js';
import type { Client } from '../../server/clients/client.js';
import type { Invalidation } from '../../server/pushes/tracking.js';
import type { FeedRead, FeedWanted } from './feed-read.js';
import { changeLimits } from './limits.js';

/** Time after its last request until a client no longer counts as a reader. */
const nearSilenceMsMax = 60_000;
/** Minimum time over which the read rate of a client is measured. */
const nearRateMsMin = 1000;

/**
 * What a client reports about its near cache. Fields that it omits are null. The counters are
 * cumulative since the client started, so a lost report does no harm.
 */
export interface NearCacheStatsReport {
  readonly kind: 'cache' | 'replica' | null;
  /** Latin1 text. */
  readonly prefix: string | null;
  /** The client's software version. */
  readonly version: string | null;
  readonly keys: number | null;
  readonly bytes: number | null;
  readonly reads: number | null;
  /** Number of reads that were answered without the cluster. */
  readonly hits: number | null;
  /** Time in milliseconds until the client learns of a change. */
  readonly lag: number | null;
}

export interface ReadRates {
  readonly perSecond: number;
  readonly hitsPerSecond: number;
}

interface Counted {
  readonly atMs: number;
  readonly reads: number;
  readonly hits: number;
}

const lastInvalidationsMax = 5;

export class FeedReader {
  /** Latin1 text. */
  readonly prefixes = new Set<string>();
  /** Number of changes that the client received. */
  sent = 0;
  /** The newest of them, oldest first. */
  lastSent: readonly Invalidation[] = [];
  private report: NearCacheStatsReport | null = null;
  private reportedAtMs = 0;
  /** The report to compare the next one with, and the rates calculated so far. */
  private counted: Counted | null = null;
  private measured: ReadRates | null = null;
  /** The monotonic time at which the client's latest XREAD arrived. */
  private askedAtMs: number;
  /** True until that XREAD is answered. */
  private isAsking = false;
  /** Whether the last answer contained everything that was available. */
  private hadAll = false;
  /** The last time at which the client was up to date, or null until it has all existing keys. */
  private knowsAtMs: number | null = null;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {
    this.askedAtMs = clock.monotonicMs();
  }

  /** Called when an XREAD arrives. `isRestarted` means that it starts with the existing keys. */
  asks({ prefix }: FeedWanted, isRestarted: boolean): void {
    const { nearPrefixesMax, nearTextBytesMax } = changeLimits;
    if (this.prefixes.size < nearPrefixesMax && prefix.length <= nearTextBytesMax) {
      this.prefixes.add(Buffer.from(prefix).toString('latin1'));
    }
    this.askedAtMs = this.clock.monotonicMs();
    this.isAsking = true;
    if (isRestarted) this.knowsAtMs = null;
  }

  /** Called when the XREAD is answered; null if it was refused. */
  answered(read: FeedRead | null): void {
    this.isAsking = false;
    this.hadAll = read?.hasAll ?? false;
    if (this.hadAll) this.knowsAtMs = this.askedAtMs;
    if (read === null || read.changes === 0) return;
    this.sent += read.changes;
    this.lastSent = [...this.lastSent, ...read.newestInvalidations()].slice(-lastInvalidationsMax);
  }

  reported(report: NearCacheStatsReport): void {
    const atMs = this.clock.monotonicMs();
    this.report = report;
    this.reportedAtMs = atMs;
    this.measure(report, atMs);
  }

  private measure({ reads, hits }: NearCacheStatsReport, atMs: number): void {
    const { counted } = this;
    const now = reads === null ? null : { atMs, reads, hits: Math.min(hits ?? 0, reads) };
    // Lower counts mean that the client has restarted.
    if (now === null || counted === null || now.reads < counted.reads) {
      this.counted = now;
      this.measured = null;
      return;
    }
    const ms = atMs - counted.atMs;
    if (ms < nearRateMsMin) return;
    this.measured = {
      perSecond: ((now.reads - counted.reads) / ms) * 1000,
      hitsPerSecond: (Math.max(0, now.hits - counted.hits) / ms) * 1000,
    };
    this.counted = now;
  }

  /** Whether the client is active. Clients that read a feed only once are not shown for long. */
  get isAtWork(): boolean {
    const sinceMs = this.clock.monotonicMs() - Math.max(this.askedAtMs, this.reportedAtMs);
    return this.isAsking || sinceMs < nearSilenceMsMax;
  }

  /** The latest report; null if there is no recent one. */
  get says(): NearCacheStatsReport | null {
    const sinceMs = this.clock.monotonicMs() - this.reportedAtMs;
    return sinceMs < nearSilenceMsMax ? this.report : null;
  }

  /** Null until there are two reports to compare. */
  get rates(): ReadRates | null {
    return this.says === null ? null : this.measured;
  }

  /** Whether the client reads a feed and still receives the existing keys. */
  get fills(): boolean {
    return this.prefixes.size > 0 && this.knowsAtMs === null;
  }

  /**
   * How many milliseconds ago the client was last up to date. It is 0 while the client waits for
   * the next change, and null until it has all existing keys.
   */
  get behindMs(): number | null {
    if (this.knowsAtMs === null) return null;
    return this.isAsking && this.hadAll ? 0 : this.clock.monotonicMs() - this.knowsAtMs;
  }
}

export class FeedReaders {
  private readonly byClient = new Map<Client, FeedReader>();

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  find(client: Client): FeedReader | null {
    return this.byClient.get(client) ?? null;
  }

  /** Returns the record of the client, and creates it if necessary. */
  of(client: Client): FeedReader {
    const existing = this.byClient.get(client);
    if (existing !== undefined) return existing;
    const reader = new FeedReader(this.clock);
    // The record of a closed client would never be deleted.
    if (!client.closed) this.byClient.set(client, reader);
    return reader;
  }

  has(client: Client): boolean {
    return this.find(client)?.isAtWork ?? false;
  }

  forget(client: Client): void {
    this.byClient.delete(client);
  }

  *all(): Iterable<readonly [Client, FeedReader]> {
    for (const each of this.byClient) if (each[1].isAtWork) yield each;
  }

  /** True if there is a record for at least one client. */
  get any(): boolean {
    return this.byClient.size > 0;
  }
}
