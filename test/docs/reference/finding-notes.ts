/** What the page of findings and alerts says in addition to the texts of the program. */
import type { Check } from '../../../src/group/findings.js';

export const findingMeanings: Readonly<Record<Check, string>> = {
  'lost-majority': 'Too many voters have started with empty disks to elect a leader.',
  'no-leader': 'No leader is known, so reads and writes fail.',
  'hung-disk': 'A write to the disk does not end.',
  'disputed-data': 'Nodes have had different data, and cannot tell which is right.',
  'unrepaired-data': 'A node differs again after several repairs, and stays out.',
  'wrong-data': 'A node has had other data than the majority.',
  'damaged-file': 'A node has found a damaged file.',
  unreachable: 'A node does not answer.',
  stalled: 'The leader cannot commit its writes.',
  'unserved-slots': 'A shard is down, or needs a repair.',
  'memory-full': 'The cache is full, and no key may be evicted.',
  'refused-writes': 'A write was refused because its data does not fit.',
  'evicted-jobs': 'A key without a TTL was evicted while queues are in use, so jobs may be lost.',
  'slow-disk': 'Writes to the disk are slow.',
  pauses: 'The process of a node keeps pausing.',
  lagging: 'A node is loading its data, or is behind the leader.',
  overloaded: 'A node is too busy to answer promptly.',
  'rejected-clients': 'A node has refused connections.',
  'full-disk': 'The disk of a node is nearly full.',
  'memory-limit': 'The data or `maxmemory` does not fit a node.',
  link: 'A link is paused, interrupted, refused or behind.',
  certificate: 'A certificate expires soon.',
  backup: 'A node has missed a backup.',
  clock: 'The clock of a node differs from the others.',
  'stuck-queue': 'A queue has jobs and no worker. The alert also fires if it keeps growing.',
};

/** The findings of alerts that read other metrics than `tgcache_findings`. */
export const relatedFindings: Readonly<Record<string, Check>> = {
  TgcacheCertificateExpires: 'certificate',
  TgcacheJobsMayBeEvicted: 'evicted-jobs',
  TgcacheLinkBehind: 'link',
  TgcacheNodeBehind: 'lagging',
  TgcacheNodeDown: 'unreachable',
  TgcacheNoLeader: 'no-leader',
  TgcacheQueueStuck: 'stuck-queue',
  TgcacheSlotsUnserved: 'unserved-slots',
};

export const notices = {
  'ignored-setting': 'A node was started with another value of a shared setting than is in use.',
  'replaced-policy':
    'A node was given a Redis [eviction policy](../operate/eviction.md) that is not available, ' +
    'so the cluster uses TLRU instead.',
  'no-command-limits':
    'A limit is still off [after an upgrade](../operate/upgrading.md#after-the-upgrade).',
  'leftover-restore':
    'A member still has `restore-from`. If all disks are lost, that old backup is restored again.',
  'missing-link':
    'A [former home](../scale/regions.md#move-the-home) has old keys and no link back.',
  'movable-node-redis':
    'A client may [not reconnect](../develop/redis-clients.md#when-the-leader-changes) later.',
  'unnamed-shard': 'A node of a shard has no [`shard-name`](../scale/shards.md#grow-and-shrink).',
};
