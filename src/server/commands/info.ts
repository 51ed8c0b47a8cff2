/** INFO. Redis's sections and fields come first, in Redis's order, followed by tgcache's own. */

import { arch, platform, release, totalmem } from 'node:os';
import type { Group } from '../../group/group.js';
import type { GroupReport, KeyspaceInfo } from '../../group/group-report.js';
import type { CertificateFacts, LeaseReport } from '../../group/node-reports.js';
import { redisNodeId, replicaNodes, seenBy, selfNode } from '../../group/nodes.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import { sharedValue } from '../../group/shared-values.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { SettingsAccess } from '../../settings/settings-access.js';
import { ownShard } from '../../statemachine/api/shards.js';
import { version } from '../../version.js';
import type { Acl } from '../acl/acl.js';
import type { ActiveClients } from '../clients/active-clients.js';
import type { Client } from '../clients/client.js';
import type { ClientPause } from '../clients/client-pause.js';
import type { ClientsBudget } from '../clients/memory/budget.js';
import type { Diagnosis } from '../diagnosis/diagnosis.js';
import type { InfoFields as Fields, InfoAddition } from '../extension.js';
import type { Extensions } from '../extensions.js';
import type { LiveSettings } from '../live-settings.js';
import { type LocalSpec, local } from '../local-spec.js';
import type { MachineUsage } from '../metrics/machine-usage.js';
import { memoryStats } from '../metrics/memory.js';
import type { ServerStats } from '../metrics/stats.js';
import type { UsageMeter } from '../metrics/usage.js';
import type { PubSub } from '../pushes/pubsub.js';
import type { Tracking } from '../pushes/tracking.js';
import type { ShownRole } from '../shown-role.js';
import { SectionText } from './info-text.js';
import { moduleInfo } from './modules.js';
import { type LogRewrite, lastSaveSeconds } from './persistence.js';

export interface InfoCommandParts {
  readonly nodeId: string;
  readonly configFile: string | null;
  readonly listensAt: { readonly port: number; readonly tlsPort: number };
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly report: GroupReport;
  readonly settings: SettingsAccess;
  readonly clock: Clock;
  readonly clients: ReadonlyMap<number, Client>;
  readonly activeClients: ActiveClients;
  readonly budget: ClientsBudget;
  readonly shownRole: ShownRole;
  readonly live: LiveSettings;
  readonly acl: Acl;
  readonly stats: ServerStats;
  readonly logRewrite: LogRewrite;
  readonly machineUsage: MachineUsage;
  readonly usage: UsageMeter;
  readonly diagnosis: Diagnosis;
  readonly pause: ClientPause;
  readonly pubsub: PubSub;
  readonly tracking: Tracking;
  readonly extensions: Extensions;
  readonly certificates: () => readonly CertificateFacts[];
  readonly ioCpuUsage: () => NodeJS.CpuUsage | null;
}

interface Section {
  readonly title: string;
  /** True if INFO without arguments includes the section. */
  readonly byDefault: boolean;
  readonly fields: (parts: InfoCommandParts, client: Client) => Fields;
  readonly text: SectionText;
}

function section(title: string, fields: Section['fields'], byDefault = true): Section {
  return { title, byDefault, fields, text: new SectionText(title) };
}

const ownSections: readonly Section[] = [
  section('Server', server),
  section('Clients', clientStats),
  section('Memory', memory),
  section('Persistence', persistence),
  section('Stats', stats),
  section('Replication', replication),
  section('CPU', cpu),
  section('Modules', ({ extensions }) => moduleInfo(extensions)),
  section('Commandstats', commandstats, false),
  section('Errorstats', errorstats),
  section('Latencystats', latencystats, false),
  section('Cluster', ({ live, group }) => {
    const { state } = group.state.shards;
    const shard = state === null ? {} : { shard_name: ownShard(state).name, shard_id: state.id };
    return [['cluster_enabled', live.isStandalone ? 0 : 1], ...Object.entries(shard)];
  }),
  section('Keyspace', keyspace),
  section('TLS', tls),
  section('Raft', ({ report }) => [...report.raftInfo(), ...leaseFields(report.leases())]),
  section(
    'Findings',
    ({ diagnosis }, client) =>
      diagnosis.problems(client).map((each, at) => [`finding${at}`, JSON.stringify(each)]),
    false,
  ),
  section(
    'Notices',
    ({ diagnosis }, client) =>
      diagnosis.notices(client).map((each, at) => [`notice${at}`, JSON.stringify(each)]),
    false,
  ),
];

