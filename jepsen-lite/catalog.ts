/** All workloads and nemeses by name, and the kinds of cluster that they need. */
import { nearCaches } from './applications/near-caches.js';
import { backlogNemeses } from './backlog-nemeses.js';
import { bank } from './bank.js';
import { diskNemeses } from './disk-nemeses.js';
import { eviction, evictionSettings } from './eviction.js';
import {
  append,
  counter,
  field,
  list,
  once,
  register,
  score,
  setIfAbsent,
  timeToLive,
} from './keyed-workloads.js';
import { membershipNemeses } from './membership-nemeses.js';
import type { Nemesis } from './nemesis.js';
import { networkNemeses } from './network-nemeses.js';
import { processNemeses } from './process-nemeses.js';
import { queues } from './queues.js';
import { inMovingSlots } from './shards.js';
import { staleReadSettings, staleReads } from './stale-reads.js';
import type { MakeWorkload } from './workload.js';

/** The duration of a fault in ms, which is longer than two elections. */
export const holdMs = 6000;

/** These workloads run at the same time, each on its own keys. */
const plain: Readonly<Record<string, MakeWorkload>> = {
  register,
  counter,
  once,
  'set-if-absent': setIfAbsent,
  append,
  list,
  score,
  field,
  ttl: timeToLive,
  bank,
  queues,
  stale: staleReads,
  'near-caches': nearCaches(),
};

/** A cluster configuration, and the workloads that run on it. */
export interface Kind {
  readonly name: string;
  readonly settings: readonly string[];
  readonly workloads: readonly MakeWorkload[];
  /** True if followers forward writes to the leader instead of redirecting clients. */
  readonly forward: boolean;
}

export const workloadNames: readonly string[] = [
  ...Object.keys(plain),
  'eviction',
  'forward',
  'leases',
  'leases-io',
  'shards',
];

/**
 * Returns the kinds of cluster that the named workloads need.
 *
 * - `eviction` needs its own cluster, because it would evict the other workloads' keys.
 * - `forward` runs the plain workloads through followers and I/O processes. Clients send READONLY,
 *   but their reads must still never be stale.
 * - `leases-io` does the same, except that each node serves reads from its own memory under a
 *   lease.
 * - `leases` is `leases-io` without I/O processes.
 */
export function kindsFor(names: readonly string[]): Kind[] {
  const named = names.flatMap((name) => plain[name] ?? []);
  const kinds: Kind[] = [];
  if (named.length > 0) {
    const settings = [...staleReadSettings, 'follower-writes=redirect'];
    kinds.push({ name: 'redirect', settings, workloads: named, forward: false });
  }
  const workloads = named.length > 0 ? named : Object.values(plain);
  if (names.includes('forward')) {
    const settings = ['follower-writes=forward', 'io-processes=2'];
    kinds.push({ name: 'forward', settings, workloads, forward: true });
  }
  if (names.includes('eviction')) {
    const settings = evictionSettings;
    const near = names.includes('near-caches') ? [nearCaches({ evicts: true })] : [];
    kinds.push({ name: 'eviction', settings, workloads: [eviction, ...near], forward: false });
  }
  const leases = ['follower-writes=forward', 'read-consistency=lease-all'];
  if (names.includes('leases')) {
    kinds.push({ name: 'leases', settings: leases, workloads, forward: true });
  }
  if (names.includes('leases-io')) {
    const settings = [...leases, 'io-processes=2'];
    kinds.push({ name: 'leases-io', settings, workloads, forward: true });
  }
  if (names.includes('shards')) {
    const settings = [...leases, 'io-processes=1'];
    const moving = inMovingSlots([register, counter, setIfAbsent, list, score, bank]);
    kinds.push({ name: 'shards', settings, workloads: moving, forward: true });
  }
  return kinds;
}

const none: Nemesis = {
  name: 'none',
  hits: 'minority',
  run: ({ holdMs: ms }) => new Promise((resolve) => setTimeout(resolve, ms)),
};

export const nemeses: readonly Nemesis[] = [
  none,
  ...processNemeses,
  ...backlogNemeses,
  ...networkNemeses,
  ...diskNemeses,
  ...membershipNemeses,
];
