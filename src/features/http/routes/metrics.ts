/**
 * Serves /metrics for Prometheus. The node already keeps all these values up to date, so a scrape
 * does no work that grows with the number of keys. Other features add their own metrics.
 */

import type { KeyspaceInfo, RaftNumbers } from '../../../group/group-report.js';
import { problemNames } from '../../../group/health-checks.js';
import { LatencyHistogram } from '../../../group/latency-histogram.js';
import type { DiskSpace } from '../../../group/node-reports.js';
import { parseSpareNodes, spareNodesSetting } from '../../../group/spare-nodes.js';
import { residentBytes } from '../../../runtime/memory-sizes.js';
import type { Server } from '../../../server/server.js';
import { version } from '../../../version.js';
import { type Exchange, sendText } from '../exchange.js';
import type { Labels, Metric, Sample, Samples } from '../metric.js';
import * as metric from '../metric.js';
import {
  type MetricFamily,
  metricsContentType,
  metricsText,
  type Series,
} from '../metrics-text.js';
import type { Route } from '../route.js';

/** Returns the metrics of another feature. */
export type MetricSource = (exchange: Exchange) => readonly Metric[] | Promise<readonly Metric[]>;

type Reader = (server: Server) => Samples;
type Family = (server: Server) => Metric;

const spareNodesOf = ({ sharedSettings }: Server) =>
  parseSpareNodes(sharedSettings.clusterSetting(spareNodesSetting));
const raft =
  (field: keyof RaftNumbers): Reader =>
  ({ report }) =>
    report.raftNumbers()[field];
const reads =
  (field: 'hits' | 'misses'): Reader =>
  ({ report }) =>
    report.keyspaceInfo()[field];

const ofState =
  (read: Reader): Reader =>
  (server) =>
    metric.ofState(server, read(server));

const keyspace = (field: keyof Omit<KeyspaceInfo, 'databases'>) =>
  ofState(({ report }) => report.keyspaceInfo()[field]);

const disk =
  (field: keyof DiskSpace): Reader =>
  ({ machineUsage }) =>
    machineUsage.disk?.[field] ?? null;

function gauge(name: string, help: string, read: Reader): Family {
  return (server) => metric.gauge(name, help, read(server));
}

function counter(name: string, help: string, read: Reader): Family {
  return (server) => metric.counter(name, help, read(server));
}

