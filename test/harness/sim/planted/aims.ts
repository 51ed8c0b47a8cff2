/** The runs in which planted bugs are hunted. Each makes likely what some of the bugs need. */

import { simulateLinks } from '../linked/linked-simulation.js';
import { outageProfileOf, simulateOutages } from '../outages.js';
import { reloadableSettings } from '../profile.js';
import { tinyPages } from '../tiny-pages.js';
import { simulateTrouble, type Trouble } from '../troubles.js';
import { TtlClocks } from '../ttl-clocks.js';
import { leaseAims } from './leases.js';
import { queueAims } from './queue-scripts.js';
import { deafLeader, frozenLeader, laggingSuccessor, longOldLog, slowFollower } from './scripts.js';
import { brokenHandOvers, quietSharing } from './shards.js';

/** Runs a seed. Throws the error that a check has found. */
export type Aim = (seed: number) => Promise<unknown>;

/** A short run of three nodes on fast links and disks. */
const small = {
  voters: 3,
  spares: 0,
  clients: 3,
  thinkMs: 20,
  pipelineMax: 4,
  patienceMs: 250,
  loss: 0,
  delayMaxMs: 5,
  diskMs: 3,
  evicting: false,
  wildWalls: false,
  faultsMs: 1500,
  olderNodes: 0,
  workloads: [],
};

function aim(trouble: Trouble): Aim {
  const profile = { ...small, ...trouble.profile };
  return (seed) => simulateTrouble(seed, { faults: 4, ...trouble, profile });
}

const forward = { 'follower-writes': 'forward' };
const linearizable = { 'read-consistency': 'linearizable', 'replica-reads': 'linearizable' };
const snapshots = { profile: { snapshotBytes: 300 }, limits: { logTailBytes: 0 } };
const fewClients = { clients: 1, thinkMs: 40 };

export const aims = {
  'lost leaders': aim({ kinds: ['isolate-leader', 'crash-leader'], settings: forward }),
  'lost entries': aim({
    kinds: ['isolate-leader'],
    profile: { clients: 5, thinkMs: 10, patienceMs: 2500, diskMs: 10 },
    limits: { batchCommandsMax: 2, appendBytesMax: 64 },
  }),
  'broken connections': aim({
    kinds: ['disconnect'],
    faults: 30,
    settings: forward,
    profile: { clients: 5, thinkMs: 10, duplicate: 100 },
  }),
  'slow followers': aim({
    kinds: ['clog', 'slow-disk'],
    profile: { clients: 5, thinkMs: 8, delayMaxMs: 12 },
    settings: { ...linearizable, ...forward },
    limits: { applyCommandsPerIterationMax: 1, appendBytesMax: 2000, batchCommandsMax: 8 },
  }),
  'power losses': aim({ kinds: ['crash-all'], amounts: [1] }),
  restarts: aim({
    ...snapshots,
    kinds: ['crash', 'isolate', 'stop'],
    faults: 6,
    profile: { ...snapshots.profile, workloads: ['once'] },
  }),
  members: aim({
    ...snapshots,
    kinds: ['disconnect', 'remove', 'add', 'crash'],
    faults: 4,
    amounts: [4],
    profile: { ...snapshots.profile, voters: 5 },
  }),
  'lost directories': aim({ kinds: ['betray'], faults: 10, profile: fewClients }),
  'older nodes': aim({ kinds: ['transfer'], profile: { ...fewClients, olderNodes: 1 } }),
  'wrong wall clocks': aim({ kinds: ['wall-jump', 'transfer'], profile: { wildWalls: true } }),
  eviction: aim({ kinds: ['crash'], profile: { evicting: true } }),
  'reloadable keys': aim({
    kinds: ['crash'],
    profile: { evicting: true, olderNodes: 0 },
    settings: reloadableSettings,
  }),
  'large values': aim({ kinds: ['pause'], profile: { ...fewClients, workloads: ['replacing'] } }),
  compaction: aim({
    kinds: ['crash', 'isolate', 'stop'],
    faults: 5,
    settings: forward,
    profile: { ...snapshots.profile, ...fewClients, workloads: ['fragments'] },
    limits: { ...snapshots.limits, ...tinyPages, compactionStepsMax: 20_000 },
  }),
  caches: aim({
    ...snapshots,
    kinds: ['isolate', 'pause'],
    faults: 5,
    profile: { ...snapshots.profile, faultsMs: 2000, workloads: ['caches'] },
    settings: { 'max-staleness-ms': '5000' },
  }),
  'caches of a minority': aim({
    kinds: ['pause'],
    profile: { ...fewClients, voters: 5, healAll: false, faultsMs: 800, workloads: ['caches'] },
    settings: { 'max-staleness-ms': '500' },
  }),
  users: aim({
    kinds: ['clog'],
    faults: 12,
    amounts: [100],
    settings: forward,
    profile: { ...fewClients, voters: 5, delayMaxMs: 15, faultsMs: 3000, workloads: ['users'] },
  }),
  'no memory for clients': aim({
    kinds: ['clog'],
    profile: { ...fewClients, healAll: true, faultsMs: 3000, workloads: ['bulk'] },
    settings: { 'maxmemory-clients': '1', ...forward },
    limits: { allowanceBytes: 1 },
  }),
  'a deaf leader': deafLeader,
  'a frozen leader': frozenLeader('linearizable'),
  'a frozen leader with a lease': frozenLeader('lease'),
  'a slow follower': slowFollower,
  ...queueAims,
  ...leaseAims,
  'a long old log': longOldLog,
  'a lagging successor': laggingSuccessor,
  'a step of one clock': (seed) => new TtlClocks(seed, { voters: 3, kind: 'step' }).run(),
  'a suspended machine': (seed) => new TtlClocks(seed, { voters: 1, kind: 'suspend-all' }).run(),
  'any wrong clocks': (seed) => new TtlClocks(seed).run(),
  'outages with late nodes': (seed) => {
    const { cluster, faults } = outageProfileOf(seed);
    const late = faults.map((outage) => ({
      ...outage,
      nodes: outage.nodes.map((node, at) => ({
        ...node,
        wallOffsetMs: at === 1 ? -2500 : 0,
        startMs: at > cluster.voters / 2 ? 4000 : 0,
      })),
    }));
    return simulateOutages(seed, undefined, { cluster, faults: late });
  },
  shards: brokenHandOvers,
  'shared users': quietSharing,
  links: (seed) => simulateLinks(seed),
} satisfies Record<string, Aim>;

export type AimName = keyof typeof aims;
