/**
 * Tracks the maximum age of this node's state, for stale reads. The state is as new as a moment if
 * everything that was committed by then, as far as the leader knew, is applied here.
 *
 * A follower with contact to its leader may still lag. And contact alone proves nothing: after a
 * network failure old messages arrive late, and a node that was paused reads old ones. But a
 * message from the leader is newer than the answers of this node that it mentions.
 */
import type { Clock } from '../../ports.js';
import type { Contact, LogIndex } from '../../raft/types.js';

export interface FreshnessOptions {
  readonly clock: Pick<Clock, 'elapsedMs'>;
  /** Null while there is no leader. */
  readonly contact: () => Contact | null;
  readonly lastApplied: () => LogIndex;
}

/**
 * A moment and the newest heartbeat round answered by then. Answers to later rounds were sent after
 * it.
 */
interface Mark extends Pick<Contact, 'term' | 'round'> {
  readonly atMs: number;
}

export class Freshness {
  /** Elapsed time at which the applied state was certainly current. It never goes back. */
  freshAtMs = Number.NEGATIVE_INFINITY;
  private mark: Mark | null = null;
  /** Index that must be applied for the state to be as new as the mark. */
  private target: LogIndex | null = null;

  constructor(private readonly options: FreshnessOptions) {}

  /** Returns true if the applied state was current at most `ms` ago, as far as this node knows. */
  isWithin(ms: number): boolean {
    // Reads the clock again, because this iteration may have begun before the process was paused.
    return this.options.clock.elapsedMs() - this.freshAtMs <= ms;
  }

  /** Call it on every tick. */
  tick(): void {
    const contact = this.options.contact();
    // Before its first answer, a node may get confirmations of answers from before its restart.
    if (contact === null || contact.round === 0) this.mark = null;
    else if (this.mark?.term !== contact.term) this.begin(contact);
    else this.check(contact, this.mark);
  }

  private begin({ term, round }: Contact): void {
    this.mark = { term, round, atMs: this.options.clock.elapsedMs() };
    this.target = null;
  }

  private check(contact: Contact, mark: Mark): void {
    // Waits for one index at a time, because under load the newest one is never applied yet.
    if (this.target === null) {
      if (contact.confirmed <= mark.round) return;
      this.target = contact.committed;
    }
    if (this.options.lastApplied() < this.target) return;
    this.freshAtMs = mark.atMs;
    this.begin(contact);
  }
}
