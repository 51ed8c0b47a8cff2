/**
 * Gives the rest of the node access to its Raft group. It reports who the leader is, and proposes
 * entries with timestamps that never decrease. Until the node has a log, there is no leader.
 */
import type { Proposal } from '../../raft/proposal.js';
import type { RaftCore } from '../../raft/raft.js';
import type { NodeId } from '../../raft/types.js';
import { encodeLevel, encodePulse } from '../../statemachine/api/entries.js';
import { nodeLimits } from '../limits.js';
import type { LogClock } from '../time/log-clock.js';
import type { AppliedState } from './applied-state.js';
import type { RaftDriver } from './raft-driver.js';

export interface ConsensusOptions {
  readonly state: AppliedState;
  readonly logClock: Pick<LogClock, 'now' | 'isRunning'>;
  readonly randomU32: () => number;
  /** Returns true if the disks don't even have space for deletions. */
  readonly isDiskExhausted: () => boolean;
}

export class Consensus {
  /** Null until the node has a log. */
  driver: RaftDriver | null = null;
  /** Newest timestamp that this node proposed in this term. */
  lastStampMs = 0;
  private proposedLevel = 0;

  constructor(private readonly options: ConsensusOptions) {}

  get core(): RaftCore | null {
    return this.driver?.core ?? null;
  }

  get isLeader(): boolean {
    return this.driver?.core.role === 'leader';
  }

  /** False until this process has learned the log's time. It can't propose anything until then. */
  get hasTime(): boolean {
    return this.options.logClock.isRunning;
  }

  /** Null if no leader is known. */
  get leader(): NodeId | null {
    return this.driver?.core.leader ?? null;
  }

  /**
   * Starts a ReadIndex request. The token comes back with the index that must be applied before its
   * reads may run (operations/waiting-reads.ts).
   */
  requestRead(token: number): void {
    this.driver!.requestRead(token);
  }

  /**
   * Returns the timestamp for an entry that is proposed now, which is never earlier than the
   * previous one. Ticks that an idle node has skipped run first, because they may propose entries
   * too.
   */
  stamp(): number {
    const { state, logClock } = this.options;
    this.driver?.wake();
    return Math.max(logClock.now(), state.machine.nowMs, this.lastStampMs);
  }

  /**
   * Returns a timestamp that is later than all applied ones. `isAhead` then stays true until the
   * entry is applied, which lets the caller propose one entry at a time.
   */
  laterStamp(): number {
    return Math.max(this.stamp(), this.options.state.machine.nowMs + 1);
  }

  /** True while entries that this node proposed in this term are not applied yet. */
  get isAhead(): boolean {
    return this.lastStampMs > this.options.state.machine.nowMs;
  }

  /**
   * Proposes an entry. A refused entry's timestamp isn't recorded, because `isAhead` would then
   * stay true, and the leader doesn't log another pulse while it is.
   */
  propose(data: Uint8Array, stampMs: number, room = 0): Proposal {
    if (!this.hasTime) return { ok: false, reason: 'overloaded' };
    const proposal = this.driver!.propose(data, room);
    if (proposal.ok) this.lastStampMs = stampMs;
    return proposal;
  }

  /** Proposes an entry that has no client commands, such as a pulse or a level change. */
  log(encode: (stampMs: number, seed: number) => Uint8Array, stampMs = this.stamp()): Proposal {
    return this.propose(encode(stampMs, this.options.randomU32()), stampMs);
  }

  /** Proposes a pulse, which is an entry that only advances the log's time. */
  pulse(): Proposal {
    if (this.isSavingSpace) return { ok: false, reason: 'overloaded' };
    return this.log(encodePulse, this.laterStamp());
  }

  /**
   * True if a pulse must wait, because reads could otherwise fill the last of the disks with them.
   * Background work doesn't wait, because it is finite, and shrinks the next snapshot.
   */
  private get isSavingSpace(): boolean {
    const { state, logClock, isDiskExhausted } = this.options;
    if (!isDiskExhausted() || state.machine.keyspace.workOwed) return false;
    return logClock.now() - this.lastStampMs < nodeLimits.fullDiskPulseMs;
  }

  /**
   * Logs `level` if it is not logged yet, so that later proposals may use it (levels.ts). Returns
   * false if this is not possible now.
   */
  raiseLevel(level: number): boolean {
    const { state } = this.options;
    if (level <= Math.max(state.machine.level, this.proposedLevel)) return true;
    const { ok } = this.log((stamp, seed) => encodeLevel(stamp, seed, level));
    if (ok) this.proposedLevel = level;
    return ok;
  }

  /** Called after a role change. Earlier proposals may never be applied. */
  roleChanged(): void {
    this.lastStampMs = 0;
    this.proposedLevel = 0;
  }
}