const families: readonly Family[] = [
  gauge('build_info', "Always 1. The label is this node's tgcache version.", () => [
    [1, { version }],
  ]),
  gauge('raft_leader', 'Whether this node is the leader.', ({ group }) => (group.isLeader ? 1 : 0)),
  gauge('raft_term', 'Current term, which increases with each election.', raft('term')),
  gauge(
    'raft_commit_index',
    'Index of the newest entry known to be committed.',
    raft('commitIndex'),
  ),
  gauge(
    'raft_applied_index',
    'Index of the newest entry applied on this node.',
    raft('lastApplied'),
  ),
  gauge('raft_last_index', 'Index of the newest log entry.', raft('lastLogIndex')),
  gauge(
    'raft_snapshot_index',
    'Index of the newest entry in the last snapshot.',
    raft('snapshotIndex'),
  ),
  gauge(
    'raft_lag_entries',
    'Committed entries that this node has not applied yet.',
    raft('lagEntries'),
  ),
  gauge(
    'plain_text_peers',
    'Peers with an unencrypted connection to this node.',
    raft('plainTextPeers'),
  ),
  gauge(
    'clock_ahead_seconds',
    "How far this node's wall clock is ahead of most other nodes' clocks.",
    ({ report }) => report.raftNumbers().clockAheadMs / 1000,
  ),
  counter(
    'raft_leader_changes',
    'Leaders that this node has followed, including itself.',
    ({ report }) => report.raftTimes?.leaderChanges ?? 0,
  ),
  counter(
    'raft_proposals',
    'Entries that this node proposed as leader.',
    ({ report }) => report.raftTimes?.proposals ?? 0,
  ),
  gauge('lease_held', 'Whether this node has a read lease.', ({ report }) =>
    report.leases().isHeld ? 1 : 0,
  ),
  counter('lease_reads', 'Reads served under a lease.', ({ report }) => report.leases().reads),
  counter(
    'lease_wait_seconds',
    "Time that this leader's commits spent waiting for a lease holder.",
    ({ report }) =>
      Object.entries(report.leases().waitedMs).map(([holder, ms]) => [ms / 1000, { holder }]),
  ),
  gauge('members', 'Members, by whether this node is connected to them.', ({ group }) => {
    const nodes = group.nodes();
    const connected = nodes.filter((node) => node.connected).length;
    return [
      [connected, { connected: 'yes' }],
      [nodes.length - connected, { connected: 'no' }],
    ];
  }),
  gauge(
    'spares',
    'Spare nodes, which replace lost members.',
    (server) => spareNodesOf(server).spares.length,
  ),
  gauge(
    'replaced_members',
    'Members that a spare has replaced and that have not returned.',
    (server) => spareNodesOf(server).replaced.length,
  ),
  gauge(
    'keys',
    'Keys, by database.',
    ofState(({ report }) =>
      report.keyspaceInfo().databases.map(({ database, keys }) => [keys, { db: database }]),
    ),
  ),
  gauge('keys_with_ttl', 'Keys with a TTL.', keyspace('keysWithTtl')),
  gauge(
    'memory_used_bytes',
    'Memory that counts towards maxmemory.',
    ofState(({ report, extensions }) => report.keyspaceInfo().usedBytes + extensions.usedBytes),
  ),
  gauge(
    'memory_allocated_bytes',
    'Memory that the node holds for keys and values, used or not.',
    keyspace('allocatedBytes'),
  ),
  gauge(
    'memory_unfreed_bytes',
    'Memory of deleted values that is not freed yet.',
    keyspace('unfreedBytes'),
  ),
  gauge(
    'memory_kept_bytes',
    'Memory of keys that are never evicted, such as queues.',
    keyspace('protectedBytes'),
  ),
  gauge(
    'memory_unevictable_bytes',
    'Memory of all keys that the current policy may not evict.',
    keyspace('unevictableBytes'),
  ),
  gauge('kept_keys', 'Keys that are never evicted.', keyspace('protectedKeys')),
  gauge('memory_max_bytes', 'The maxmemory setting. 0 means no limit.', ({ sharedSettings }) =>
    Number(sharedSettings.clusterSetting('maxmemory')),
  ),
  counter('expired_keys', 'Keys that expired.', keyspace('expired')),
  counter('expired_fields', 'Hash fields that expired.', keyspace('expiredMembers')),
  counter('evicted_keys', 'Keys evicted to stay within the limits.', keyspace('evicted')),
  counter(
    // A key that clients block on is normally protected from eviction, but a job queue may keep its
    // data in other keys too.
    'evicted_keys_without_ttl',
    'Keys without a TTL (possibly jobs) evicted since a client first blocked on a queue.',
    keyspace('evictedWithoutTtl'),
  ),
  counter('hits', 'Reads on this node that found their key.', reads('hits')),
  counter('misses', 'Reads on this node that did not find their key.', reads('misses')),
  gauge('clients', 'Clients connected to this node.', ({ clients }) => clients.size),
  gauge(
    'tracking_clients',
    'Clients that use client-side caching.',
    ({ tracking }) => tracking.clientCount,
  ),
  gauge(
    'tracking_keys',
    'Keys that clients with client-side caching may hold.',
    ({ tracking }) => tracking.keyCount,
  ),
  gauge(
    'certificate_expiry_timestamp_seconds',
    "Unix time at which each of this node's certificates expires.",
    ({ certificates }) =>
      certificates().map(({ use, expiresAtMs }) => [expiresAtMs / 1000, { use }]),
  ),
  gauge(
    'certificate_due',
    "Whether each of this node's certificates is overdue for renewal.",
    ({ certificates }) => certificates().map(({ use, isDue }) => [isDue ? 1 : 0, { use }]),
  ),
  counter('connections', 'Accepted client connections.', ({ stats }) => stats.connections),
  counter(
    'rejected_connections',
    'Rejected client connections.',
    ({ stats }) => stats.rejectedConnections,
  ),
  gauge(
    'clients_memory_max_bytes',
    'Memory budget of all clients (maxmemory-clients); 0 if there is none.',
    ({ budget }) => budget.bytesMax,
  ),
  gauge(
    'clients_memory_used_bytes',
    'Part of maxmemory-clients that clients use or have reserved.',
    ({ budget }) => budget.usedBytes,
  ),
  gauge(
    'clients_memory_largest_bytes',
    'Memory held by the largest client; 0 if none holds more than 64 KiB.',
    ({ budget }) => budget.largest[0]?.bytes ?? 0,
  ),
  gauge(
    'clients_memory_waiting',
    'Clients whose input is paused until client memory is available.',
    ({ budget }) => budget.waitingCount,
  ),
  counter(
    'evicted_clients',
    'Clients that were closed because of maxmemory-clients.',
    ({ stats }) => stats.evictedClients,
  ),
  counter(
    'published_messages_dropped',
    'Messages published on this node that may not have reached a node with subscribers.',
    ({ broadcast }) => broadcast.dropped,
  ),
  gauge(
    'published_messages_queued_bytes',
    'Messages from other nodes that are waiting to be delivered to subscribers on this node.',
    ({ peerMessages }) => peerMessages.bytes,
  ),
  counter('input_bytes', 'Bytes received from clients.', ({ stats }) => stats.inputBytes),
  counter('output_bytes', 'Bytes sent to clients.', ({ stats }) => stats.outputBytes),
  counter('commands', 'Executed commands, by name.', ({ usage }) =>
    [...usage.all].map(([command, { calls }]) => [calls, { command }]),
  ),
  counter('errors', 'Error replies, by their first word.', ({ stats }) =>
    [...stats.errorsByCode].map(([code, count]) => [count, { code }]),
  ),
  gauge(
    'event_loop_late_seconds',
    'Event loop delay, 99th percentile of the last 20 seconds.',
    ({ stats }) => stats.loopDelay.late.p99 / 1000,
  ),
  gauge('findings', 'Problems that this node currently reports, by check.', ({ diagnosis }) => {
    const found = diagnosis.problems();
    return problemNames.map((check) => [
      found.filter((each) => each.check === check).length,
      { check },
    ]);
  }),
  gauge(
    'disk_longest_write_seconds',
    'Slowest log write in the last few seconds, including any still in progress.',
    ({ group }) => group.health.own.worstDiskMs / 1000,
  ),
  gauge(
    'process_paused_ratio',
    'Share of the last 20 seconds in which the process was paused.',
    ({ group }) => group.health.own.pausedPercent / 100,
  ),
  gauge('process_resident_bytes', 'Resident memory of the process.', () => residentBytes()),
  gauge('disk_free_bytes', 'Free space on the data disk.', disk('freeBytes')),
  gauge('disk_total_bytes', 'Size of the data disk.', disk('totalBytes')),
  counter('process_cpu_seconds', 'CPU time of the process.', () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  }),
];

