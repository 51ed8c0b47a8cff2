# `critical`: clients are affected, or will be if one more node is lost. `warning`: look at it today.
# `tgcache_findings` has the checks of the nodes, which the console and `cluster status` show too.
# `action` is the remedy, and `manual` its page in the clone or the installed package.
groups:
  - name: tgcache
    rules:
      - alert: TgcacheNodeDown
        expr: up{job="tgcache"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: Start the node, or replace it if its disk is lost. If it runs, check the monitoring password and its log.
          manual: docs/operate/members.md#replace-a-lost-node
      - alert: TgcacheNoLeader
        expr: sum by (cluster) (tgcache_raft_leader) == 0 or absent(tgcache_raft_leader)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No node that can be scraped is the leader
          action: If cluster status shows a leader, repair the scrape. Otherwise start nodes until a majority runs, and recover only if it is lost for good.
          manual: docs/operate/troubleshooting.md#there-is-no-leader
      - alert: TgcacheMemberReplaced
        expr: max by (cluster) (tgcache_replaced_members) > 0
        labels: { severity: warning }
        annotations:
          summary: A spare has replaced a lost member
          action: Repair the lost machine, or set up another spare and run member remove.
          manual: docs/operate/production.md#spare-nodes
      - alert: TgcacheNodeBehind
        # The newest entry of two minutes ago is still missing.
        expr: >-
          tgcache_raft_applied_index < on (cluster) group_left()
          max by (cluster) (tgcache_raft_applied_index offset 2m)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is more than two minutes behind"
          action: Check its disk, its network and its log.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheClockWrong
        expr: tgcache_findings{check="clock"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The wall clock of {{ $labels.instance }} differs from those of the other nodes"
          action: Correct it, and check that NTP works on this machine.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheLeaderChanges
        expr: max by (cluster) (increase(tgcache_raft_leader_changes_total[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: The leader changes often
          action: Check disks and network; see /v1/cluster/leaders for the reasons.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheBackupOld
        # Nodes with backup-dir decide the interval. Releases before 0.9.0 do not report it.
        expr: >-
          min by (cluster) (tgcache_backup_age_seconds) > 2 * clamp_min(
          min by (cluster) (tgcache_backup_interval_seconds and tgcache_node_backup_age_seconds)
          or min by (cluster) (tgcache_backup_interval_seconds)
          or 86400 * group by (cluster) (tgcache_backup_age_seconds), 600)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The newest backup is older than twice backup-interval
          action: Set backup-dir and backup-interval, or read in the log why none could be written.
          manual: docs/operate/backups.md#regular-backups
      - alert: TgcacheBackupFails
        expr: tgcache_findings{check="backup"} > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has missed a backup"
          action: Check the disk with backup-dir, and read the reason in the log of the node.
          manual: docs/operate/backups.md#regular-backups
      - alert: TgcacheUploadFails
        # This needs a node exporter with --collector.systemd on the machine of the timer.
        expr: node_systemd_unit_state{name="tgcache-backup.service", state="failed"} == 1
        labels: { severity: warning }
        annotations:
          summary: "The last backup of {{ $labels.instance }} to object storage has failed"
          action: Read the reason with journalctl --unit tgcache-backup.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheCertificateExpires
        expr: tgcache_certificate_due == 1
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} expires soon"
          action: Replace its files. The node reads them again by itself.
          manual: docs/operate/tls.md#renewal
      - alert: TgcacheLinkBehind
        expr: tgcache_link_connected == 0 or tgcache_link_behind_seconds > 30
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The link {{ $labels.link }} is paused, interrupted, refused or 30 seconds behind"
          action: Run link list, which says why, and what to do if the lineages differ.
          manual: docs/scale/regions.md#lineages
      - alert: TgcacheSlotsUnserved
        expr: max(tgcache_shard_unserved_slots) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: Some slots have no shard that serves them
          action: Start the nodes of the shard that shard status names, or repair it.
          manual: docs/scale/shard-recovery.md#after-a-loss
      - alert: TgcacheSlotsContested
        expr: max(tgcache_shard_contested_slots) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: Two shards claim the same slots
          action: Run shard repair, first with --dry-run to see which keys it drops.
          manual: docs/scale/shard-recovery.md#if-two-shards-claim-a-slot
      - alert: TgcacheMoveStuck
        expr: max(tgcache_shard_move_idle_seconds) > 300
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: A move of slots makes no progress
          action: Run shard status, which says what the move waits for.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheShardUsersDiffer
        expr: max(tgcache_shards_with_other_users) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The shards have different users
          action: The command shard status names the users, and shard share keeps them equal.
          manual: docs/scale/shard-administration.md
      - alert: TgcacheShardSetupsDiffer
        expr: max(tgcache_shards_with_other_setup) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The shards have different functions or settings
          action: Run shard status, which names them, and then shard equalize.
          manual: docs/scale/shard-administration.md
      - alert: TgcacheDiskFull
        expr: tgcache_findings{check="full-disk"} > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has less than 15% of its disk left"
          action: Free some space. A node with a full disk stops.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheDiskSlow
        expr: >-
          max by (instance) (tgcache_findings{check=~"slow-disk|hung-disk"}) > 0
          or histogram_quantile(0.99, sum by (instance, le)
          (rate(tgcache_raft_log_write_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Writes to the disk of {{ $labels.instance }} take long"
          action: Find out what else uses the disk, or replace it.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheDiskHangs
        expr: tgcache_findings{check="hung-disk"} > 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs"
          action: Check the volume and the system log, and repair or replace the disk.
          manual: docs/operate/members.md#replace-a-lost-node
      - alert: TgcacheDataDiffers
        expr: tgcache_findings{check=~"wrong-data|disputed-data|unrepaired-data"} > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports nodes whose data differs"
          action: Run cluster verify, and test the memory of the machine whose data has differed.
          manual: docs/operate/consistency-checks.md
      - alert: TgcacheFileDamaged
        expr: tgcache_findings{check="damaged-file"} > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found a damaged file"
          action: Check the disk. Replace the node unless cluster status says that it is repaired.
          manual: docs/operate/members.md#replace-a-lost-node
      - alert: TgcacheDataUnchecked
        expr: tgcache_verify_unchecked_nodes > 0 or tgcache_verify_age_seconds > 86400
        for: 13h
        labels: { severity: warning }
        annotations:
          summary: The data of some nodes has not been compared for a long time
          action: Run cluster verify, which says why, and check verify-interval.
          manual: docs/operate/consistency-checks.md
      - alert: TgcacheNodePauses
        expr: tgcache_findings{check="pauses"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The process of {{ $labels.instance }} keeps pausing"
          action: Check the machine for swapping, for stolen CPU time and for other programs.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheMemoryLimit
        expr: tgcache_findings{check="memory-limit"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has too little memory"
          action: Give the node more memory, or lower maxmemory.
          manual: docs/operate/sizing.md
      - alert: TgcacheOverloaded
        expr: tgcache_findings{check="overloaded"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is overloaded"
          action: Look for slow commands with SLOWLOG GET, and for other programs that use the CPU.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheMemoryFull
        expr: max by (cluster) (tgcache_findings{check=~"memory-full|refused-writes"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Writes are refused, because the memory is full and no key may be evicted
          action: Delete keys, add memory and raise maxmemory, or let more keys be evicted.
          manual: docs/operate/eviction.md#what-is-never-evicted
      - alert: TgcacheMemoryFragmented
        # Compaction keeps it far below this, but needs some time after many keys were deleted.
        expr: tgcache_memory_allocated_bytes > 2 * tgcache_memory_used_bytes + 256 * 1024 * 1024
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} holds more than twice the memory that its keys use"
          action: Upgrade all members, as compaction needs cluster level 6. If they are, report it.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheQueueStuck
        # Without the permission for TYPE, the user of Prometheus gets no names of keys.
        expr: >-
          max by (db, key, group) ((tgcache_queue_stuck > 0 or tgcache_queue_growing > 0)
          and on (instance) tgcache_raft_leader == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ with $labels.group }}The group {{ . }} of {{ $labels.key }}
            {{- else }}{{ with $labels.key }}The queue {{ . }}{{ else }}A queue{{ end }}{{ end }}
            has no worker or keeps growing
          action: Start workers, or more of them. The page Queues of the console shows details.
          manual: docs/reference/findings-and-alerts.md
      - alert: TgcacheJobsMayBeEvicted
        # All nodes have the same count. One that starts again has less for a moment, which is no reset.
        expr: >-
          max by (cluster) (tgcache_evicted_keys_without_ttl_total) >
          min_over_time(max by (cluster) (tgcache_evicted_keys_without_ttl_total)[1h:1m])
        labels: { severity: critical }
        annotations:
          summary: Keys without a TTL are evicted while clients use queues, so jobs may be lost
          action: Set maxmemory-policy to volatile-tlru, without default-ttl and max-ttl.
          manual: docs/develop/queues.md#protect-jobs-from-eviction
      - alert: TgcacheClientsRejected
        expr: tgcache_findings{check="rejected-clients"} > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses connections"
          action: Raise maxclients and the limit of open files, or find the program that connects.
          manual: docs/reference/findings-and-alerts.md