export function infoCommands(parts: InfoCommandParts): LocalSpec[] {
  const described = {
    group: 'server',
    acl: ['slow', 'dangerous'],
    flags: ['loading', 'stale'],
    summary: "Reports this node's state and counters, by section.",
    syntax: '[section [section ...]]',
  } as const;
  const sections = withAdditions(parts.extensions.all.flatMap(({ info = [] }) => info));
  const withoutArguments = sections.map((each) =>
    each.title === 'Memory' ? sampled(parts, each) : each,
  );
  const run: LocalSpec['run'] = (client, args, reply) =>
    info(parts, args.count === 1 ? withoutArguments : sections, client, args, reply);
  return [local('info', -1, described, run)];
}

/**
 * Measuring memory is the most expensive part of a plain INFO, which some applications send for
 * every page. The result is reused until the data or a setting changes, or the periodic checks run.
 */
function sampled({ group, live }: InfoCommandParts, { title, fields }: Section): Section {
  let sample: { readonly index: number; readonly fields: Fields } | null = null;
  live.onRefresh(() => {
    sample = null;
  });
  return section(title, (parts, client) => {
    const index = group.appliedIndex;
    if (sample?.index !== index) sample = { index, fields: [...fields(parts, client)] };
    return sample.fields;
  });
}

/** Adds the features' fields to their sections, following the field named `after` or at the end. */
function withAdditions(additions: readonly InfoAddition[]): readonly Section[] {
  const sections = new Map(ownSections.map((each) => [each.title, each]));
  for (const { section: title, after, fields } of additions) {
    const before = sections.get(title) ?? section(title, () => []);
    const joined: Section['fields'] = (parts, client) => {
      const all = [...before.fields(parts, client)];
      const at = all.findIndex(([name]) => name === after);
      all.splice(at < 0 ? all.length : at + 1, 0, ...fields());
      return all;
    };
    sections.set(title, section(title, joined, before.byDefault));
  }
  return [...sections.values()];
}

/**
 * `all` and `everything` are equal here, because in Redis they differ only in the sections of
 * modules.
 */
function isWanted({ title, byDefault }: Section, wanted: ReadonlySet<string>): boolean {
  if (wanted.size === 0) return byDefault;
  if (wanted.has('all') || wanted.has('everything') || wanted.has(title.toLowerCase())) return true;
  return byDefault && wanted.has('default');
}

function info(
  parts: InfoCommandParts,
  sections: readonly Section[],
  client: Client,
  args: Args,
  reply: ReplySink,
): void {
  const wanted = new Set<string>();
  for (let index = 1; index < args.count; index++) wanted.add(args.text(index).toLowerCase());
  const shown: string[] = [];
  for (const each of sections) {
    if (isWanted(each, wanted)) shown.push(each.text.format(each.fields(parts, client)));
  }
  reply.verbatim('txt', shown.join('\r\n'));
}

/** The version of Redis whose behaviour tgcache implements. */
export const redisVersion = '7.4.0';

const system = `${platform()} ${release()} ${arch()}`;
const systemBytes = totalmem();
const KiB = 1024;
/** The memory that is charged for each key in addition to its bytes (docs/operate/eviction.md). */
const keyOverheadBytes = 56;

function server(parts: InfoCommandParts): Fields {
  const uptime = Math.floor((parts.clock.wallMs() - parts.stats.startedAtMs) / 1000);
  return [
    ['redis_version', redisVersion],
    ['redis_git_sha1', '00000000'],
    ['redis_git_dirty', 0],
    ['redis_build_id', '0'],
    ['redis_mode', parts.live.isStandalone ? 'standalone' : 'cluster'],
    ['os', system],
    ['arch_bits', 64],
    ['monotonic_clock', 'process.hrtime'],
    ['multiplexing_api', 'libuv'],
    ['process_id', process.pid],
    ['process_supervised', 'no'],
    ['run_id', redisNodeId(parts.nodeId)],
    ['tcp_port', parts.listensAt.port || parts.listensAt.tlsPort],
    ['server_time_usec', Math.floor(parts.clock.wallMs() * 1000)],
    ['uptime_in_seconds', uptime],
    ['uptime_in_days', Math.floor(uptime / 86_400)],
    ['hz', 10],
    ['configured_hz', 10],
    ['executable', process.execPath],
    ['config_file', parts.configFile ?? ''],
    ['io_threads_active', 0],
    ['availability_zone', selfNode(parts.group)?.zone ?? ''],
    ['node_version', process.version],
    ['tgcache_node', parts.nodeId],
    ['tgcache_version', version],
  ];
}

