/** What run.js and soak.js can simulate: one cluster, links, job queues, outages, or budgets. */

import { linkedProfileOf } from './linked/linked-profile.js';
import { simulateLinks } from './linked/linked-simulation.js';
import { livenessProfileOf, simulateLiveness } from './liveness/liveness-simulation.js';
import { outageProfileOf, simulateOutages } from './outages.js';
import { budgetProfileOf, type Profile, profileOf, searchProfileOf } from './profile.js';
import { queueProfileOf, simulateQueues } from './queues/queue-simulation.js';
import { shardsProfileOf, sharingProfileOf } from './shards/shards-profile.js';
import { simulateShards } from './shards/shards-simulation.js';
import { simulate } from './simulation.js';

export interface Simulator {
  /** The options that select it in these programs, each after a space. */
  readonly option: string;
  readonly profileOf: (seed: number) => {
    readonly faults: readonly { readonly number: number }[];
  };
  /** Runs a seed without some of its faults. The numbers in the report are counts. */
  readonly run: (seed: number, without?: ReadonlySet<number>) => Promise<object>;
}

export const oneCluster: Simulator = {
  option: '',
  profileOf,
  run: (seed, without = new Set()) => simulate(seed, { without }),
};

const withLeases = (profile: Profile): Profile => ({
  ...profile,
  olderNodes: 0,
  settings: {
    ...profile.settings,
    'read-consistency': 'lease-all',
    'replica-reads': 'linearizable',
  },
});

export const linkedClusters: Simulator = {
  option: ' --links',
  profileOf: linkedProfileOf,
  run: simulateLinks,
};

export const waitingWorkers: Simulator = {
  option: ' --queues',
  profileOf: queueProfileOf,
  run: simulateQueues,
};

export const restartsOfAll: Simulator = {
  option: ' --outages',
  profileOf: outageProfileOf,
  run: simulateOutages,
};

export const tinyBudgets: Simulator = {
  option: ' --budgets',
  profileOf: budgetProfileOf,
  run: (seed, without = new Set()) =>
    simulate(seed, { without, change: () => budgetProfileOf(seed) }),
};

export const movingShards: Simulator = {
  option: ' --shards',
  profileOf: shardsProfileOf,
  run: simulateShards,
};

const fullShards: Simulator = {
  ...movingShards,
  option: ' --shards --full',
  profileOf: (seed) => shardsProfileOf(seed, undefined, true),
  run: (seed, without) => simulateShards(seed, without, shardsProfileOf(seed, undefined, true)),
};

export const sharingShards: Simulator = {
  option: ' --shards --shared',
  profileOf: sharingProfileOf,
  run: (seed, without) => simulateShards(seed, without, sharingProfileOf(seed)),
};

const shardsWithLeases: Simulator = {
  option: ' --shards --leases',
  profileOf: (seed) => shardsProfileOf(seed, ['lease-all']),
  run: (seed, without) => simulateShards(seed, without, shardsProfileOf(seed, ['lease-all'])),
};

const budgetsWithLeases: Simulator = {
  option: ' --budgets --leases',
  profileOf: (seed) => withLeases(budgetProfileOf(seed)),
  run: (seed, without = new Set()) =>
    simulate(seed, { without, change: () => withLeases(budgetProfileOf(seed)) }),
};

const restartsWithLeases: Simulator = {
  option: ' --outages --leases',
  profileOf: (seed) => outageProfileOf(seed, ['lease-all']),
  run: (seed, without) => simulateOutages(seed, without, outageProfileOf(seed, ['lease-all'])),
};

const leasesEverywhere: Simulator = {
  option: ' --leases',
  profileOf: (seed) => withLeases(profileOf(seed)),
  run: (seed, without = new Set()) => simulate(seed, { without, change: withLeases }),
};

const linkedWithLeases: Simulator = {
  option: ' --links --leases',
  profileOf: (seed) => linkedProfileOf(seed, ['lease-all']),
  run: (seed, without) => simulateLinks(seed, without, linkedProfileOf(seed, ['lease-all'])),
};

const workersWithLeases: Simulator = {
  option: ' --queues --leases',
  profileOf: (seed) => queueProfileOf(seed, ['lease-all']),
  run: (seed, without) => simulateQueues(seed, without, queueProfileOf(seed, ['lease-all'])),
};

export function lastingFaults(leases: boolean): Simulator {
  const profileOf = (seed: number) => livenessProfileOf(seed, leases ? ['lease-all'] : undefined);
  return {
    option: leases ? ' --liveness --leases' : ' --liveness',
    profileOf,
    run: (seed, without) => simulateLiveness(seed, without, profileOf(seed)),
  };
}

function wrongProfileOf(seed: number): Profile {
  const profile = profileOf(seed);
  const settings = { ...profile.settings, 'verify-interval': '1' };
  const changes = { olderNodes: 0, healAll: true, workloads: [] };
  return { ...profile, ...changes, settings, wrongAtMs: 500 + ((seed * 7919) % 2000) };
}

export const wrongState: Simulator = {
  option: ' --wrong',
  profileOf: wrongProfileOf,
  run: (seed, without = new Set()) =>
    simulate(seed, { without, change: () => wrongProfileOf(seed) }),
};

function searching(leases: boolean): Simulator {
  const profileOf = (seed: number) =>
    leases ? withLeases(searchProfileOf(seed)) : searchProfileOf(seed);
  return {
    option: leases ? ' --searches --leases' : ' --searches',
    profileOf,
    run: (seed, without = new Set()) => simulate(seed, { without, change: () => profileOf(seed) }),
  };
}

/** Returns the simulator that these options of the command line select. */
export function simulatorFor({
  links = false,
  queues = false,
  outages = false,
  budgets = false,
  shards = false,
  full = false,
  shared = false,
  searches = false,
  liveness = false,
  wrong = false,
  leases = false,
}): Simulator {
  if (
    [links, queues, outages, budgets, shards, searches, liveness, wrong].filter(Boolean).length > 1
  )
    throw new Error(
      '--links, --queues, --outages, --budgets, --shards, --searches, --liveness and --wrong ' +
        'are different simulators: choose one',
    );
  if (wrong) return wrongState;
  if (liveness) return lastingFaults(leases);
  if (searches) return searching(leases);
  if (full && (!shards || leases)) throw new Error('--full needs --shards, without --leases');
  if (shared && (!shards || leases || full)) throw new Error('--shared needs --shards alone');
  if (shared) return sharingShards;
  if (full) return fullShards;
  if (shards) return leases ? shardsWithLeases : movingShards;
  if (budgets) return leases ? budgetsWithLeases : tinyBudgets;
  if (outages) return leases ? restartsWithLeases : restartsOfAll;
  if (links) return leases ? linkedWithLeases : linkedClusters;
  if (queues) return leases ? workersWithLeases : waitingWorkers;
  return leases ? leasesEverywhere : oneCluster;
}
