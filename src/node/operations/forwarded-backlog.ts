/**
 * Limits the committed entries that wait in a leader's memory to be applied. Each node's budget for
 * clients limits the writes that it has yet to answer, but a follower answers them as soon as it
 * has applied them itself. If the leader is slower, because of its disk or a snapshot, the
 * follower's clients could therefore pile up any amount of data there.
 */
import type { LogIndex, NodeId } from '../../raft/types.js';

export interface ForwardedBacklogOptions {
  readonly log: () => { readonly commitIndex: LogIndex; readonly lastApplied: LogIndex } | null;
  /** Returns the limit for one follower. */
  readonly bytesMax: () => number;
}

/** The size of one follower's commands in one entry. */
interface Logged {
  readonly index: LogIndex;
  bytes: number;
}

export class ForwardedBacklog {
  private readonly unapplied = new Map<NodeId, Logged[]>();

  constructor(private readonly options: ForwardedBacklogOptions) {}

  /** Records that a follower's batch has become part of the entry at `index`. */
  add(from: NodeId, index: LogIndex, bytes: number): void {
    const entries = this.unapplied.get(from) ?? [];
    const last = entries.at(-1);
    if (last?.index === index) last.bytes += bytes;
    else entries.push({ index, bytes });
    this.unapplied.set(from, entries);
  }

  /** Returns true if the follower's next batch must wait. */
  isFull(from: NodeId): boolean {
    const log = this.options.log();
    const entries = this.unapplied.get(from);
    if (log === null || entries === undefined) return false;
    while (entries.length > 0 && entries[0]!.index <= log.lastApplied) entries.shift();
    let committedBytes = 0;
    for (const { index, bytes } of entries) if (index <= log.commitIndex) committedBytes += bytes;
    return committedBytes > 0 && committedBytes >= this.options.bytesMax();
  }
}