/** Reports on read leases. */
function leaseFields({ isHeld, reads, holders, waitedMs }: LeaseReport): Fields {
  return [
    ['lease_held', isHeld ? 1 : 0],
    ['lease_reads', reads],
    ['lease_holders', holders.join()],
    [
      'lease_waits_ms',
      Object.entries(waitedMs)
        .map(([id, ms]) => `${id}=${ms}`)
        .join(),
    ],
  ];
}

function clientStats(parts: InfoCommandParts): Fields {
  const { clients, live, tracking, pause } = parts;
  let limited = 0;
  let blocked = 0;
  let watching = 0;
  let listening = 0;
  let mostInput = 0;
  let mostOutput = 0;
  const watched = new Set<string>();
  for (const client of parts.activeClients.values()) {
    const { stall, session, subscriptions } = client;
    if (stall === 'wait' || session.blocked !== null) blocked++;
    if (session.blocked?.isLimited === true) limited++;
    if (session.watchCount > 0) watching++;
    for (const name of session.transaction.watchedNames) watched.add(name);
    if (subscriptions.any) listening++;
    mostInput = Math.max(mostInput, client.buffers.queryBytes);
    mostOutput = Math.max(mostOutput, client.buffers.outputBytes);
  }
  return [
    ['connected_clients', clients.size],
    ['cluster_connections', 0],
    ['maxclients', live.maxclients],
    ['client_recent_max_input_buffer', mostInput],
    ['client_recent_max_output_buffer', mostOutput],
    ['blocked_clients', blocked],
    ['tracking_clients', tracking.clientCount],
    ['pubsub_clients', listening],
    ['watching_clients', watching],
    ['clients_in_timeout_table', limited],
    ['total_watched_keys', watched.size],
    ['paused_reason', pause.kind === null ? 'none' : 'client_pause'],
    ['paused_actions', pause.kind ?? 'none'],
    ['paused_timeout_milliseconds', pause.leftMs],
  ];
}

/** The memory of the Lua engine itself is part of the process and is not measured separately. */
function scripting({ report }: InfoCommandParts): Fields {
  const { scripts, scriptBytes, libraries, functions, libraryBytes } = report.scriptsInfo();
  return [
    ['used_memory_lua', 0],
    ['used_memory_vm_eval', 0],
    ['used_memory_scripts_eval', scriptBytes],
    ['number_of_cached_scripts', scripts],
    ['number_of_functions', functions],
    ['number_of_libraries', libraries],
    ['used_memory_vm_functions', 0],
    ['used_memory_vm_total', 0],
    ['used_memory_functions', libraryBytes],
    ['used_memory_scripts', scriptBytes + libraryBytes],
  ];
}

/**
 * `used_memory` is what `maxmemory` limits (keys, values, 56 bytes per key, and indexes). As in
 * Redis, it also includes deleted data that hasn't been freed yet.
 */
