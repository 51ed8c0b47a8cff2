/** The interface of workloads, and what the runner provides to them. */

import type { Prng } from '../src/statemachine/api/bytes.js';
import type { NodeCluster } from '../test/harness/processes/shared/node-cluster.js';
import { Client } from './client.js';
import type { Recorder } from './recorder.js';

export interface WorkloadContext {
  readonly cluster: NodeCluster;
  /** The second shard, if the cluster is one of two. */
  readonly otherShard?: NodeCluster | undefined;
  /** The history for the checker. */
  readonly history: Recorder;
  readonly random: Prng;
  /** Collects error replies that should never occur. Each one is reported as a violation. */
  readonly strange: string[];
  /** Distinguishes the keys of this phase from those of others. */
  readonly phase: string;
  /** True if all clients stay at their node, which forwards commands to the leader. */
  readonly forward: boolean;
}

export interface Workload {
  readonly name: string;
  /** Called before the fault. */
  prepare?(): Promise<void>;
  /** Each function runs the next step of one client, and is called repeatedly. */
  readonly steps: readonly (() => Promise<void>)[];
  /** Does the final reads. It is called once the clients have stopped and all nodes agree. */
  finish?(): Promise<void>;
  /** Returns the number of operations that were run but not recorded in the history. */
  unrecorded?(): number;
  /** Returns additional measurements, one per line. */
  measurements?(): readonly string[];
  /** Returns errors other than violations of linearizability, one per line. */
  check?(): Promise<readonly string[]>;
  close(): void;
}

export type MakeWorkload = (context: WorkloadContext) => Workload;

/**
 * The reply timeouts that clients choose from. A node holds commands for up to 3 s while it knows
 * no leader, so only the longest timeout sees its eventual reply. The other clients give up earlier
 * and carry on.
 */
const timeoutsMs = [500, 4000, 1200];

/**
 * Creates clients that are spread evenly over the nodes. Each one reads from its own node. It also
 * writes there if nodes forward writes to the leader, and otherwise follows MOVED. With `stays`, a
 * client never follows MOVED.
 */
export function makeClients(
  context: WorkloadContext,
  count: number,
  options: { readonly stays?: true; history?: Recorder } = {},
): Client[] {
  const { cluster, forward } = context;
  return Array.from({ length: count }, (_, at) => {
    // `home` is the node that the client connects to first.
    const home = cluster.ids[at % cluster.ids.length]!;
    const timeoutMs = timeoutsMs[context.random.next() % timeoutsMs.length]!;
    // Clusters that forward writes use `replica-reads linearizable`, so their reads must not be
    // stale even after READONLY. Their clients send it to test that.
    const all = { ...context, home, timeoutMs, readonly: forward, ...options };
    if (forward || options.stays === true) return new Client({ ...all, stays: true });
    const reader = new Client({ ...all, stays: true });
    return new Client({ ...all, stays: false, reader });
  });
}

export async function readEverywhere(
  context: WorkloadContext,
  read: (client: Client) => Promise<unknown>,
): Promise<void> {
  const { cluster } = context;
  for (const client of makeClients(context, cluster.ids.length, { stays: true })) {
    await read(client);
    client.close();
  }
}

export function closeAll(clients: readonly Client[]): void {
  for (const client of clients) client.close();
}
