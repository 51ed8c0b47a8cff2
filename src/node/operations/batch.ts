/**
 * One batch of writes, with the reads and replies that run between them, and how far it has come on
 * its way into the log. A follower's batches are logged by the leader (sent-batches.ts), but every
 * node replies to its own clients.
 */
import { assert } from '../../errors.js';
import type { Origin } from '../../group/origin.js';
import type { LogIndex, Term } from '../../raft/types.js';
import { DeferredOps } from './deferred-ops.js';

/** The entry that holds a batch. */
export interface LogPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/** Commands that another node has sent to this leader for its clients, which that node answers. */
export interface ReceivedCommands {
  readonly sender: number;
  readonly message: number;
  readonly count: number;
  readonly mayTakeLong: boolean;
  logged(index: LogIndex): void;
  /** Called if the commands are not logged. */
  refused(): void;
}

/** Encoded replies to the writes of a batch and to the reads between them. */
export interface BatchFailure {
  readonly write: Uint8Array;
  readonly read: Uint8Array;
  /** True if the reason is the loss of the leader. */
  readonly isLeaderLost: boolean;
}

type Progress =
  /** It still accepts writes. */
  | { readonly stage: 'forming'; readonly position: null }
  /** SentBatches has it, so it may take effect, although this node hasn't seen its entry yet. */
  | { readonly stage: 'sent'; readonly position: null }
  | { readonly stage: 'logged'; readonly position: LogPosition }
  /** Its replies won't come from applying it. It has a position if a snapshot has skipped it. */
  | { readonly stage: 'failed'; readonly position: LogPosition | null; readonly why: BatchFailure };

const forming: Progress = { stage: 'forming', position: null };
const sent: Progress = { stage: 'sent', position: null };

/** The place of an operation that is in the log entry, rather than in `Batch.ops`. */
export const inEntry = -1;

/** An operation from one of this node's clients. */
export interface OwnOperation {
  /** Its number within the batch. */
  readonly at: number;
  readonly origin: Origin;
  /** `inEntry` for a write, and otherwise its position in `Batch.ops`. */
  readonly place: number;
}

export class Batch {
  readonly kind = 'batch';
  /** The sender of each operation. Null stands for all commands of the next `received` message. */
  readonly origins: (Origin | null)[] = [];
  /** The place of each operation, in parallel with `origins`. */
  private readonly places: number[] = [];
  /** The reads and replies between the writes. */
  readonly ops = new DeferredOps();
  /** The messages that followers have forwarded into this batch, and their total size. */
  readonly received: ReceivedCommands[] = [];
  receivedBytes = 0;
  /** The number of commands, including those from other nodes. It is set when the batch ends. */
  commands = 0;
  /** Where the batch starts within its entry, since the leader merges several nodes' batches. */
  first = 0;
  /** True if the leader logs this batch on behalf of this node. */
  isForwarded = false;
  /** True if applying the batch could keep the leader silent long enough to cause an election. */
  mayTakeLong = false;
  private progress = forming;

  /**
   * A node numbers its batches consecutively. `Origin.lastWrite` holds such a number rather than a
   * log index, because a read must refer to its connection's last write before that has an index.
   */
  constructor(readonly number: number) {}

  /** Null until this node knows the batch's entry. */
  get position(): LogPosition | null {
    return this.progress.position;
  }

  get failure(): BatchFailure | null {
    return this.progress.stage === 'failed' ? this.progress.why : null;
  }

  /** False as long as the batch's commands have certainly had no effect. */
  get mayTakeEffect(): boolean {
    return this.progress.stage !== 'forming';
  }

  /** Compares the term too, because a new leader may put a different entry at the same index. */
  isIn(index: LogIndex, term: Term): boolean {
    const { position } = this.progress;
    return position !== null && position.index === index && position.term === term;
  }

  /** Returns whether the batch is known to be at or before this index. */
  isThrough(index: LogIndex): boolean {
    const { position } = this.progress;
    return position !== null && position.index <= index;
  }

  add(origin: Origin, place: number): void {
    this.origins.push(origin);
    this.places.push(place);
  }

  addReceived(commands: ReceivedCommands, bytes: number): void {
    this.received.push(commands);
    this.receivedBytes += bytes;
    this.mayTakeLong ||= commands.mayTakeLong;
    if (commands.count === 0) return;
    this.origins.push(null);
    this.places.push(inEntry);
  }

  /** Turns a write that won't be logged into the reply at this place in `ops`. */
  replaceWrite(at: number, place: number): void {
    this.requireSent();
    assert(this.places[at] === inEntry, 'only a write can be refused');
    this.places[at] = place;
    this.commands--;
  }

  markSent(): void {
    assert(this.isForwarded, 'a batch for this log was sent to the leader');
    this.progress = sent;
  }

  markLogged({ index, term }: LogPosition): void {
    this.progress = { stage: 'logged', position: { index, term } };
  }

  /** Records the entry in which the leader has logged it. `first` commands precede it there. */
  markFound(position: LogPosition, first: number): void {
    this.requireSent();
    this.markLogged(position);
    this.first = first;
  }

  /** Records that this node has become the leader, and has logged the batch itself. */
  markLoggedHere(position: LogPosition): void {
    this.markFound(position, 0);
    this.isForwarded = false;
    // Assume the worst, because a follower doesn't check whether its commands may be slow.
    this.mayTakeLong = true;
  }

  markFailed(why: BatchFailure): void {
    this.progress = { stage: 'failed', position: this.position, why };
  }

  requireSent(): void {
    assert(this.progress.stage === 'sent', 'the batch was not sent, or is in the log already');
  }

  /** Lists the operations of this node's clients in order. Use walk() where speed matters. */
  *ownOperations(): Generator<OwnOperation> {
    for (const [at, origin] of this.origins.entries()) {
      if (origin !== null) yield { at, origin, place: this.places[at]! };
    }
  }

  /**
   * Answers all operations in order. `command` applies the entry's next command for `origin`, which
   * is null for a client of another node. `execute` runs a read or sends a reply.
   */
  walk(
    command: (origin: Origin | null) => void,
    execute: (ops: DeferredOps, place: number) => void,
  ): void {
    const { origins, places, received } = this;
    let message = 0;
    for (let at = 0; at < origins.length; at++) {
      const origin = origins[at]!;
      if (origin === null) {
        while (received[message]!.count === 0) message++;
        for (let left = received[message++]!.count; left > 0; left--) command(null);
      } else if (places[at] !== inEntry) execute(this.ops, places[at]!);
      else {
        assert(origin.pending > 0, 'a write is answered twice');
        origin.pending--;
        command(origin);
        origin.answered();
      }
    }
  }
}