function memory(parts: InfoCommandParts): Fields {
  const measured = memoryStats(parts);
  const { usedBytes, unfreedBytes, allocatedBytes, protectedBytes, unevictableBytes, keys } =
    parts.report.keyspaceInfo();
  const used = usedBytes + unfreedBytes + parts.extensions.usedBytes;
  const setting = (name: string) =>
    sharedValue(parts.sharedSettings, name) ?? parts.settings.redisValue(name) ?? '';
  const { maxmemory } = parts.report.memory;
  const isLimited = maxmemory > 0 || Number(setting('maxkeys')) > 0;
  const policy = setting('maxmemory-policy');
  // Programs read `maxmemory_policy` to learn whether their keys are safe, and warn or change the
  // policy unless it's `noeviction`. Their keys are safe under the default, and without a limit.
  const isPolicyShown = isLimited && policy !== 'reloadable-tlru';
  const { stats } = parts;
  const peak = Math.max(stats.peakDatasetBytes, used);
  const overhead = keys * keyOverheadBytes;
  const once = parts.report.onceInfo();
  return [
    ...sized('used_memory', used),
    ...sized('used_memory_rss', measured.resident),
    ...sized('used_memory_peak', peak),
    ['used_memory_peak_perc', percent(used, peak)],
    ['used_memory_overhead', overhead],
    ['used_memory_startup', 0],
    ['used_memory_dataset', usedBytes - overhead],
    ['used_memory_dataset_perc', percent(usedBytes - overhead, used)],
    ['used_memory_unfreed', unfreedBytes],
    ['used_memory_kept', protectedBytes],
    ['used_memory_unevictable', unevictableBytes],
    ...sized('used_memory_allocated', allocatedBytes),
    ['allocator_allocated', measured.used],
    ['allocator_active', measured.reserved],
    ['allocator_resident', measured.resident],
    ...sized('total_system_memory', systemBytes),
    ...sized('maxmemory', maxmemory),
    ['maxmemory_policy', isPolicyShown ? policy : 'noeviction'],
    ['tgcache_maxmemory_policy', policy],
    ...memoryPlan(parts),
    ...scripting(parts),
    ['once_sessions', once.sessions],
    ['used_memory_once', once.bytes],
    ['allocator_frag_ratio', (measured.reserved / measured.used).toFixed(2)],
    ['allocator_frag_bytes', measured.reserved - measured.used],
    ['allocator_rss_ratio', (measured.resident / measured.reserved).toFixed(2)],
    ['allocator_rss_bytes', measured.resident - measured.reserved],
    ['rss_overhead_ratio', '1.00'],
    ['rss_overhead_bytes', 0],
    ['mem_fragmentation_ratio', (measured.resident / measured.used).toFixed(2)],
    ['mem_fragmentation_bytes', measured.resident - measured.used],
    ['mem_not_counted_for_evict', 0],
    ['mem_replication_backlog', 0],
    ['mem_total_replication_buffers', 0],
    ['mem_clients_slaves', 0],
    ['mem_clients_normal', measured.clients],
    ...clientsBudget(parts),
    ['mem_cluster_links', 0],
    ['mem_aof_buffer', 0],
    ['mem_allocator', 'v8'],
    ['active_defrag_running', 0],
    ['lazyfree_pending_objects', parts.group.keyspace().stats.unfreedKeys],
    ['lazyfreed_objects', 0],
    ['heap_and_external_memory', measured.used],
    ['heap_and_external_memory_peak', measured.peak],
  ];
}

/** Reports how this node's memory limit is divided, and how much data it can hold. */
function memoryPlan({ report, group }: InfoCommandParts): [string, string | number][] {
  const { limitBytes, shares, warning } = report.memory.facts();
  const { memoryBytes, memoryBytesMax, valueBytesMax } = group.keyspace().capacity;
  const orZero = (bytes: number) => (Number.isFinite(bytes) ? bytes : 0);
  return [
    ['maxmemory_auto', Number(report.memory.isAuto)],
    ...sized('memory_limit', limitBytes),
    ...Object.entries(shares).map(([name, bytes]): [string, number] => [
      `memory_share_${name}`,
      bytes,
    ]),
    ['memory_capacity', orZero(memoryBytesMax)],
    ['memory_capacity_used', Math.max(0, Math.ceil(memoryBytes))],
    ['memory_value_max', orZero(valueBytesMax)],
    ['memory_command_max', orZero(group.keyspace().budget.bytesMax)],
    ['memory_warning', warning ?? ''],
  ];
}

function clientsBudget({ budget }: InfoCommandParts): [string, string | number][] {
  return [
    ...sized('maxmemory_clients', budget.bytesMax),
    ['mem_clients_budget_used', budget.usedBytes],
    ['mem_clients_waiting', budget.waitingCount],
    ...budget.largest.map(({ id, bytes }, at): [string, string] => [
      `mem_clients_largest${at}`,
      `id=${id},bytes=${bytes}`,
    ]),
  ];
}

function sized(name: string, bytes: number): [string, string | number][] {
  return [
    [name, bytes],
    [`${name}_human`, human(bytes)],
  ];
}

/** Formats a size like bytesToHuman in Redis. */
function human(bytes: number): string {
  if (bytes < KiB) return `${bytes}B`;
  let unit = -1;
  let size = bytes;
  for (; size >= KiB && unit < 3; unit++) size /= KiB;
  return `${size.toFixed(2)}${'KMGT'[unit]}`;
}

