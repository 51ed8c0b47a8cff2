/**
 * Repairs a node whose data differs, by replacing its state with a fresh snapshot from the leader.
 * The node stops applying entries meanwhile, so the snapshot is ahead of it, and neither its state
 * nor its stored snapshot ever moves backwards. It keeps storing entries and voting.
 */
import type { PeerRpc } from '../../group/peer-rpc.js';
import type { Clock } from '../../ports.js';
import type { LogIndex, NodeId } from '../../raft/types.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import { nodeLimits } from '../limits.js';
import type { Snapshotter } from '../snapshots/snapshotter.js';

export interface RepairRequest {
  readonly node: NodeId;
  /** The snapshot must be ahead of this index. */
  readonly after: LogIndex;
}

export interface RepairOptions {
  readonly state: Pick<AppliedState, 'receivedBytes'>;
  readonly consensus: Consensus;
  readonly snapshotter: Pick<Snapshotter, 'takeNow' | 'send' | 'info'>;
  readonly peerRpc: Pick<PeerRpc, 'callLeader'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly electionTimeoutMs: number;
}

/**
 * How many election timeouts to wait after a failed attempt. The node applies its log meanwhile.
 */
const retryTimeouts = 10;

export class Repair {
  private attempt: { readonly after: LogIndex; readonly untilMs: number } | null = null;
  private isAsking = false;
  private askAtMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: RepairOptions) {}

  get isActive(): boolean {
    return this.attempt !== null;
  }

  /** Starts, continues or ends this node's repair. Call it regularly. */
  check(isNeeded: boolean): void {
    const { consensus, state, clock } = this.options;
    if (!isNeeded || consensus.isLeader || consensus.leader === null) return this.end();
    const isWaiting = this.isAsking || state.receivedBytes !== null;
    if (!isWaiting && clock.monotonicMs() >= this.askAtMs) void this.ask();
  }

  private async ask(): Promise<void> {
    const { consensus, peerRpc, clock, electionTimeoutMs } = this.options;
    const { id: node, commitIndex } = consensus.core!;
    consensus.driver!.act((core) => core.awaitRepair());
    this.attempt ??= {
      after: commitIndex,
      untilMs: clock.monotonicMs() + nodeLimits.checkStepMsMax,
    };
    const { after, untilMs } = this.attempt;
    this.isAsking = true;
    const answer = await peerRpc.callLeader('repair', { node, after });
    this.isAsking = false;
    const hasFailed = answer === false || clock.monotonicMs() > untilMs;
    this.askAtMs = clock.monotonicMs() + electionTimeoutMs * (hasFailed ? retryTimeouts : 1 / 2);
    if (hasFailed) this.end();
  }

  private end(): void {
    if (this.attempt !== null)
      this.options.consensus.driver!.act((core) => core.stopAwaitingRepair());
    this.attempt = null;
  }

  /**
   * Runs on the leader, and takes the next step toward a snapshot beyond `after`: advancing the
   * log, writing the snapshot, or sending it. Returns false if the leader's last snapshot failed.
   */
  serve({ node, after }: RepairRequest): boolean {
    const { consensus, snapshotter } = this.options;
    const { lastApplied, snapshotIndex } = consensus.core!.status();
    if (lastApplied <= after) consensus.pulse();
    else if (snapshotIndex > after) snapshotter.send(node);
    else return snapshotter.takeNow() === null || !snapshotter.info().failed;
    return true;
  }
}
