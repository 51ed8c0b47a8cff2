/** When each Prometheus alert fires. `npm run docs` generates alerts.yml from these. */
import type { ProblemName } from '../../../src/group/health-checks.js';

export interface Alert {
  readonly alert: string;
  /** The health checks that detect the same problem. */
  readonly checks?: readonly ProblemName[];
  /** Defaults to a finding of any of the checks. */
  readonly expr?: string;
  /** Explains the expression to an operator who edits the rules. */
  readonly comment?: string;
  readonly for?: string;
  readonly severity: 'critical' | 'warning';
  readonly summary: string;
  /** Defaults to the first check's remedy. */
  readonly action?: string;
  /** Defaults to the reference page of findings and alerts. */
  readonly manual?: string;
}

export const alerts: readonly Alert[] = [
  {
    alert: 'TgcacheNodeDown',
    checks: ['unreachable'],
    expr: 'up{job="tgcache"} == 0',
    for: '1m',
    severity: 'critical',
    summary: "Prometheus can't scrape {{ $labels.instance }}",
    action:
      'If the node is running, check the network, the monitoring password and its log. ' +
      'Otherwise, start it, or replace it if its disk is lost.',
    manual: 'docs/operate/members.md#replace-a-lost-node',
  },
  {
    alert: 'TgcacheNoLeader',
    checks: ['no-leader'],
    expr: 'sum by (cluster) (tgcache_raft_leader) == 0 or absent(tgcache_raft_leader)',
    for: '30s',
    severity: 'critical',
    summary: 'None of the nodes that Prometheus can scrape is the leader',
    action:
      'If cluster status shows a leader, fix the scrape. Otherwise, start nodes until a ' +
      'majority is running. Use recover only if the majority is permanently lost.',
    manual: 'docs/operate/troubleshooting.md#there-is-no-leader',
  },
  {
    alert: 'TgcacheMemberReplaced',
    expr: 'max by (cluster) (tgcache_replaced_members) > 0',
    severity: 'warning',
    summary: 'A spare has replaced a lost member',
    action: 'Repair the lost machine, or set up another spare and run member remove.',
    manual: 'docs/operate/production.md#spare-nodes',
  },
  {
    alert: 'TgcacheNodeBehind',
    checks: ['lagging'],
    expr:
      'tgcache_raft_applied_index < on (cluster) group_left() max by (cluster) ' +
      '(tgcache_raft_applied_index offset 2m)',
    comment: 'The newest entry of two minutes ago is still missing.',
    for: '5m',
    severity: 'warning',
    summary: '{{ $labels.instance }} is more than two minutes behind',
    action: "Check the node's CPU, disk, network and log.",
  },
  {
    alert: 'TgcacheClockWrong',
    checks: ['clock'],
    for: '1m',
    severity: 'warning',
    summary: "The clock on {{ $labels.instance }} differs from the other nodes' clocks",
  },
  {
    alert: 'TgcacheLeaderChanges',
    expr: 'max by (cluster) (increase(tgcache_raft_leader_changes_total[15m])) > 5',
    severity: 'warning',
    summary: 'The leader is changing frequently',
    action:
      "Check the disks and the network. The console's Nodes page and /v1/cluster/leaders show " +
      'the reason for each change.',
  },
  {
    alert: 'TgcacheBackupOld',
    expr:
      'min by (cluster) (tgcache_backup_age_seconds) > 2 * clamp_min( min by (cluster) ' +
      '(tgcache_backup_interval_seconds and tgcache_node_backup_age_seconds) or min by ' +
      '(cluster) (tgcache_backup_interval_seconds), 600)',
    comment: 'Nodes with backup-dir decide the interval.',
    for: '1h',
    severity: 'warning',
    summary: 'The latest backup is more than two backup intervals old',
    action: 'Set backup-dir and backup-interval, or check the log to see why backups are failing.',
    manual: 'docs/operate/backups.md#regular-backups',
  },
  {
    alert: 'TgcacheBackupFails',
    checks: ['backup'],
    for: '1h',
    severity: 'warning',
    summary: '{{ $labels.instance }} has missed a backup',
    manual: 'docs/operate/backups.md#regular-backups',
  },
  {
    alert: 'TgcacheUploadFails',
    expr: 'node_systemd_unit_state{name="tgcache-backup.service", state="failed"} == 1',
    comment: 'This needs a node exporter with --collector.systemd on the machine of the timer.',
    severity: 'warning',
    summary: 'The last backup from {{ $labels.instance }} to object storage failed',
    action: 'Run journalctl --unit tgcache-backup to see why.',
  },
  {
    alert: 'TgcacheCertificateExpires',
    checks: ['certificate'],
    expr: 'tgcache_certificate_due == 1',
    severity: 'warning',
    summary: 'The {{ $labels.use }} certificate on {{ $labels.instance }} expires soon',
    manual: 'docs/operate/tls.md#renewal',
  },
  {
    alert: 'TgcacheLinkBehind',
    checks: ['link'],
    expr: 'tgcache_link_connected == 0 or tgcache_link_behind_seconds > 30',
    for: '1m',
    severity: 'warning',
    summary: 'The link {{ $labels.link }} is paused, interrupted, refused or 30 seconds behind',
    manual: 'docs/scale/regions.md#lineages',
  },
  {
    alert: 'TgcacheRelayBehind',
    checks: ['relay'],
    expr:
      'max by (db, prefix) (tgcache_relay_overdue ' +
      'and on (instance) tgcache_raft_leader == 1) > 0',
    for: '1m',
    severity: 'warning',
    summary: 'Reads under {{ $labels.prefix }} miss, because its relay is behind',
    manual: 'docs/develop/postgresql.md#when-the-relay-falls-behind',
  },
  {
    alert: 'TgcacheSlotsUnserved',
    checks: ['unserved-slots'],
    expr: 'max(tgcache_shard_unserved_slots) > 0',
    for: '30s',
    severity: 'critical',
    summary: "Some slots belong to a shard that can't be reached, has no leader or needs repair",
    manual: 'docs/scale/shard-recovery.md#after-a-loss',
  },
  {
    alert: 'TgcacheSlotsContested',
    expr: 'max(tgcache_shard_contested_slots) > 0',
    for: '30s',
    severity: 'critical',
    summary: 'Two shards claim the same slots',
    action: 'Run shard repair --dry-run to see which keys would be dropped, then run shard repair.',
    manual: 'docs/scale/shard-recovery.md#if-two-shards-claim-a-slot',
  },
  {
    alert: 'TgcacheMoveStuck',
    expr: 'max(tgcache_shard_move_idle_seconds) > 300',
    for: '30s',
    severity: 'warning',
    summary: 'A slot migration is stuck',
    action: 'Run shard status to see what the migration is waiting for.',
  },
  {
    alert: 'TgcacheShardUsersDiffer',
    expr: 'max(tgcache_shards_with_other_users) > 0',
    for: '5m',
    severity: 'critical',
    summary: 'The shards have different users',
    action: 'Run shard status to see which users differ, and shard share to keep them in sync.',
    manual: 'docs/scale/shard-administration.md',
  },
  {
    alert: 'TgcacheShardSetupsDiffer',
    expr: 'max(tgcache_shards_with_other_setup) > 0',
    for: '5m',
    severity: 'warning',
    summary: 'The shards have different functions or settings',
    action: 'Run shard status to see the differences, then run shard equalize.',
    manual: 'docs/scale/shard-administration.md',
  },
  {
    alert: 'TgcacheDiskFull',
    checks: ['full-disk'],
    for: '5m',
    severity: 'critical',
    summary: '{{ $labels.instance }} has less than 15% free disk space',
  },
  {
    alert: 'TgcacheDiskSlow',
    checks: ['slow-disk', 'hung-disk'],
    expr:
      'max by (instance) (tgcache_findings{check=~"slow-disk|hung-disk"}) > 0 or ' +
      'histogram_quantile(0.99, sum by (instance, le) ' +
      '(rate(tgcache_raft_log_write_seconds_bucket[5m]))) > 0.1',
    for: '10m',
    severity: 'warning',
    summary: 'Disk writes on {{ $labels.instance }} are slow',
  },
  {
    alert: 'TgcacheDiskHangs',
    checks: ['hung-disk'],
    for: '15s',
    severity: 'critical',
    summary: 'The disk on {{ $labels.instance }} is hanging',
    manual: 'docs/operate/members.md#replace-a-lost-node',
  },
  {
    alert: 'TgcacheDataDiffers',
    checks: ['wrong-data', 'disputed-data', 'unrepaired-data'],
    severity: 'critical',
    summary: "{{ $labels.instance }} reports that a node's data has diverged",
    manual: 'docs/operate/consistency-checks.md',
  },
  {
    alert: 'TgcacheFileDamaged',
    checks: ['damaged-file'],
    severity: 'warning',
    summary: '{{ $labels.instance }} has found a damaged file',
    manual: 'docs/operate/members.md#replace-a-lost-node',
  },
  {
    alert: 'TgcacheDataUnchecked',
    expr: 'tgcache_verify_unchecked_nodes > 0 or tgcache_verify_age_seconds > 86400',
    for: '13h',
    severity: 'warning',
    summary: "Some nodes haven't had a consistency check for a long time",
    action: 'Run cluster verify to see why, and check verify-interval.',
    manual: 'docs/operate/consistency-checks.md',
  },
  {
    alert: 'TgcacheNodePauses',
    checks: ['pauses'],
    for: '1m',
    severity: 'warning',
    summary: 'The process on {{ $labels.instance }} keeps pausing',
  },
  {
    alert: 'TgcacheMemoryLimit',
    checks: ['memory-limit'],
    for: '5m',
    severity: 'warning',
    summary: "{{ $labels.instance }} doesn't have enough memory",
    manual: 'docs/operate/sizing.md',
  },
  {
    alert: 'TgcacheOverloaded',
    checks: ['overloaded'],
    for: '5m',
    severity: 'warning',
    summary: '{{ $labels.instance }} is overloaded',
  },
  {
    alert: 'TgcacheMemoryFull',
    checks: ['memory-full', 'refused-writes'],
    expr: 'max by (cluster) (tgcache_findings{check=~"memory-full|refused-writes"}) > 0',
    for: '1m',
    severity: 'critical',
    summary: "Writes are being rejected because there isn't enough memory",
    manual: 'docs/operate/eviction.md',
  },
  {
    alert: 'TgcacheMemoryFilling',
    checks: ['unevictable-keys'],
    expr: 'max by (cluster) (tgcache_findings{check="unevictable-keys"}) > 0',
    for: '5m',
    severity: 'warning',
    summary: "Keys that can't be evicted take up most of the cache",
    manual: 'docs/operate/eviction.md',
  },
  {
    alert: 'TgcacheMemoryFragmented',
    expr: 'tgcache_memory_allocated_bytes > 2 * tgcache_memory_used_bytes + 256 * 1024 * 1024',
    comment:
      'Compaction keeps it far below this, but needs some time after many keys were deleted.',
    for: '30m',
    severity: 'warning',
    summary: '{{ $labels.instance }} has allocated more than twice the memory that its keys use',
    action: 'Compaction should have freed this memory, so report a bug.',
  },
  {
    alert: 'TgcacheQueueStuck',
    checks: ['stuck-queue'],
    expr:
      'max by (db, key, group) ((tgcache_queue_stuck > 0 or tgcache_queue_growing > 0) and on ' +
      '(instance) tgcache_raft_leader == 1)',
    comment: "Without the permission for TYPE, Prometheus's user doesn't get the names of keys.",
    for: '5m',
    severity: 'warning',
    summary:
      '{{ with $labels.group }}The group {{ . }} of {{ $labels.key }} {{- else }}{{ with ' +
      '$labels.key }}The queue {{ . }}{{ else }}A queue{{ end }}{{ end }} has no active workers ' +
      'or keeps growing',
  },
  {
    alert: 'TgcacheJobsMayBeEvicted',
    checks: ['evicted-jobs'],
    expr:
      'max by (cluster) (tgcache_evicted_keys_without_ttl_total) > min_over_time(max by ' +
      '(cluster) (tgcache_evicted_keys_without_ttl_total)[1h:1m])',
    comment:
      "All nodes have the same count. A restarted node's is briefly lower, which isn't a reset.",
    severity: 'critical',
    summary: 'Keys without a TTL are being evicted while queues are in use, so jobs may be lost',
    manual: 'docs/develop/queues.md#protect-jobs-from-eviction',
  },
  {
    alert: 'TgcacheClientsRejected',
    checks: ['rejected-clients'],
    severity: 'warning',
    summary: '{{ $labels.instance }} is rejecting connections',
  },
];
