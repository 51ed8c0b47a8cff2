# promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 10s
tests:
  - name: nothing fires while three nodes work
    interval: 10s
    input_series:
      - { series: 'up{job="tgcache", instance="a"}', values: "1x120" }
      - { series: 'up{job="tgcache", instance="b"}', values: "1x120" }
      - { series: 'tgcache_raft_leader{instance="a"}', values: "1x120" }
      - { series: 'tgcache_raft_leader{instance="b"}', values: "0x120" }
      - { series: 'tgcache_replaced_members{instance="b"}', values: "0x120" }
      - { series: 'tgcache_raft_applied_index{instance="a"}', values: "0+9x120" }
      - { series: 'tgcache_raft_applied_index{instance="b"}', values: "0+9x120" }
      - { series: 'tgcache_raft_leader_changes_total{instance="a"}', values: "1x60 2x59" }
      - { series: 'tgcache_backup_age_seconds{instance="a"}', values: "86400x720" }
      - { series: 'tgcache_findings{instance="b", check="clock"}', values: "0x720" }
      - { series: 'tgcache_findings{instance="b", check="backup"}', values: "0x720" }
      - { series: 'tgcache_findings{instance="b", check="full-disk"}', values: "0x720" }
      - { series: 'tgcache_findings{instance="b", check="overloaded"}', values: "0x720" }
      - { series: 'tgcache_findings{instance="b", check="rejected-clients"}', values: "0x720" }
      - { series: 'tgcache_findings{instance="b", check="refused-writes"}', values: "0x720" }
      - { series: 'tgcache_certificate_due', values: "0x120" }
      - { series: 'tgcache_link_connected{link="eu"}', values: "1x120" }
      - { series: 'tgcache_link_behind_seconds{link="eu"}', values: "1x120" }
      - { series: 'tgcache_queue_stuck{instance="a", db="0", key="mail"}', values: "0x120" }
      # A burst, and a node that is cut off and sees no worker.
      - { series: 'tgcache_queue_growing{instance="a", db="0", key="mail"}', values: "0x110 1x9" }
      - { series: 'tgcache_queue_stuck{instance="b", db="0", key="mail"}', values: "1x120" }
    alert_rule_test:
      - { eval_time: 20m, alertname: TgcacheQueueStuck }
      - { eval_time: 20m, alertname: TgcacheNodeDown }
      - { eval_time: 20m, alertname: TgcacheNoLeader }
      - { eval_time: 20m, alertname: TgcacheMemberReplaced }
      - { eval_time: 20m, alertname: TgcacheNodeBehind }
      - { eval_time: 20m, alertname: TgcacheClockWrong }
      - { eval_time: 20m, alertname: TgcacheLeaderChanges }
      - { eval_time: 2h, alertname: TgcacheBackupOld }
      - { eval_time: 2h, alertname: TgcacheBackupFails }
      - { eval_time: 20m, alertname: TgcacheCertificateExpires }
      - { eval_time: 20m, alertname: TgcacheLinkBehind }
      - { eval_time: 20m, alertname: TgcacheDiskFull }
      - { eval_time: 20m, alertname: TgcacheDiskSlow }
      - { eval_time: 20m, alertname: TgcacheOverloaded }
      - { eval_time: 20m, alertname: TgcacheMemoryFull }
      - { eval_time: 20m, alertname: TgcacheClientsRejected }
  - name: a prefix past its deadline is reported by the leader, unless it recovers quickly
    interval: 1m
    input_series:
      - { series: 'tgcache_raft_leader{instance="a"}', values: "1x20" }
      - { series: 'tgcache_raft_leader{instance="b"}', values: "0x20" }
      - { series: 'tgcache_relay_overdue{instance="a", db="2", prefix="shop:"}', values: "0x4 1 0x4 1x9" }
      - { series: 'tgcache_relay_overdue{instance="b", db="2", prefix="shop:"}', values: "1x20" }
    alert_rule_test:
      - { eval_time: 5m, alertname: TgcacheRelayBehind }
      - eval_time: 15m
        alertname: TgcacheRelayBehind
        exp_alerts:
          - exp_labels: { severity: warning, db: "2", prefix: "shop:" }
            exp_annotations:
              summary: "Reads under shop: miss, because its relay is behind"
              action: Check that tgcache-node relay run is running, and read its log. If the prefix isn't used any more, run relay retire.
              manual: docs/develop/postgresql.md#when-the-relay-falls-behind
  - name: evicted keys without a TTL are reported for an hour, and a restart is not
    interval: 1m
    input_series:
      - { series: 'tgcache_evicted_keys_without_ttl_total{instance="a"}', values: "7x30 8x90" }
      - { series: 'tgcache_evicted_keys_without_ttl_total{instance="b"}', values: "7x9 0 7x19 8x90" }
    alert_rule_test:
      - { eval_time: 20m, alertname: TgcacheJobsMayBeEvicted }
      - eval_time: 32m
        alertname: TgcacheJobsMayBeEvicted
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: Keys without a TTL are being evicted while queues are in use, so jobs may be lost
              action: Set maxmemory-policy to reloadable-tlru, and leave default-ttl and max-ttl unset.
              manual: docs/develop/queues.md#protect-jobs-from-eviction
      - { eval_time: 95m, alertname: TgcacheJobsMayBeEvicted }
  - name: the age of backups is judged by the interval of the nodes that write them
    interval: 1m
    input_series:
      - { series: 'tgcache_backup_age_seconds{cluster="weekly", instance="a"}', values: "999999x90" }
      - { series: 'tgcache_node_backup_age_seconds{cluster="weekly", instance="a"}', values: "999999x90" }
      - { series: 'tgcache_backup_interval_seconds{cluster="weekly", instance="a"}', values: "604800x90" }
      - { series: 'tgcache_backup_interval_seconds{cluster="weekly", instance="b"}', values: "86400x90" }
      - { series: 'tgcache_backup_age_seconds{cluster="hourly", instance="c"}', values: "7201x90" }
      - { series: 'tgcache_backup_interval_seconds{cluster="hourly", instance="c"}', values: "3600x90" }
    alert_rule_test:
      - eval_time: 80m
        alertname: TgcacheBackupOld
        exp_alerts:
          - exp_labels: { severity: warning, cluster: hourly }
            exp_annotations:
              summary: The latest backup is more than two backup intervals old
              action: Set backup-dir and backup-interval, or check the log to see why backups are failing.
              manual: docs/operate/backups.md#regular-backups
  - name: each trouble fires its alert
    interval: 10s
    input_series:
      - { series: 'up{job="tgcache", instance="a"}', values: "1x60 0x60" }
      - { series: 'tgcache_raft_leader{instance="a"}', values: "1x60 0x60" }
      - { series: 'tgcache_replaced_members{instance="b"}', values: "0x60 1x60" }
      - { series: 'tgcache_raft_applied_index{instance="b"}', values: "0+9x120" }
      - { series: 'tgcache_raft_applied_index{instance="c"}', values: "0+9x30 270x90" }
      - { series: 'tgcache_raft_leader_changes_total{instance="b"}', values: "0x60 0+1x60" }
      - { series: 'tgcache_backup_age_seconds{instance="b"}', values: "999999x720" }
      - { series: 'tgcache_backup_interval_seconds{instance="b"}', values: "86400x720" }
      - { series: 'tgcache_findings{instance="b", check="clock"}', values: "1x720" }
      - { series: 'tgcache_findings{instance="b", check="backup"}', values: "1x720" }
      - { series: 'tgcache_findings{instance="b", check="full-disk"}', values: "1x720" }
      - { series: 'tgcache_findings{instance="b", check="overloaded"}', values: "1x720" }
      - { series: 'tgcache_findings{instance="b", check="rejected-clients"}', values: "1x720" }
      - { series: 'tgcache_findings{instance="b", check="refused-writes"}', values: "1x720" }
      - { series: 'tgcache_findings{instance="b", check="hung-disk"}', values: "1x720" }
      - { series: 'tgcache_findings{instance="b", check="pauses"}', values: "1x720" }
      - { series: 'tgcache_findings{instance="b", check="memory-limit"}', values: "1x720" }
      - { series: 'tgcache_certificate_due{instance="b", use="server"}', values: "1x120" }
      - { series: 'tgcache_link_connected{instance="b", link="eu"}', values: "0x120" }
      - { series: 'tgcache_raft_log_write_seconds_bucket{instance="b", le="0.064"}', values: "0+1x120" }
      - { series: 'tgcache_raft_log_write_seconds_bucket{instance="b", le="0.25"}', values: "0+9x120" }
      - { series: 'tgcache_raft_log_write_seconds_bucket{instance="b", le="+Inf"}', values: "0+9x120" }
    alert_rule_test:
      - eval_time: 10m50s
        alertname: TgcacheNodeDown
      - eval_time: 12m
        alertname: TgcacheNodeDown
        exp_alerts:
          - exp_labels: { severity: critical, job: tgcache, instance: a }
            exp_annotations:
              summary: Prometheus can't scrape a
              action: If the node is running, check the network, the monitoring password and its log. Otherwise, start it, or replace it if its disk is lost.
              manual: docs/operate/members.md#replace-a-lost-node
      - eval_time: 12m
        alertname: TgcacheNoLeader
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: None of the nodes that Prometheus can scrape is the leader
              action: If cluster status shows a leader, fix the scrape. Otherwise, start nodes until a majority is running. Use recover only if the majority is permanently lost.
              manual: docs/operate/troubleshooting.md#there-is-no-leader
      - eval_time: 12m
        alertname: TgcacheMemberReplaced
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: A spare has replaced a lost member
              action: Repair the lost machine, or set up another spare and run member remove.
              manual: docs/operate/production.md#spare-nodes
      - eval_time: 19m
        alertname: TgcacheNodeBehind
        exp_alerts:
          - exp_labels: { severity: warning, instance: c }
            exp_annotations:
              summary: c is more than two minutes behind
              action: Check the node's CPU, disk, network and log.
              manual: docs/reference/findings-and-alerts.md
      - eval_time: 19m
        alertname: TgcacheClockWrong
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, check: clock }
            exp_annotations:
              summary: The clock on b differs from the other nodes' clocks
              action: Correct the clock, and check that NTP is working on that machine.
              manual: docs/reference/findings-and-alerts.md
      - eval_time: 19m
        alertname: TgcacheLeaderChanges
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: The leader is changing frequently
              action: Check the disks and the network. The console's Nodes page and /v1/cluster/leaders show the reason for each change.
              manual: docs/reference/findings-and-alerts.md
      - eval_time: 2h
        alertname: TgcacheBackupOld
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: The latest backup is more than two backup intervals old
              action: Set backup-dir and backup-interval, or check the log to see why backups are failing.
              manual: docs/operate/backups.md#regular-backups
      - eval_time: 2h
        alertname: TgcacheBackupFails
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, check: backup }
            exp_annotations:
              summary: b has missed a backup
              action: Check the node's log for the reason, and make sure that backup-dir is writable and has free space.
              manual: docs/operate/backups.md#regular-backups
      - eval_time: 19m
        alertname: TgcacheCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, use: server }
            exp_annotations:
              summary: The server certificate on b expires soon
              action: Replace the certificate files. The node reloads them automatically.
              manual: docs/operate/tls.md#renewal
      - eval_time: 19m
        alertname: TgcacheLinkBehind
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, link: eu }
            exp_annotations:
              summary: The link eu is paused, interrupted, refused or 30 seconds behind
              action: Run link list to see the reason, and what to do if the lineages differ.
              manual: docs/scale/regions.md#lineages
      - eval_time: 19m
        alertname: TgcacheDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, instance: b, check: full-disk }
            exp_annotations:
              summary: b has less than 15% free disk space
              action: Free up disk space. When disks are full, writes fail or nodes stop.
              manual: docs/reference/findings-and-alerts.md
      - eval_time: 19m
        alertname: TgcacheDiskSlow
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: Disk writes on b are slow
              action: Check whether other programs are using the disk, or move to a faster one.
              manual: docs/reference/findings-and-alerts.md
      - eval_time: 19m
        alertname: TgcacheOverloaded
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, check: overloaded }
            exp_annotations:
              summary: b is overloaded
              action: Look for slow commands with SLOWLOG GET, and check whether other programs are using the CPU.
              manual: docs/reference/findings-and-alerts.md
      - eval_time: 19m
        alertname: TgcacheMemoryFull
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: Writes are being rejected because there isn't enough memory
              action: Add the prefixes of cached data to evict-prefixes or choose a policy that evicts more, delete keys, or raise the limit.
              manual: docs/operate/eviction.md
      - eval_time: 19m
        alertname: TgcacheClientsRejected
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, check: rejected-clients }
            exp_annotations:
              summary: b is rejecting connections
              action: Raise maxclients, the open file limit or memory-limit, or find the application that is opening so many connections.
              manual: docs/reference/findings-and-alerts.md
      - eval_time: 19m
        alertname: TgcacheDiskHangs
        exp_alerts:
          - exp_labels: { severity: critical, instance: b, check: hung-disk }
            exp_annotations:
              summary: The disk on b is hanging
              action: Check the volume and the system log, then repair or replace the disk.
              manual: docs/operate/members.md#replace-a-lost-node
      - eval_time: 19m
        alertname: TgcacheNodePauses
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, check: pauses }
            exp_annotations:
              summary: The process on b keeps pausing
              action: Check the machine for swapping, CPU steal and other busy programs.
              manual: docs/reference/findings-and-alerts.md
      - eval_time: 19m
        alertname: TgcacheMemoryLimit
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, check: memory-limit }
            exp_annotations:
              summary: b doesn't have enough memory
              action: Give the node more memory, or lower maxmemory.
              manual: docs/operate/sizing.md
  - name: memory that stays allocated is reported, but no usual surplus and no short one
    interval: 1m
    input_series:
      - { series: 'tgcache_memory_used_bytes{instance="stays"}', values: "1e8x60" }
      - { series: 'tgcache_memory_allocated_bytes{instance="stays"}', values: "8e8x60" }
      - { series: 'tgcache_memory_used_bytes{instance="compacted"}', values: "1e8x60" }
      - { series: 'tgcache_memory_allocated_bytes{instance="compacted"}', values: "8e9x25 2e8x35" }
      - { series: 'tgcache_memory_used_bytes{instance="large"}', values: "1e10x60" }
      - { series: 'tgcache_memory_allocated_bytes{instance="large"}', values: "15e9x60" }
      - { series: 'tgcache_memory_used_bytes{instance="empty"}', values: "0x60" }
      - { series: 'tgcache_memory_allocated_bytes{instance="empty"}', values: "1e8x60" }
    alert_rule_test:
      - { eval_time: 25m, alertname: TgcacheMemoryFragmented }
      - eval_time: 31m
        alertname: TgcacheMemoryFragmented
        exp_alerts:
          - exp_labels: { severity: warning, instance: stays }
            exp_annotations:
              summary: stays has allocated more than twice the memory that its keys use
              action: Compaction should have freed this memory, so report a bug.
              manual: docs/reference/findings-and-alerts.md
  - name: a queue grows, a group has no worker, and the name of another queue is hidden
    interval: 10s
    input_series:
      - { series: 'tgcache_raft_leader{instance="a"}', values: "1x20 0x39" }
      - { series: 'tgcache_raft_leader{instance="b"}', values: "0x20 1x39" }
      - { series: 'tgcache_queue_growing{instance="a", db="0", key="mail"}', values: "1x60" }
      - { series: 'tgcache_queue_growing{instance="b", db="0", key="mail"}', values: "1x60" }
      - { series: 'tgcache_queue_stuck{instance="b", db="0", key="mail"}', values: "0x60" }
      - { series: 'tgcache_queue_stuck{instance="b", db="0", key="orders", group="billing"}', values: "1x60" }
      - { series: 'tgcache_queue_stuck{instance="b"}', values: "2x60" }
    alert_rule_test:
      - eval_time: 6m
        alertname: TgcacheQueueStuck
        exp_alerts:
          - &mail
            exp_labels: { severity: warning, db: "0", key: mail }
            exp_annotations:
              summary: The queue mail has no active workers or keeps growing
              action: Check that your workers are running. The console's Queues page shows which queue is stuck.
              manual: docs/reference/findings-and-alerts.md
      - eval_time: 9m
        alertname: TgcacheQueueStuck
        exp_alerts:
          - *mail
          - exp_labels: { severity: warning, db: "0", key: orders, group: billing }
            exp_annotations:
              summary: The group billing of orders has no active workers or keeps growing
              action: Check that your workers are running. The console's Queues page shows which queue is stuck.
              manual: docs/reference/findings-and-alerts.md
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: A queue has no active workers or keeps growing
              action: Check that your workers are running. The console's Queues page shows which queue is stuck.
              manual: docs/reference/findings-and-alerts.md
  - name: a shard is down, a move waits for it, and it has missed a change of users
    interval: 1m
    input_series:
      - { series: 'tgcache_shard_unserved_slots{cluster="a"}', values: "0x9 5462x20" }
      - { series: 'tgcache_shard_contested_slots{cluster="a"}', values: "0x9 100x20" }
      - { series: 'tgcache_shard_move_idle_seconds{cluster="a"}', values: "0x5 60+60x24" }
      - { series: 'tgcache_shards_with_other_users{cluster="a"}', values: "1x2 0x6 1x20" }
      - { series: 'tgcache_shards_with_other_setup{cluster="a"}', values: "1x2 0x6 1x20" }
      - { series: 'tgcache_raft_applied_index{cluster="a"}', values: "9000+10x30" }
      - { series: 'tgcache_raft_applied_index{cluster="b"}', values: "10+10x30" }
    alert_rule_test:
      - { eval_time: 20m, alertname: TgcacheNodeBehind }
      - { eval_time: 9m, alertname: TgcacheSlotsUnserved }
      - eval_time: 20m
        alertname: TgcacheSlotsUnserved
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: Some slots belong to a shard that can't be reached, has no leader or needs repair
              action: Run shard status to identify the shard, then check its nodes and their network, or repair it.
              manual: docs/scale/shard-recovery.md#after-a-loss
      - { eval_time: 9m, alertname: TgcacheMoveStuck }
      - eval_time: 20m
        alertname: TgcacheMoveStuck
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: A slot migration is stuck
              action: Run shard status to see what the migration is waiting for.
              manual: docs/reference/findings-and-alerts.md
      - { eval_time: 9m, alertname: TgcacheSlotsContested }
      - eval_time: 15m
        alertname: TgcacheSlotsContested
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: Two shards claim the same slots
              action: Run shard repair --dry-run to see which keys would be dropped, then run shard repair.
              manual: docs/scale/shard-recovery.md#if-two-shards-claim-a-slot
      - { eval_time: 9m, alertname: TgcacheShardSetupsDiffer }
      - eval_time: 20m
        alertname: TgcacheShardSetupsDiffer
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: The shards have different functions or settings
              action: Run shard status to see the differences, then run shard equalize.
              manual: docs/scale/shard-administration.md
      - { eval_time: 9m, alertname: TgcacheShardUsersDiffer }
      - eval_time: 20m
        alertname: TgcacheShardUsersDiffer
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: The shards have different users
              action: Run shard status to see which users differ, and shard share to keep them in sync.
              manual: docs/scale/shard-administration.md
  - name: a node differs, and another one is never checked
    interval: 5m
    input_series:
      - series: 'tgcache_findings{instance="a", check="wrong-data"}'
        values: 1x2
      - series: 'tgcache_findings{instance="a", check="damaged-file"}'
        values: 1x2
      - series: 'tgcache_verify_unchecked_nodes{instance="a"}'
        values: 1x170
    alert_rule_test:
      - eval_time: 5m
        alertname: TgcacheDataDiffers
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, check: wrong-data }
            exp_annotations:
              summary: a reports that a node's data has diverged
              action: Run cluster verify, and test the affected machine's memory. This may also be a bug in tgcache, so report it with every node's log and Node.js version.
              manual: docs/operate/consistency-checks.md
      - eval_time: 14h
        alertname: TgcacheDataUnchecked
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: Some nodes haven't had a consistency check for a long time
              action: Run cluster verify to see why, and check verify-interval.
              manual: docs/operate/consistency-checks.md
      - eval_time: 5m
        alertname: TgcacheFileDamaged
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, check: damaged-file }
            exp_annotations:
              summary: a has found a damaged file
              action: Check the disk. Replace the node unless cluster status reports that the file was repaired.
              manual: docs/operate/members.md#replace-a-lost-node

  - name: an upload fails, and a later one succeeds
    interval: 1m
    input_series:
      - { series: 'node_systemd_unit_state{instance="a", name="tgcache-backup.service", state="failed"}', values: "0 1 0" }
      - { series: 'node_systemd_unit_state{instance="a", name="tgcache-backup.service", state="inactive"}', values: "1 0 1" }
    alert_rule_test:
      - eval_time: 1m
        alertname: TgcacheUploadFails
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, name: tgcache-backup.service, state: failed }
            exp_annotations:
              summary: The last backup from a to object storage failed
              action: Run journalctl --unit tgcache-backup to see why.
              manual: docs/reference/findings-and-alerts.md
      - { eval_time: 2m, alertname: TgcacheUploadFails }
