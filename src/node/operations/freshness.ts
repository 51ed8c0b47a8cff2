/**
 * Bounds how stale this node's state is, for reads that don't ask the leader. The state is fresh as
 * of some moment if everything that the leader knew to be committed by then is applied here.
 *
 * Hearing from the leader isn't enough to prove that. A follower may still lag, a network can
 * deliver old messages late, and a paused node finds old ones when it resumes. But if the leader's
 * message confirms one of this node's heartbeat responses, it must be newer than that response. So
 * we note the time, wait for the leader to confirm a later response, and then wait until the commit
 * index that it sent has been applied. The state is then fresh as of the noted time.
 *
 * The leader may itself have been replaced. The *full* proof therefore only accepts a confirmation
 * if a majority still followed the leader after our response. The *quick* proof doesn't wait for
 * that. It's used for very short staleness limits, and to tell whether this node lags.
 */
import type { Clock } from '../../ports.js';
import type { Contact, LogIndex } from '../../raft/types.js';

export interface FreshnessOptions {
  readonly clock: Pick<Clock, 'elapsedMs'>;
  /** Null while there is no leader. */
  readonly contact: () => Contact | null;
  readonly lastApplied: () => LogIndex;
  readonly heartbeatMs: number;
}

/**
 * A moment, and the newest heartbeat round that this node had responded to by then. Its responses
 * to later rounds were sent after that moment.
 */
interface Mark extends Pick<Contact, 'round'> {
  atMs: number;
}

/**
 * The full proof takes a round trip to this node and then one to the majority, each rounded up to
 * whole heartbeats. With a limit of fewer heartbeats than this, it could make a healthy node refuse
 * reads.
 */
const fullProofHeartbeats = 10;

/** No further marks are made while this many are unconfirmed, which only delays freshness. */
const marksMax = 256;

export class Freshness {
  private readonly full = new Proof();
  private readonly quick = new Proof();
  private term: Contact['term'] | null = null;

  constructor(private readonly options: FreshnessOptions) {}

  /**
   * The latest elapsed time at which the applied state was certainly current, or -Infinity if it
   * has never been. It never goes back.
   */
  get freshAtMs(): number {
    return this.full.freshAtMs;
  }

  /** Returns true if the applied state was current at most `ms` ago, as far as this node knows. */
  isWithin(ms: number): boolean {
    const proof = ms < fullProofHeartbeats * this.options.heartbeatMs ? this.quick : this.full;
    return this.ageMsOf(proof) <= ms;
  }

  /**
   * Returns true if this node is at most `ms` behind its leader. No read may rely on this. It uses
   * the quick proof, because the full one would make a healthy but distant node appear to lag.
   */
  isKeepingUp(ms: number): boolean {
    return this.ageMsOf(this.quick) <= ms;
  }

  private ageMsOf(proof: Proof): number {
    // Reads the clock again, because this iteration may have begun before the process was paused.
    return this.options.clock.elapsedMs() - proof.freshAtMs;
  }

  /** Call it on every tick. */
  tick(): void {
    const { full, quick, options } = this;
    const contact = options.contact();
    // Until this process has responded, a confirmation may be for a response from before a restart.
    if (contact === null || contact.round === 0) {
      this.term = null;
      return;
    }
    if (this.term !== contact.term) {
      this.term = contact.term;
      full.restart();
      quick.restart();
    }
    const lastApplied = options.lastApplied();
    full.advance(contact.confirmed, contact.committed, lastApplied);
    quick.advance(contact.majorityAnswered, contact.committed, lastApplied);
    const nowMs = options.clock.elapsedMs();
    full.mark(contact.round, nowMs);
    quick.mark(contact.round, nowMs);
  }
}

/** Follows noted moments until they are confirmed and their commit index has been applied. */
class Proof {
  freshAtMs = Number.NEGATIVE_INFINITY;
  /** One mark per round, oldest first, because a confirmation takes several heartbeats. */
  private readonly marks: Mark[] = [];
  /** A confirmed moment, and the index that must be applied for the state to be that new. */
  private target: { readonly atMs: number; readonly index: LogIndex } | null = null;

  /** Drops the proof in progress, because each leader numbers its rounds separately. */
  restart(): void {
    this.marks.length = 0;
    this.target = null;
  }

  mark(round: number, atMs: number): void {
    const last = this.marks.at(-1);
    if (last?.round === round) last.atMs = atMs;
    else if (this.marks.length < marksMax) this.marks.push({ round, atMs });
  }

  /** The leader had our response to round `confirmed` when it reported `committed`. */
  advance(confirmed: number, committed: LogIndex, lastApplied: LogIndex): void {
    const { marks } = this;
    while (marks.length > 1 && marks[1]!.round < confirmed) marks.shift();
    // Keep the target fixed, because under load the applied index never catches up with the newest.
    if (this.target === null) {
      if (marks.length === 0 || marks[0]!.round >= confirmed) return;
      this.target = { atMs: marks.shift()!.atMs, index: committed };
    }
    if (lastApplied < this.target.index) return;
    this.freshAtMs = this.target.atMs;
    this.target = null;
  }
}