function percent(part: number, whole: number): string {
  return `${(whole === 0 ? 0 : (part * 100) / whole).toFixed(2)}%`;
}

export function isLoading({ report }: Pick<InfoCommandParts, 'report'>): boolean {
  return report.loadingInfo() !== null;
}

/** Like Redis, includes these fields only while the node loads its data. */
function loading({ report, clock }: InfoCommandParts): Fields {
  const info = report.loadingInfo();
  if (info === null) return [];
  const { startedAtMs, totalBytes, loadedBytes } = info;
  const share = totalBytes === 0 ? 0 : loadedBytes / totalBytes;
  const elapsedMs = clock.wallMs() - startedAtMs;
  const leftMs = share === 0 ? 0 : Math.max(0, elapsedMs / share - elapsedMs);
  return [
    ['loading_start_time', Math.floor(startedAtMs / 1000)],
    ['loading_total_bytes', totalBytes],
    ['loading_rdb_used_mem', 0],
    ['loading_loaded_bytes', loadedBytes],
    ['loading_loaded_perc', (share * 100).toFixed(2)],
    ['loading_eta_seconds', Math.round(leftMs / 1000)],
  ];
}

/**
 * Snapshots correspond to the RDB files of Redis and the log to its AOF. Every acknowledged write
 * is in the log on disk.
 */
function persistence(parts: InfoCommandParts): Fields {
  const { report } = parts;
  const { lastMs, currentMs, taken, changes, failed, earliest } = report.snapshotInfo();
  const seconds = (ms: number) => (ms < 0 ? -1 : Math.floor(ms / 1000));
  return [
    ['loading', isLoading(parts) ? 1 : 0],
    ['async_loading', 0],
    ['current_cow_peak', 0],
    ['current_cow_size', 0],
    ['current_cow_size_age', 0],
    ['current_fork_perc', '0.00'],
    ['current_save_keys_processed', 0],
    ['current_save_keys_total', 0],
    ['rdb_changes_since_last_save', changes],
    ['rdb_bgsave_in_progress', currentMs < 0 ? 0 : 1],
    ['rdb_last_save_time', lastSaveSeconds(parts)],
    ['rdb_last_bgsave_status', failed ? 'err' : 'ok'],
    ['rdb_last_bgsave_time_sec', seconds(lastMs)],
    ['rdb_current_bgsave_time_sec', seconds(currentMs)],
    ['rdb_saves', taken],
    ['rdb_last_cow_size', 0],
    ['rdb_last_load_keys_expired', 0],
    ['rdb_last_load_keys_loaded', 0],
    ['aof_enabled', 1],
    ['aof_rewrite_in_progress', parts.logRewrite.isRunning ? 1 : 0],
    ['aof_rewrite_scheduled', 0],
    ['aof_last_rewrite_time_sec', -1],
    ['aof_current_rewrite_time_sec', parts.logRewrite.isRunning ? seconds(currentMs) : -1],
    ['aof_last_bgrewrite_status', 'ok'],
    ['aof_last_write_status', parts.group.health.space.isMajorityFull ? 'err' : 'ok'],
    ['aof_last_cow_size', 0],
    ['module_fork_in_progress', 0],
    ['module_fork_last_cow_size', 0],
    ['storage', parts.settings.redisValue('storage') ?? ''],
    // The oldest recoverable state is the one just after `earliest`, which is why we add 1.
    ['extract_earliest_index', earliest === null ? -1 : earliest.index + 1],
    ['extract_earliest_time', earliest === null ? -1 : Math.floor(earliest.unixMs / 1000) + 1],
    ['disk_free_bytes', parts.machineUsage.disk?.freeBytes ?? 0],
    ['disk_total_bytes', parts.machineUsage.disk?.totalBytes ?? 0],
    ...loading(parts),
  ];
}

/** The I/O processes count as children. The main thread isn't measured separately. */
function cpu({ ioCpuUsage }: InfoCommandParts): Fields {
  const { system, user } = process.cpuUsage();
  const children = ioCpuUsage() ?? { system: 0, user: 0 };
  return [
    ['used_cpu_sys', (system / 1e6).toFixed(6)],
    ['used_cpu_user', (user / 1e6).toFixed(6)],
    ['used_cpu_sys_children', (children.system / 1e6).toFixed(6)],
    ['used_cpu_user_children', (children.user / 1e6).toFixed(6)],
    ['used_cpu_sys_main_thread', (system / 1e6).toFixed(6)],
    ['used_cpu_user_main_thread', (user / 1e6).toFixed(6)],
  ];
}

