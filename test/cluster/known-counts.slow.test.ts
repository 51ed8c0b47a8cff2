/** Compares what status, /metrics and the console report with a workload whose counts are known. */
import { beforeAll, expect, it } from 'vitest';
import { clusterStatus } from '../../src/admin/client/status.js';
import type { BusiestKeyPage } from '../../src/features/inspection/shapes/busiest-keys.js';
import type { ClientPage } from '../../src/features/inspection/shapes/clients.js';
import type { Eviction } from '../../src/features/inspection/shapes/eviction.js';
import type {
  FigureName,
  MetricHistoryResponse,
} from '../../src/features/inspection/shapes/metric-history.js';
import type { ClusterNodes } from '../../src/features/inspection/shapes/nodes.js';
import type { QueuePage } from '../../src/features/inspection/shapes/queues.js';
import { version } from '../../src/version.js';
import { getJson } from '../features/http/requests.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { type Cluster, pass } from '../harness/scenario/index.js';
import { commandsPerRound, held, KnownWorkload, perRound, scrape } from './known-workload.js';

type Samples = ReadonlyMap<string, number>;

const rounds = 2;
/** The workload's connections. Asking a node adds one more. */
const clients = [1, 1, 2];
let cluster: Cluster;
let before: Samples[];
let after: Samples[];
let usedBytes: number;

beforeAll(hostApplications);
beforeAll(async () => {
  const workload = await KnownWorkload.start();
  ({ cluster } = workload);
  // The console's last minute must not include the setup.
  await pass(40_000);
  before = await Promise.all(cluster.nodes.map(scrape));
  for (let round = 0; round < rounds; round++) await workload.round();
  after = await Promise.all(cluster.nodes.map(scrape));
  const { keyspace } = cluster.leader.machine;
  usedBytes = keyspace.usedBytes + after[0]!.get('tgcache_search_memory_bytes')!;
});

const gauge = (series: string) => after.map((samples) => samples.get(`tgcache_${series}`));
const everywhere = (value: number) => [value, value, value];
const ask = <T>(path: string) => getJson<T>(cluster.node('n2'), `/v1/${path}`);

/** Returns each node's increase per round, summed over the matching series. */
function increase(pattern: RegExp): number[] {
  const sum = (samples: Samples) =>
    [...samples].reduce((all, [series, value]) => all + (pattern.test(series) ? value : 0), 0);
  return after.map((samples, at) => (sum(samples) - sum(before[at]!)) / rounds);
}

it('the counters in /metrics count each event once', () => {
  expect({
    hits: increase(/^tgcache_hits_total/),
    misses: increase(/^tgcache_misses_total/),
    expired: increase(/^tgcache_expired_keys_total/),
    evicted: increase(/^tgcache_evicted_keys_total/),
    // Each scrape counts as one INFO.
    commands: increase(/^tgcache_commands_total(?!.*"info")/),
    timed: increase(/^tgcache_command_duration_seconds_count(?!.*"server")/),
    errors: increase(/^tgcache_errors_total/),
    never: increase(
      /_(leader_changes|connections|evicted_clients|returned_jobs|without_ttl)_total/,
    ),
  }).toEqual({
    hits: [1, 0, 6],
    misses: [1, 3, 0],
    expired: everywhere(perRound.expired),
    evicted: everywhere(perRound.evicted),
    commands: commandsPerRound,
    timed: commandsPerRound,
    errors: [0, 1, 0],
    never: [0, 0, 0],
  });
});

