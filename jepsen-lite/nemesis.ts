/**
 * Defines a nemesis, which injects one kind of fault. A nemesis doesn't have to clean up after
 * itself, because `healAll` removes every kind of fault.
 */

import type { Prng } from '../src/statemachine/api/bytes.js';
import type { Clocks } from '../test/harness/processes/shared/clocks.js';
import type { Links } from '../test/harness/processes/shared/links.js';
import type { NodeCluster } from '../test/harness/processes/shared/node-cluster.js';
import type { SlowDisks } from '../test/harness/processes/shared/slow-disks.js';
import { pause } from './client.js';
import type { Disks } from './disks.js';

export interface FaultTargets {
  readonly cluster: NodeCluster;
  /** The second shard, if the cluster is one of two. */
  readonly otherShard?: NodeCluster | undefined;
  readonly links: Links;
  readonly clocks: Clocks;
  /** The disks of the nodes. Null if this machine does not support them. */
  readonly disks: Disks | null;
  /** Delays the nodes' disk writes. If that is unavailable, this is a string with the reason. */
  readonly slowDisks: SlowDisks | string;
  /** Collects unexpected events, such as a node exiting, to be reported as violations. */
  readonly surprises: string[];
  readonly random: Prng;
  /** The duration of a fault in ms. */
  readonly holdMs: number;
}

export interface Nemesis {
  readonly name: string;
  /**
   * What the fault affects, which determines how long writes may be unavailable. The bound is two
   * maximum election timeouts plus a second for `minority`, and ten election timeouts for
   * `network`. There is no bound for `majority`.
   */
  readonly hits: 'minority' | 'network' | 'majority';
  /** Set if the fault may make nodes exit. */
  readonly endsNodes?: true;
  /** Returns the reason why the nemesis is not possible here, or null if it is. */
  impossible?(harm: FaultTargets): string | null;
  /** Causes the fault and waits for its duration. */
  run(harm: FaultTargets): Promise<void>;
}

export function shuffled<T>(values: readonly T[], random: Prng): T[] {
  const result = [...values];
  for (let at = result.length - 1; at > 0; at--) {
    const other = random.next() % (at + 1);
    [result[at], result[other]] = [result[other]!, result[at]!];
  }
  return result;
}

/** Returns a random minority of the nodes. */
export function minority({ cluster, random }: FaultTargets): string[] {
  return shuffled(cluster.ids, random).slice(0, Math.floor((cluster.ids.length - 1) / 2));
}

export function hold({ holdMs }: FaultTargets): Promise<void> {
  return pause(holdMs);
}

/** Restores all links, clocks and disks, and starts all nodes. */
export async function healAll(harm: FaultTargets): Promise<void> {
  const { cluster, links, clocks, disks, slowDisks } = harm;
  links.heal();
  for (const id of cluster.ids) {
    clocks.set(id, 0);
    if (typeof slowDisks !== 'string') slowDisks.delay(id, 0);
    if (cluster.isRunning(id)) cluster.resume(id);
    // heal() returns true if the file system was beyond repair, so the node starts without data.
    if (await disks?.heal(id, () => cluster.kill(id))) cluster.wipe(id);
    if (!cluster.isRunning(id)) cluster.restart(id);
  }
}
