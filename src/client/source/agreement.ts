/**
 * Keeps a near cache in agreement with its source. It knows whether there is a proof within
 * `maxLag`, asks for one when it is needed, and becomes the relay if there is none.
 */
import { elapsedMs } from '../clock.js';
import { TgcacheError } from '../errors.js';
import type { FeedEntry } from '../feed-entries.js';
import type { ShardId } from '../shards/shard-feeds.js';
import { clearInterval, setInterval, type Timer } from '../timers.js';
import { type Proof, Proofs } from './proofs.js';
import { type Message, newId, Records } from './records.js';
import { echoMsMax, Relay, type RelayParts } from './relay.js';
import type { InvalidationSource, Origin, Outbox } from './source.js';
import { Verifier } from './verifier.js';

/** How far a near cache lags behind its `source`. */
export interface SourceStats {
  /** True if `lagMs` is within `maxLag`. While it is false, reads are misses. */
  readonly proven: boolean;
  /**
   * The cache reflects every invalidation that was committed more than this many milliseconds ago.
   * It is `Infinity` until the cache is first proven.
   */
  readonly lagMs: number;
  /** The reason why the cache is unproven, or null if it is proven. */
  readonly cause: string | null;
  /** True if this process is currently the relay, which applies the outbox. */
  readonly relaying: boolean;
}

export interface AgreementParts extends Pick<RelayParts, 'keyspace' | 'writes' | 'nodes'> {
  readonly source: InvalidationSource;
  readonly maxLagMs: number;
  /** Called with null when there is a proof again, and with an error for each new cause. */
  readonly onChange: (error: Error | null) => void;
  readonly onError: (error: Error) => void;
}

/** The longest time between two of the relay's passes. */
const renewMsMax = 1000;
const leaseMsMin = 1000;
const tickMsMax = 250;
const graceMs = 1000;
/** After an error, other processes get this number of ticks to take over. */
const ticksAfterError = 3;
/** The most causes that are remembered, to avoid reporting the same one twice. */
const causesMax = 100;
/** The minimum time between two calls to `onError`. */
const errorEveryMs = 60_000;

export class Agreement {
  private readonly proofs: Proofs;
  private readonly records: Records;
  private readonly outbox: Outbox;
  private readonly verifier: Verifier;
  private readonly renewMs: number;
  private readonly tickMs: number;
  private readonly timer: Timer;
  private relay: Relay | null = null;
  private isAsking = false;
  /** True if a request for a pass must be sent as soon as that is possible. */
  private mustAsk = true;
  /** A caller of `caughtUp` is waiting for a proof that is at least this recent. */
  private neededAtMs = Number.NEGATIVE_INFINITY;
  private lastMessage = { kind: '', atMs: elapsedMs() };
  /** When a feed last reported that a pass had begun, which shows that there is a relay. */
  private begunAtMs = elapsedMs();
  /** After an error, this process doesn't try to become the relay until this time. */
  private restUntilMs = 0;
  /** When the cache was created, or when a feed broke while there was a proof. */
  private startedAtMs = elapsedMs();
  /** The last error of any relay since the last proof. */
  private failure: Error | null = null;
  /**
   * The causes of the current lapse that were already passed to `onChange`. While the cache is
   * proven, the set only contains null, which stands for having no cause.
   */
  private readonly reported = new Set<string | null>();
  private errorReportedAtMs = Number.NEGATIVE_INFINITY;
  private isClosed = false;

  constructor(private readonly parts: AgreementParts) {
    const { keyspace, source, maxLagMs } = parts;
    this.renewMs = Math.min(renewMsMax, maxLagMs / 5);
    this.tickMs = Math.min(tickMsMax, maxLagMs / 10);
    this.outbox = source.openOutbox(keyspace.prefix);
    this.records = new Records(keyspace, Math.max(leaseMsMin, 2 * this.renewMs));
    this.proofs = new Proofs(
      keyspace,
      (message) => this.takeMessage(message),
      (candidate) => void this.verifier.offer(candidate),
    );
    this.verifier = new Verifier(this.outbox.check, maxLagMs, () => {
      this.report();
      this.proofs.wake();
    });
    this.timer = setInterval(() => this.tick(), this.tickMs).unref();
  }

