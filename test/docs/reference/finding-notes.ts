/** What the page of findings and alerts says in addition to the texts of the program. */
import type { Check } from '../../../src/group/findings.js';

export const findingMeanings: Readonly<Record<Check, string>> = {
  'lost-majority': 'Too many voters have started with empty disks to elect a leader.',
  'no-leader': 'No leader can be reached. If most voters agree, reads and writes fail.',
  'hung-disk': 'A disk write is hanging.',
  'disputed-data': "The nodes' data has diverged, and they can't tell which copy is correct.",
  'unrepaired-data':
    "A node's data has diverged again after several repairs, so it stays out of service.",
  'wrong-data': "A node's data differed from the majority's.",
  'damaged-file': 'A node has found a damaged file.',
  unreachable: "A node isn't responding. It may be down, or cut off by the network.",
  stalled: 'The leader cannot commit its writes.',
  'unserved-slots': "A shard can't be reached, has no leader or needs repair.",
  'memory-full': 'The cache is full, and no key may be evicted.',
  'refused-writes': 'A write was refused because its data does not fit.',
  'evicted-jobs': 'A key without a TTL was evicted while queues are in use, so jobs may be lost.',
  'unevictable-keys': "Keys that can't be evicted take up at least 80% of a limit.",
  'slow-disk': 'Writes to the disk are slow.',
  pauses: "A node's process keeps pausing.",
  lagging: 'A node is loading its data, or is behind the leader.',
  overloaded: 'A node is too busy to answer promptly.',
  'rejected-clients': 'A node has refused connections.',
  'full-disk': "A node's disk is nearly full.",
  'memory-limit': "The data or `maxmemory` is too large for a node's memory.",
  link: 'A link is paused, interrupted, refused or behind.',
  relay:
    'A prefix loses hits, because its [relay](../develop/postgresql.md) has fallen behind, or ' +
    'something is [misconfigured](../develop/postgresql.md#when-something-is-misconfigured).',
  certificate: 'A certificate expires soon.',
  backup: 'A node has missed a backup.',
  clock: "A node's clock differs from the other nodes' clocks.",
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
  TgcacheRelayBehind: 'relay',
  TgcacheSlotsUnserved: 'unserved-slots',
};

export const notices = {
  'ignored-setting':
    "A node was started with a value for a shared setting that differs from the cluster's value.",
  'leftover-setting':
    "A shared setting was removed from every voter's configuration, but its value is still in " +
    'force.',
  'pending-edit':
    'A node was restarted with an [edited shared ' +
    "setting](../operate/configuration.md#edit-a-shared-setting) that isn't in force yet.",
  'replaced-policy':
    'A node was given a Redis [eviction policy](../operate/eviction.md) that is not available, ' +
    'so the cluster uses TLRU instead.',
  'ignored-prefixes': '`evict-prefixes` is set, but the policy is not `reloadable-tlru`.',
  'unevictable-prefixes':
    "Lists the largest prefixes of the keys that [can't be " +
    'evicted](../operate/eviction.md#when-nothing-can-be-evicted), while they are filling the ' +
    'cache. Only `cluster status` reports this.',
  'leftover-restore':
    'A member still has `restore-from`. If all disks are lost, that backup may be restored again.',
  'small-disk': "A node's [disk](disk.md) can't hold two snapshots of a full cache.",
  'missing-link':
    'A [former home](../scale/regions.md#move-the-home) has stale keys and no link back.',
  'unwatched-prefix':
    'A prefix that was [relayed](../develop/postgresql.md) before level 16 has no watch.',
  'unread-lists':
    'Protected lists that nobody is waiting for take half of `maxmemory`. They may be ' +
    '[late replies](../develop/queues.md#let-late-replies-be-evicted).',
  'failed-logins': 'At least ten logins have failed recently. `ACL LOG` lists them.',
  'mixed-passwords':
    'Some nodes [require a password](../operate/access.md#set-a-password) and others do not. ' +
    'Only `cluster status` reports this.',
  'unjoined-member':
    'A member was added but has never connected. Only `cluster status` reports this.',
  'unnamed-shard':
    "One of a shard's nodes doesn't have [`shard-name`](../scale/shards.md#grow-and-shrink) set.",
};