/** Upper bounds of the histogram buckets, in seconds. */
const bounds = [0.000016, 0.000064, 0.00025, 0.001, 0.004, 0.016, 0.064, 0.25, 1];

type Timed = readonly [histogram: LatencyHistogram, labels?: Labels];

interface TimeFamily {
  readonly name: string;
  readonly help: string;
  readonly timed: (server: Server) => readonly Timed[];
}

/** Latencies by command group. One histogram for each command would give thousands of lines. */
function commandTimes({ usage, table }: Server): readonly Timed[] {
  const groups = new Map<string, LatencyHistogram>();
  for (const [name, { histogram }] of usage.all) {
    if (histogram === null) continue;
    const group = table.named(name)!.group;
    const sum = groups.get(group) ?? new LatencyHistogram();
    sum.add(histogram);
    groups.set(group, sum);
  }
  return [...groups].map(([group, histogram]) => [histogram, { group }]);
}

const timeFamilies: readonly TimeFamily[] = [
  {
    name: 'tgcache_command_duration_seconds',
    help: 'Execution time of commands on this node, without waiting for the cluster.',
    timed: commandTimes,
  },
  {
    name: 'tgcache_raft_log_write_seconds',
    help: 'Time taken to sync a log write to disk.',
    timed: ({ report }) => (report.raftTimes === null ? [] : [[report.raftTimes.logWrites]]),
  },
  {
    name: 'tgcache_raft_commit_seconds',
    help: 'Time from proposing an entry on this node to committing it.',
    timed: ({ report }) => (report.raftTimes === null ? [] : [[report.raftTimes.commits]]),
  },
  {
    name: 'tgcache_raft_round_trip_seconds',
    help: 'Round-trip time of heartbeats from this leader, by peer.',
    timed: ({ report }) =>
      [...(report.raftTimes?.roundTrips ?? [])].map(([peer, histogram]) => [histogram, { peer }]),
  },
];

function bucketsOf([histogram, labels = {}]: Timed): Series[] {
  const value = (part: string, number: number, more: Labels = {}) => ({
    suffix: `_${part}`,
    value: number,
    labels: { ...labels, ...more },
  });
  return [
    ...bounds.map((le) => value('bucket', histogram.atMost(le * 1e6), { le })),
    value('bucket', histogram.total, { le: '+Inf' }),
    value('sum', histogram.totalUs / 1e6),
    value('count', histogram.total),
  ];
}

function familyOf({ samples, ...about }: Metric): MetricFamily {
  const all: readonly Sample[] = typeof samples === 'number' ? [[samples]] : (samples ?? []);
  return { ...about, series: all.map(([value, labels = {}]) => ({ value, labels })) };
}

function textOf(server: Server, added: readonly Metric[]): string {
  const histograms = timeFamilies.map(({ name, help, timed }) => {
    return { name, help, type: 'histogram', series: timed(server).flatMap(bucketsOf) };
  });
  const metrics = [...families.map((family) => family(server)), ...added];
  return metricsText([...metrics.map(familyOf), ...histograms]);
}

async function sendMetrics(exchange: Exchange, sources: readonly MetricSource[]): Promise<void> {
  const { response, server } = exchange;
  const added = await Promise.all(sources.map(async (source) => source(exchange)));
  sendText(response, 200, metricsContentType, textOf(server, added.flat()));
}

/**
 * Renders the metrics once before the node serves requests, because the first time takes longest.
 */
export function prepareMetrics(server: Server): void {
  textOf(server, []);
}

export function metricsRoute(sources: readonly MetricSource[]): Route {
  return {
    method: 'GET',
    path: '/metrics',
    isForMonitoring: true,
    operation: 'getMetrics',
    allowsProvisional: true,
    about: 'The metrics of this node, for Prometheus.',
    access: 'user',
    rights: ['info'],
    parameters: [],
    gives: { type: 'text/plain' },
    answers: {
      200: 'The metrics.',
    },
    handle: (exchange) => sendMetrics(exchange, sources),
  };
}