  /** The time until which the values in the near cache may be returned. */
  get provenUntilMs(): number {
    return this.proofs.provenAtMs + this.parts.maxLagMs;
  }

  get lagMs(): number {
    return elapsedMs() - this.proofs.provenAtMs;
  }

  /** True if there is no proof within `maxLag`. */
  get hasLapsed(): boolean {
    return elapsedMs() > this.provenUntilMs;
  }

  /**
   * While the proof has lapsed, every read calls a loader. A read may share another read's running
   * loader if that began after this time, so that its result is within `maxLag`. Infinity while
   * there is a proof.
   */
  get sharedSinceMs(): number {
    return this.hasLapsed ? elapsedMs() - this.parts.maxLagMs : Number.POSITIVE_INFINITY;
  }

  /** The proof for a read of the cluster that is sent now, or null if there is none. */
  get proof(): Proof | null {
    return this.hasLapsed ? null : this.proofs.newest;
  }

  /** What `proof` is about, or null if there is none. */
  get provenOrigin(): Origin | null {
    return this.proof === null ? null : this.proofs.newestOrigin;
  }

  get stats(): SourceStats {
    const { lagMs } = this;
    const proven = lagMs <= this.parts.maxLagMs;
    return { proven, lagMs, cause: proven ? null : this.cause, relaying: this.relay !== null };
  }

  /**
   * Returns `proof`. If a feed has just started, it first waits for a proof until `graceMs` is
   * over, unless less than 5 ms of that is left.
   */
  async expectedProof(): Promise<Proof | null> {
    const leftMs = this.startedAtMs + graceMs - elapsedMs();
    const isKnown = () => this.proof !== null || this.obstacle !== null || this.isClosed;
    if (leftMs >= 5) await this.proofs.until(isKnown, { ms: leftMs, keepsProcess: true });
    return this.proof;
  }

  /** Resolves when the feeds have reported a whole pass that began after this call. */
  async caughtUp(): Promise<void> {
    const { proofs } = this;
    const calledAtMs = elapsedMs();
    const before = proofs.newest;
    this.neededAtMs = calledAtMs;
    this.mustAsk = true;
    void this.ask();
    const isOver = () =>
      this.isClosed || (proofs.provenAtMs >= calledAtMs && proofs.newest !== before);
    if (!(await proofs.until(isOver, { ms: this.parts.maxLagMs, keepsProcess: true })))
      throw this.newError();
    if (this.isClosed) throw new TgcacheError('CLOSED', 'the cache was closed');
  }

  take(received: readonly FeedEntry[], sentAtMs: number, feed: ShardId): void {
    this.proofs.take(received, sentAtMs, feed);
    if (this.proofs.newest === null) this.proofs.wake();
    void this.ask();
  }

  broke(feed: ShardId): void {
    if (this.proof !== null) this.startedAtMs = elapsedMs();
    this.mustAsk = true;
    this.proofs.broke(feed);
  }

