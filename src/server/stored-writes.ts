/**
 * Counts the replicas that have stored the writes of a client, for WAIT. Only the leader knows
 * that, so other nodes ask it.
 */

import type { Group } from '../group/group.js';
import type { GroupReport } from '../group/group-report.js';
import { replicaNodes } from '../group/nodes.js';
import type { PeerRpc } from '../group/peer-rpc.js';
import { limits } from '../limits.js';
import type { Clock } from '../ports.js';
import type { Client } from './clients/client.js';

export interface StoredWritesParts {
  readonly group: Group;
  readonly report: GroupReport;
  readonly clock: Clock;
  readonly peerRpc: PeerRpc;
}

export interface StoredWrites {
  /** At least this number of replicas have the writes. */
  readonly replicas: number;
  /**
   * Waits briefly and counts again. `nth` is the number of earlier calls. Resolves to false if this
   * node can no longer determine the count.
   */
  refresh(nth: number, untilMs: number): Promise<boolean>;
}

const checkEveryMs = 10;
const askEveryMsMax = 100;
/**
 * Number of times that replicas are counted after each of their responses instead of periodically.
 * The missing entries are usually already in flight.
 */
const quickChecksMax = 8;

/** Counts the replicas that have the log up to `index`. Returns undefined on a follower. */
export function countReplicas(group: Group, index: number): number | undefined {
  if (!group.isLeader) return undefined;
  return replicaNodes(group).filter(({ offset }) => offset >= index).length;
}

/** Starts counting the replicas that have all the client's acknowledged writes. */
export function storedWrites(parts: StoredWritesParts, client: Client): StoredWrites {
  return parts.group.isLeader ? new AtLeader(parts) : new AtFollower(parts, client);
}

class AtLeader implements StoredWrites {
  /** All earlier writes of the client are answered, so they are committed. */
  private readonly index: number;

  constructor(private readonly parts: StoredWritesParts) {
    this.index = parts.report.raftNumbers().commitIndex;
  }

  get replicas(): number {
    return countReplicas(this.parts.group, this.index) ?? 0;
  }

  async refresh(nth: number): Promise<boolean> {
    const { clock, group } = this.parts;
    await new Promise<void>((resolve) => {
      clock.after(checkEveryMs, resolve);
      if (nth < quickChecksMax) void group.replicaAnswer().then(resolve);
    });
    return group.isLeader;
  }
}

class AtFollower implements StoredWrites {
  private readonly index: number;
  /** Starts at the count that a majority guarantees, in case the leader doesn't respond. */
  replicas: number;

  constructor(
    private readonly parts: StoredWritesParts,
    client: Client,
  ) {
    const { group } = parts;
    this.index = Math.max(group.appliedIndex, client.seenIndex);
    this.replicas = Math.floor(group.nodes().filter(({ role }) => role !== 'learner').length / 2);
  }

  async refresh(nth: number, untilMs: number): Promise<boolean> {
    const { clock, peerRpc } = this.parts;
    const pauseMs = Math.min(nth * checkEveryMs, askEveryMsMax);
    if (pauseMs > 0) await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
    const msMax = Math.min(limits.rpcTimeoutMs, Math.max(0, untilMs - clock.monotonicMs()));
    const count = await peerRpc.callLeader('replicas-with', this.index, msMax);
    if (Number.isSafeInteger(count)) this.replicas = Math.max(this.replicas, Number(count));
    return true;
  }
}