function expiryStats(ofKeys: KeyspaceInfo): Fields {
  return [
    ['expired_subkeys', ofKeys.expiredMembers],
    ['expired_subkeys_active', ofKeys.activelyExpiredMembers],
    ['expired_keys', ofKeys.expired],
    ['expired_keys_active', ofKeys.activelyExpired],
    ['expired_stale_perc', '0.00'],
    ['expired_time_cap_reached_count', 0],
    ['expire_cycle_cpu_milliseconds', 0],
  ];
}

function stats(parts: InfoCommandParts): Fields {
  const { stats: counted, report, pubsub, tracking } = parts;
  const { denied } = parts.acl.log;
  const ofKeys = report.keyspaceInfo();
  const { evicted, evictedWithoutTtl, hits, misses } = ofKeys;
  const delay = counted.loopDelay.late;
  return [
    ['total_connections_received', counted.connections],
    ['total_commands_processed', counted.commands],
    ['instantaneous_ops_per_sec', Math.round(counted.rate('commands'))],
    ['total_net_input_bytes', counted.inputBytes],
    ['total_net_output_bytes', counted.outputBytes],
    ['total_net_repl_input_bytes', 0],
    ['total_net_repl_output_bytes', 0],
    ['instantaneous_input_kbps', (counted.rate('inputBytes') / KiB).toFixed(2)],
    ['instantaneous_output_kbps', (counted.rate('outputBytes') / KiB).toFixed(2)],
    ['instantaneous_input_repl_kbps', '0.00'],
    ['instantaneous_output_repl_kbps', '0.00'],
    ['rejected_connections', counted.rejectedConnections],
    ['sync_full', 0],
    ['sync_partial_ok', 0],
    ['sync_partial_err', 0],
    ...expiryStats(ofKeys),
    ['evicted_keys', evicted],
    ['evicted_keys_without_ttl', evictedWithoutTtl],
    ['blessed_keys', ofKeys.blessedKeys],
    ['evicted_clients', counted.evictedClients],
    ['total_eviction_exceeded_time', 0],
    ['current_eviction_exceeded_time', 0],
    ['keyspace_hits', hits],
    ['keyspace_misses', misses],
    ['pubsub_channels', pubsub.nameCount('channels')],
    ['pubsub_patterns', pubsub.nameCount('patterns')],
    ['pubsubshard_channels', pubsub.nameCount('shards')],
    ['latest_fork_usec', 0],
    ['total_forks', 0],
    ['migrate_cached_sockets', 0],
    ['slave_expires_tracked_keys', 0],
    ['active_defrag_hits', 0],
    ['active_defrag_misses', 0],
    ['active_defrag_key_hits', 0],
    ['active_defrag_key_misses', 0],
    ['total_active_defrag_time', 0],
    ['current_active_defrag_time', 0],
    ['tracking_total_keys', tracking.keyCount],
    ['tracking_total_items', tracking.itemCount],
    ['tracking_total_bytes', tracking.tableBytes],
    ['tracking_total_prefixes', tracking.prefixCount],
    ['unexpected_error_replies', 0],
    ['total_error_replies', counted.errors + counted.caughtErrors],
    ['dump_payload_sanitizations', 0],
    ['total_reads_processed', counted.reads],
    ['total_writes_processed', counted.writes],
    ['io_threaded_reads_processed', 0],
    ['io_threaded_writes_processed', 0],
    ['client_query_buffer_limit_disconnections', counted.inputDisconnections],
    ['client_output_buffer_limit_disconnections', counted.outputDisconnections],
    ['reply_buffer_shrinks', 0],
    ['reply_buffer_expands', 0],
    ['acl_access_denied_auth', denied.auth],
    ['acl_access_denied_cmd', denied.command],
    ['acl_access_denied_key', denied.key],
    ['acl_access_denied_channel', denied.channel],
    ['eventloop_delay_p99_ms', delay.p99.toFixed(1)],
    ['eventloop_delay_max_ms', delay.max.toFixed(1)],
  ];
}