it('the gauges in /metrics show what the cluster holds', () => {
  const expected = {
    [`build_info{version="${version}"}`]: everywhere(1),
    raft_leader: [1, 0, 0],
    raft_lag_entries: everywhere(0),
    'members{connected="yes"}': everywhere(3),
    'members{connected="no"}': everywhere(0),
    'keys{db="0"}': everywhere(held.keysByDatabase[0]!),
    'keys{db="1"}': everywhere(held.keysByDatabase[1]!),
    keys_with_ttl: everywhere(held.keysWithTtl),
    kept_keys: everywhere(2),
    memory_used_bytes: everywhere(usedBytes),
    memory_max_bytes: everywhere(held.maxmemory),
    clients: clients.map((count) => count + 1),
    search_indexes: everywhere(1),
    queues: everywhere(3),
    'queue_length{db="0",key="jobs"}': everywhere(held.jobs),
    'queue_length{db="0",key="events"}': everywhere(held.entries),
    'queue_waiting_workers{db="0",key="idle"}': everywhere(1),
    'queue_group_lag{db="0",key="events",group="g"}': everywhere(held.lag),
    'queue_group_pending{db="0",key="events",group="g"}': everywhere(1),
  };
  const found = Object.keys(expected).map((series) => [series, gauge(series)]);
  expect(Object.fromEntries(found)).toEqual(expected);
});

it("the console's charts add up to the workload", async () => {
  const { columns } = await ask<MetricHistoryResponse>('figures?minutes=1');
  const perRoundOf = (name: string) =>
    Math.round(
      columns[name as FigureName].reduce((sum: number, rate) => sum + rate! * 5, 0) / rounds,
    );
  const found = Object.keys(perRound).map((name) => [name, perRoundOf(name)]);
  expect(Object.fromEntries(found)).toEqual(perRound);
  expect(columns.keys.at(-1)).toBe(held.keys);
  expect(columns.memoryBytes.at(-1)).toBe(usedBytes);
  expect(columns.memoryMaxBytes.at(-1)).toBe(held.maxmemory);
  expect(columns.clients.at(-1)).toBe(4 + 3);
});

it("the console's other pages show what the cluster holds", async () => {
  const { nodes, leader } = await ask<ClusterNodes>('cluster/nodes');
  expect(leader).toBe('n1');
  expect(nodes).toMatchObject(new Array(3).fill({ says: { keys: held.keys, usedBytes, version } }));
  expect(await ask<Eviction>('eviction')).toMatchObject({
    keys: held.keys,
    usedBytes,
    maxmemory: held.maxmemory,
    kept: { keys: 2 },
    // These hits and misses are documented as those of the node that answers.
    lately: { evicted: rounds * perRound.evicted, hits: 0, misses: rounds * 3 },
  });
  expect(await ask('key-count')).toMatchObject({ keys: held.keysByDatabase[0] });
  expect(await ask('key-count?db=1')).toMatchObject({ keys: held.keysByDatabase[1] });
  expect((await ask<ClientPage>('clients')).total).toBe(4 + 3);
  const { queues } = await ask<QueuePage>('queues');
  expect(Object.fromEntries(queues.map((row) => [row.key, row]))).toMatchObject({
    jobs: { length: held.jobs, waiting: 0 },
    idle: { length: 0, waiting: 1 },
    events: { length: held.entries, groups: [{ lag: held.lag, pending: 1, consumers: 1 }] },
  });
  const { keys } = await ask<BusiestKeyPage>('busiest-keys');
  const reads = (name: string) => keys.find(({ key }) => key === name)!.readsPerSecond;
  expect(keys[0]!.key).toBe('hot');
  expect(reads('hot') / reads('absent')).toBeCloseTo(7, 0);
});

it('status shows what the cluster holds', async () => {
  const endpoints = cluster.nodes.map(({ id, port }) => ({
    id,
    address: { host: '127.0.0.1', port },
    http: null,
    process: null,
  }));
  const nodes = await clusterStatus(endpoints, { password: '' });
  const { term, commitIndex } = cluster.leader.server.report.raftNumbers();
  expect(nodes).toMatchObject(
    ['leader', 'follower', 'follower'].map((role, at) => ({
      role,
      term,
      commit: commitIndex,
      applied: commitIndex,
      lag: 0,
      keys: held.keys,
      memory: usedBytes,
      // The HTTP connection of the scrapes is still open.
      clients: clients[at]! + 2,
    })),
  );
});
