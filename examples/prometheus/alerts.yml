# `npm run docs` writes this file. To change the rules for your cluster, edit a copy.
# `critical`: clients are affected, or will be if one more node is lost.
# `warning`: look at it today.
# `tgcache_findings` has the nodes' own checks, which the console and `cluster status` show too.
# `action` is the remedy, and `manual` its page in the clone or the installed package.
groups:
  - name: tgcache
    rules:
      - alert: TgcacheNodeDown
        expr: up{job="tgcache"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Prometheus can't scrape {{ $labels.instance }}
          action: If the node is running, check the network, the monitoring password and its log. Otherwise, start it, or replace it if its disk is lost.
          manual: docs/operate/members.md#replace-a-lost-node
      - alert: TgcacheNoLeader
        expr: sum by (cluster) (tgcache_raft_leader) == 0 or absent(tgcache_raft_leader)
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: None of the nodes that Prometheus can scrape is the leader
          action: If cluster status shows a leader, fix the scrape. Otherwise, start nodes until a majority is running. Use recover only if the majority is permanently lost.
          manual: docs/operate/troubleshooting.md#there-is-no-leader
      - alert: TgcacheMemberReplaced
        expr: max by (cluster) (tgcache_replaced_members) > 0
        labels:
          severity: warning
        annotations:
          summary: A spare has replaced a lost member
          action: Repair the lost machine, or set up another spare and run member remove.
          manual: docs/operate/production.md#spare-nodes
      # The newest entry of two minutes ago is still missing.
      - alert: TgcacheNodeBehind
        expr: tgcache_raft_applied_index < on (cluster) group_left() max by (cluster) (tgcache_raft_applied_index offset 2m)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is more than two minutes behind"
          action: Check the node's CPU, disk, network and log.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheClockWrong
        expr: tgcache_findings{check="clock"} > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The clock on {{ $labels.instance }} differs from the other nodes' clocks
          action: Correct the clock, and check that NTP is working on that machine.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheLeaderChanges
        expr: max by (cluster) (increase(tgcache_raft_leader_changes_total[15m])) > 5
        labels:
          severity: warning
        annotations:
          summary: The leader is changing frequently
          action: Check the disks and the network. The console's Nodes page and /v1/cluster/leaders show the reason for each change.
          manual: docs/reference/findings-and-alerts.md
      # Nodes with backup-dir decide the interval.
      - alert: TgcacheBackupOld
        expr: min by (cluster) (tgcache_backup_age_seconds) > 2 * clamp_min( min by (cluster) (tgcache_backup_interval_seconds and tgcache_node_backup_age_seconds) or min by (cluster) (tgcache_backup_interval_seconds), 600)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The latest backup is more than two backup intervals old
          action: Set backup-dir and backup-interval, or check the log to see why backups are failing.
          manual: docs/operate/backups.md#regular-backups
      - alert: TgcacheBackupFails
        expr: tgcache_findings{check="backup"} > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has missed a backup"
          action: Check the node's log for the reason, and make sure that backup-dir is writable and has free space.
          manual: docs/operate/backups.md#regular-backups
      # This needs a node exporter with --collector.systemd on the machine of the timer.
      - alert: TgcacheUploadFails
        expr: node_systemd_unit_state{name="tgcache-backup.service", state="failed"} == 1
        labels:
          severity: warning
        annotations:
          summary: The last backup from {{ $labels.instance }} to object storage failed
          action: Run journalctl --unit tgcache-backup to see why.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheCertificateExpires
        expr: tgcache_certificate_due == 1
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.use }} certificate on {{ $labels.instance }} expires soon
          action: Replace the certificate files. The node reloads them automatically.
          manual: docs/operate/tls.md#renewal
      - alert: TgcacheLinkBehind
        expr: tgcache_link_connected == 0 or tgcache_link_behind_seconds > 30
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The link {{ $labels.link }} is paused, interrupted, refused or 30 seconds behind
          action: Run link list to see the reason, and what to do if the lineages differ.
          manual: docs/scale/regions.md#lineages
      - alert: TgcacheRelayBehind
        expr: max by (db, prefix) (tgcache_relay_overdue and on (instance) tgcache_raft_leader == 1) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Reads under {{ $labels.prefix }} miss, because its relay is behind
          action: Check that tgcache-node relay run is running, and read its log. If the prefix isn't used any more, run relay retire.
          manual: docs/develop/postgresql.md#when-the-relay-falls-behind
      - alert: TgcacheSlotsUnserved
        expr: max(tgcache_shard_unserved_slots) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Some slots belong to a shard that can't be reached, has no leader or needs repair
          action: Run shard status to identify the shard, then check its nodes and their network, or repair it.
          manual: docs/scale/shard-recovery.md#after-a-loss
      - alert: TgcacheSlotsContested
        expr: max(tgcache_shard_contested_slots) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Two shards claim the same slots
          action: Run shard repair --dry-run to see which keys would be dropped, then run shard repair.
          manual: docs/scale/shard-recovery.md#if-two-shards-claim-a-slot
      - alert: TgcacheMoveStuck
        expr: max(tgcache_shard_move_idle_seconds) > 300
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: A slot migration is stuck
          action: Run shard status to see what the migration is waiting for.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheShardUsersDiffer
        expr: max(tgcache_shards_with_other_users) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The shards have different users
          action: Run shard status to see which users differ, and shard share to keep them in sync.
          manual: docs/scale/shard-administration.md
      - alert: TgcacheShardSetupsDiffer
        expr: max(tgcache_shards_with_other_setup) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The shards have different functions or settings
          action: Run shard status to see the differences, then run shard equalize.
          manual: docs/scale/shard-administration.md
      - alert: TgcacheDiskFull
        expr: tgcache_findings{check="full-disk"} > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has less than 15% free disk space"
          action: Free up disk space. When disks are full, writes fail or nodes stop.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheDiskSlow
        expr: max by (instance) (tgcache_findings{check=~"slow-disk|hung-disk"}) > 0 or histogram_quantile(0.99, sum by (instance, le) (rate(tgcache_raft_log_write_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Disk writes on {{ $labels.instance }} are slow
          action: Check whether other programs are using the disk, or move to a faster one.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheDiskHangs
        expr: tgcache_findings{check="hung-disk"} > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: The disk on {{ $labels.instance }} is hanging
          action: Check the volume and the system log, then repair or replace the disk.
          manual: docs/operate/members.md#replace-a-lost-node
      - alert: TgcacheDataDiffers
        expr: tgcache_findings{check=~"wrong-data|disputed-data|unrepaired-data"} > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} reports that a node's data has diverged"
          action: Run cluster verify, and test the affected machine's memory. This may also be a bug in tgcache, so report it with every node's log and Node.js version.
          manual: docs/operate/consistency-checks.md
      - alert: TgcacheFileDamaged
        expr: tgcache_findings{check="damaged-file"} > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has found a damaged file"
          action: Check the disk. Replace the node unless cluster status reports that the file was repaired.
          manual: docs/operate/members.md#replace-a-lost-node
      - alert: TgcacheDataUnchecked
        expr: tgcache_verify_unchecked_nodes > 0 or tgcache_verify_age_seconds > 86400
        for: 13h
        labels:
          severity: warning
        annotations:
          summary: Some nodes haven't had a consistency check for a long time
          action: Run cluster verify to see why, and check verify-interval.
          manual: docs/operate/consistency-checks.md
      - alert: TgcacheNodePauses
        expr: tgcache_findings{check="pauses"} > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The process on {{ $labels.instance }} keeps pausing
          action: Check the machine for swapping, CPU steal and other busy programs.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheMemoryLimit
        expr: tgcache_findings{check="memory-limit"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} doesn't have enough memory"
          action: Give the node more memory, or lower maxmemory.
          manual: docs/operate/sizing.md
      - alert: TgcacheOverloaded
        expr: tgcache_findings{check="overloaded"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is overloaded"
          action: Look for slow commands with SLOWLOG GET, and check whether other programs are using the CPU.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheMemoryFull
        expr: max by (cluster) (tgcache_findings{check=~"memory-full|refused-writes"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Writes are being rejected because there isn't enough memory
          action: Add the prefixes of cached data to evict-prefixes or choose a policy that evicts more, delete keys, or raise the limit.
          manual: docs/operate/eviction.md
      - alert: TgcacheMemoryFilling
        expr: max by (cluster) (tgcache_findings{check="unevictable-keys"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Keys that can't be evicted take up most of the cache
          action: Add the prefixes of cached data to evict-prefixes or choose a policy that evicts more, delete keys, or raise the limit.
          manual: docs/operate/eviction.md
      # Compaction keeps it far below this, but needs some time after many keys were deleted.
      - alert: TgcacheMemoryFragmented
        expr: tgcache_memory_allocated_bytes > 2 * tgcache_memory_used_bytes + 256 * 1024 * 1024
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has allocated more than twice the memory that its keys use"
          action: Compaction should have freed this memory, so report a bug.
          manual: docs/reference/findings-and-alerts.md
      # Without the permission for TYPE, Prometheus's user doesn't get the names of keys.
      - alert: TgcacheQueueStuck
        expr: max by (db, key, group) ((tgcache_queue_stuck > 0 or tgcache_queue_growing > 0) and on (instance) tgcache_raft_leader == 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ with $labels.group }}The group {{ . }} of {{ $labels.key }} {{- else }}{{ with $labels.key }}The queue {{ . }}{{ else }}A queue{{ end }}{{ end }} has no active workers or keeps growing"
          action: Check that your workers are running. The console's Queues page shows which queue is stuck.
          manual: docs/reference/findings-and-alerts.md
      # All nodes have the same count. A restarted node's is briefly lower, which isn't a reset.
      - alert: TgcacheJobsMayBeEvicted
        expr: max by (cluster) (tgcache_evicted_keys_without_ttl_total) > min_over_time(max by (cluster) (tgcache_evicted_keys_without_ttl_total)[1h:1m])
        labels:
          severity: critical
        annotations:
          summary: Keys without a TTL are being evicted while queues are in use, so jobs may be lost
          action: Set maxmemory-policy to reloadable-tlru, and leave default-ttl and max-ttl unset.
          manual: docs/develop/queues.md#protect-jobs-from-eviction
      - alert: TgcacheClientsRejected
        expr: tgcache_findings{check="rejected-clients"} > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is rejecting connections"
          action: Raise maxclients, the open file limit or memory-limit, or find the application that is opening so many connections.
          manual: docs/reference/findings-and-alerts.md