  /** Resolves when another process can take over. */
  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    clearInterval(this.timer);
    this.proofs.wake();
    this.relay?.stop();
    this.verifier.close();
    this.outbox.disconnect();
    if (this.relay !== null || this.isAsking) await this.records.leave('').catch(this.fail);
  }

  /** True if the feeds that carry the relay's messages have replied recently. */
  private get isFollowing(): boolean {
    return elapsedMs() - this.proofs.followedAtMs < echoMsMax;
  }

  /** The error of the relay, or the reason why this process refuses its proofs. */
  private get obstacle(): Error | null {
    return this.failure ?? this.verifier.failure;
  }

  private get cause(): string {
    const silentMs = elapsedMs() - this.lastMessage.atMs;
    if (!this.isFollowing || (this.failure === null && silentMs > this.records.leaseMs)) {
      return 'the cluster or one of its shards is not responding';
    }
    return this.obstacle?.message ?? 'the relay has not finished applying the outbox';
  }

  private newError(): Error {
    const { prefix } = this.parts.keyspace;
    const text = `'${prefix}' may be missing changes from its database: ${this.cause}`;
    return new TgcacheError('UNPROVEN', text, this.obstacle ?? undefined);
  }

  private takeMessage({ kind, text }: Message): void {
    this.lastMessage = { kind, atMs: elapsedMs() };
    if (kind === 'begun') this.begunAtMs = elapsedMs();
    if (kind === 'asked' && this.relay !== null) this.relay.isAsked = true;
    if (kind === 'proven') this.failure = null;
    if (kind === 'left' && text !== '' && !this.failure?.message.startsWith(text)) {
      this.failure = new Error(text);
    }
    if (!this.verifier.isBusy) this.report();
  }

  private tick(): void {
    const { proofs, lastMessage } = this;
    const nowMs = elapsedMs();
    const lacksRelay = lastMessage.kind === 'left' || nowMs - this.begunAtMs > this.records.leaseMs;
    const neededAtMs = Math.max(this.neededAtMs, nowMs - this.parts.maxLagMs / 2);
    const lacksProof = proofs.newest === null || proofs.provenAtMs < neededAtMs;
    // More passes would not help while the verifier refuses them.
    const needsPass = lacksProof && !this.verifier.failure;
    // Wait for a quiet moment, because any process's request serves the whole fleet.
    const isQuiet = nowMs - lastMessage.atMs >= this.tickMs / 2 && nowMs >= this.restUntilMs;
    this.mustAsk ||= (lacksRelay || needsPass) && isQuiet;
    void this.ask();
    this.relay?.keepLease().catch(this.fail);
    this.report();
  }

  /** Requests a pass if one is needed, and becomes the relay if that request wins the lease. */
  private async ask(): Promise<void> {
    while (this.mustAsk && !this.isAsking && !this.isClosed && this.isFollowing) {
      this.mustAsk = false;
      this.isAsking = true;
      const id = newId();
      this.proofs.asking(id);
      const wantsLease = this.relay === null && elapsedMs() >= this.restUntilMs;
      const hasLease = await this.records.ask(id, wantsLease).catch(this.fail);
      this.isAsking = false;
      if (hasLease && !this.isClosed) void this.runRelay();
    }
  }

  private async runRelay(): Promise<void> {
    const { outbox, records, proofs, renewMs } = this;
    this.relay = new Relay({ ...this.parts, outbox, records, proofs, renewMs });
    try {
      await this.relay.run();
    } catch (error) {
      this.fail(error as Error);
      if (this.isClosed) return;
      records.leave((error as Error).message).catch(this.fail);
      this.reportError(error as Error);
    } finally {
      this.relay = null;
      outbox.disconnect();
    }
  }

  private readonly fail = (error: Error): void => {
    this.failure = error;
    this.restUntilMs = elapsedMs() + ticksAfterError * this.tickMs;
    this.proofs.wake();
  };

  /** Reports errors that don't make the proof lapse, such as a failure to delete applied rows. */
  private reportError(error: Error): void {
    if (this.hasLapsed || elapsedMs() - this.errorReportedAtMs < errorEveryMs) return;
    this.errorReportedAtMs = elapsedMs();
    this.parts.onError(error);
  }

  private report(): void {
    const { reported } = this;
    const { cause } = this.stats;
    const isStarting = reported.size === 0 && elapsedMs() - this.startedAtMs < this.parts.maxLagMs;
    if (cause !== null && this.obstacle === null && isStarting) return;

    if (reported.has(cause) || this.isClosed) return;
    if (cause === null || reported.has(null) || reported.size >= causesMax) reported.clear();
    reported.add(cause);
    this.parts.onChange(cause === null ? null : this.newError());
  }
}