function replication(parts: InfoCommandParts, client: Client): Fields {
  const { report, nodeId } = parts;
  const group = seenBy(client, parts.group);
  const { isStandalone } = parts.live;
  const isMaster = parts.shownRole.isMasterFor(client);
  const nodes = group.nodes();
  const leaderId = group.leader()?.id;
  const leader = nodes.find(({ id }) => id === leaderId);
  const offset = nodes.find(({ self }) => self)?.offset ?? 0;
  const received = report.receivedBytes();
  const fields: [string, string | number][] = [['role', isMaster ? 'master' : 'slave']];
  if (!isMaster) {
    fields.push(
      ['master_host', leader?.host ?? ''],
      ['master_port', leader?.port ?? 0],
      ['master_link_status', leader?.connected === true ? 'up' : 'down'],
      ['master_last_io_seconds_ago', leader?.connected === true ? 0 : -1],
      ['master_sync_in_progress', received !== null || isLoading(parts) ? 1 : 0],
      ['slave_read_repl_offset', offset],
      ['slave_repl_offset', offset],
      ['slave_priority', 100],
      ['slave_read_only', 1],
    );
  }
  if (received !== null) {
    fields.push(
      ['master_sync_read_bytes', received],
      ['master_sync_loaded_bytes', report.restoredBytes()],
    );
  }
  const replicas = group.isLeader && !isStandalone ? replicaNodes(group) : [];
  fields.push(['connected_slaves', replicas.filter((node) => node.connected).length]);
  for (const [at, node] of replicas.entries()) {
    const state = node.connected ? 'online' : 'offline';
    const address = `ip=${node.host},port=${node.port}`;
    fields.push([`slave${at}`, `${address},state=${state},offset=${node.offset},lag=0`]);
  }
  fields.push(
    ['master_failover_state', 'no-failover'],
    ['master_replid', redisNodeId(`replication of ${leader?.id ?? nodeId}`)],
    ['master_replid2', '0'.repeat(40)],
    ['master_repl_offset', leader?.offset ?? offset],
    ['second_repl_offset', -1],
    ['repl_backlog_active', 0],
    ['repl_backlog_size', 0],
    ['repl_backlog_first_byte_offset', 0],
    ['repl_backlog_histlen', 0],
  );
  return fields;
}

const certificateNames = { server: 'server', client: 'client', authority: 'ca' } as const;

/** The fields of Valkey. They are absent if the node does not use TLS. */
function tls({ certificates, clock }: InfoCommandParts): Fields {
  return certificates().flatMap(({ use, serial, expiresAtMs }) => {
    const name = `tls_${certificateNames[use]}_cert`;
    const seconds = Math.floor((expiresAtMs - clock.wallMs()) / 1000);
    return [[`${name}_serial`, serial] as const, [`${name}_expires_in_seconds`, seconds] as const];
  });
}

function commandstats({ usage }: InfoCommandParts): Fields {
  return [...usage.all].map(([name, { calls, microseconds, rejected, failed }]) => {
    const each = calls === 0 ? 0 : microseconds / calls;
    return [
      `cmdstat_${name}`,
      `calls=${calls},usec=${Math.round(microseconds)},usec_per_call=${each.toFixed(2)},` +
        `rejected_calls=${rejected},failed_calls=${failed}`,
    ];
  });
}

function errorstats({ stats: counted }: InfoCommandParts): Fields {
  return [...counted.errorsByCode].map(([code, count]) => [`errorstat_${code}`, `count=${count}`]);
}

function latencystats({ usage, settings }: InfoCommandParts): Fields {
  const wanted = settings.redisValue('latency-tracking-info-percentiles') ?? '';
  const percents = wanted.split(' ').filter((word) => word !== '');
  return [...usage.all].flatMap(([name, { histogram }]) => {
    if (histogram === null) return [];
    const shown = percents.map(
      (percent) => `p${percent}=${histogram.percentile(Number(percent)).toFixed(3)}`,
    );
    return [[`latency_percentiles_usec_${name}`, shown.join(',')] as const];
  });
}

function keyspace({ report }: InfoCommandParts): Fields {
  return report
    .keyspaceInfo()
    .databases.map(({ database, keys, keysWithTtl, timedValues }) => [
      `db${database}`,
      `keys=${keys},expires=${keysWithTtl},avg_ttl=0,subexpiry=${timedValues}`,
    ]);
}
