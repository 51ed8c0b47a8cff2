/**
 * The table of health checks. A check that fails produces a finding, which the console, `cluster
 * status`, the log and the metrics all show. `npm run docs` generates the manual's reference and
 * the alerts' advice from this table. The code that runs the checks is in server/diagnosis/ and in
 * the features.
 */

interface ProblemCheck {
  /** What a failure means, in Markdown. Links start at the repository's root. */
  readonly meaning: string;
  /** The usual remedy. A finding may have a more specific one. */
  readonly remedy: string;
}

/** A notice is only advice, so it doesn't affect exit codes, metrics or alerts. */
interface NoticeCheck {
  readonly meaning: string;
  readonly isNotice: true;
}

const makeSpace =
  'Add the prefixes of cached data to evict-prefixes or choose a policy that evicts more, ' +
  'delete keys, or raise the limit.';

/** Ordered from most to least urgent. The names are public, because they are metric labels. */
export const healthChecks = {
  'lost-majority': {
    meaning: 'Too many voters have started with empty disks to elect a leader.',
    remedy:
      'Reattach their disks. If the data is gone, stop all nodes and run tgcache-node recover ' +
      'on one that still has it.',
  },
  'no-leader': {
    meaning: 'No leader can be reached. If most voters agree, reads and writes fail.',
    remedy:
      'Start stopped nodes until a majority of the voters is running, and check the network ' +
      'between them.',
  },
  'hung-disk': {
    meaning: 'A disk write is hanging.',
    remedy: 'Check the volume and the system log, then repair or replace the disk.',
  },
  'disputed-data': {
    meaning: "The nodes' data has diverged, and they can't tell which copy is correct.",
    remedy: "Run cluster verify, and replace any node whose data you don't trust.",
  },
  'unrepaired-data': {
    meaning: "A node's data has diverged again after several repairs, so it stays out of service.",
    remedy:
      'Replace the machine, and start the node with an empty data directory. This may also be a ' +
      "bug in tgcache, so report it with every node's log and Node.js version.",
  },
  'wrong-data': {
    meaning: "A node's data differed from the majority's.",
    remedy:
      "Run cluster verify, and test the affected machine's memory. This may also be a bug in " +
      "tgcache, so report it with every node's log and Node.js version.",
  },
  'damaged-file': {
    meaning: 'A node has found a damaged file.',
    remedy:
      'Check the disk. Replace the node unless cluster status reports that the file was repaired.',
  },
  unreachable: {
    meaning: "A node isn't responding. It may be down, or cut off by the network.",
    remedy:
      'Check that the node is running and that the network can reach it. If it has stopped, ' +
      'check its log and restart it.',
  },
  stalled: {
    meaning: 'The leader cannot commit its writes.',
    remedy: "Check the voters' disks and the network between them.",
  },
  'unserved-slots': {
    meaning: "A shard can't be reached, has no leader or needs repair.",
    remedy:
      'Run shard status to identify the shard, then check its nodes and their network, or ' +
      'repair it.',
  },
  'memory-full': {
    meaning: 'The cache is full, and no key may be evicted.',
    remedy: makeSpace,
  },
  'refused-writes': {
    meaning: 'A write was refused because its data does not fit.',
    remedy: 'Raise maxmemory or memory-limit, or write smaller values.',
  },
  'evicted-jobs': {
    meaning: 'A key without a TTL was evicted while queues are in use, so jobs may be lost.',
    remedy: 'Set maxmemory-policy to reloadable-tlru, and leave default-ttl and max-ttl unset.',
  },
  'unevictable-keys': {
    meaning: "Keys that can't be evicted take up at least 80% of a limit.",
    remedy: makeSpace,
  },
  'slow-disk': {
    meaning: 'Writes to the disk are slow.',
    remedy: 'Check whether other programs are using the disk, or move to a faster one.',
  },
  pauses: {
    meaning: "A node's process keeps pausing.",
    remedy: 'Check the machine for swapping, CPU steal and other busy programs.',
  },
  lagging: {
    meaning: 'A node is loading its data, or is behind the leader.',
    remedy:
      'If the node is catching up, wait. Otherwise, check that it gets as much CPU time as the ' +
      'other nodes, and check its disk, network and log.',
  },
  overloaded: {
    meaning: 'A node is too busy to answer promptly.',
    remedy:
      'Look for slow commands with SLOWLOG GET, and check whether other programs are using the ' +
      'CPU.',
  },
  'rejected-clients': {
    meaning: 'A node has refused connections.',
    remedy:
      'Raise maxclients, the open file limit or memory-limit, or find the application that is ' +
      'opening so many connections.',
  },
  'full-disk': {
    meaning: "A node's disk is nearly full.",
    remedy: 'Free up disk space. When disks are full, writes fail or nodes stop.',
  },
  'memory-limit': {
    meaning: "The data or `maxmemory` is too large for a node's memory.",
    remedy: 'Give the node more memory, or lower maxmemory.',
  },
  link: {
    meaning: 'A link is paused, interrupted, refused or behind.',
    remedy: 'Run link list to see the reason, and what to do if the lineages differ.',
  },
  relay: {
    meaning:
      'A prefix loses hits, because its [relay](docs/develop/postgresql.md) has fallen behind, ' +
      'or something is ' +
      '[misconfigured](docs/develop/postgresql.md#when-something-is-misconfigured).',
    remedy:
      "Check that tgcache-node relay run is running, and read its log. If the prefix isn't used " +
      'any more, run relay retire.',
  },
  certificate: {
    meaning: 'A certificate expires soon.',
    remedy: 'Replace the certificate files. The node reloads them automatically.',
  },
  backup: {
    meaning: 'A node has missed a backup.',
    remedy:
      "Check the node's log for the reason, and make sure that backup-dir is writable and has " +
      'free space.',
  },
  clock: {
    meaning: "A node's clock differs from the other nodes' clocks.",
    remedy: 'Correct the clock, and check that NTP is working on that machine.',
  },
  'stuck-queue': {
    meaning: 'A queue has jobs and no worker. The alert also fires if it keeps growing.',
    remedy:
      "Check that your workers are running. The console's Queues page shows which queue is stuck.",
  },
  'ignored-setting': {
    meaning:
      "A node was started with a value for a shared setting that differs from the cluster's " +
      'value.',
    isNotice: true,
  },
  'leftover-setting': {
    meaning:
      "A shared setting was removed from every voter's configuration, but its value is still in " +
      'force.',
    isNotice: true,
  },
  'pending-edit': {
    meaning:
      'A node was restarted with an [edited shared ' +
      "setting](docs/operate/configuration.md#edit-a-shared-setting) that isn't in force yet.",
    isNotice: true,
  },
  'replaced-policy': {
    meaning:
      'A node was given a Redis [eviction policy](docs/operate/eviction.md) that is not ' +
      'available, so the cluster uses TLRU instead.',
    isNotice: true,
  },
  'ignored-prefixes': {
    meaning: '`evict-prefixes` is set, but the policy is not `reloadable-tlru`.',
    isNotice: true,
  },
  'unevictable-prefixes': {
    meaning:
      "Lists the largest prefixes of the keys that [can't be " +
      'evicted](docs/operate/eviction.md#when-nothing-can-be-evicted), while they are filling ' +
      'the cache. Only `cluster status` reports this.',
    isNotice: true,
  },
  'leftover-restore': {
    meaning:
      'A member still has `restore-from`. If all disks are lost, that backup may be restored ' +
      'again.',
    isNotice: true,
  },
  'small-disk': {
    meaning: "A node's [disk](docs/reference/disk.md) can't hold two snapshots of a full cache.",
    isNotice: true,
  },
  'missing-link': {
    meaning:
      'A [former home](docs/scale/regions.md#move-the-home) has stale keys and no link back.',
    isNotice: true,
  },
  'unwatched-prefix': {
    meaning:
      'A prefix that was [relayed](docs/develop/postgresql.md) before level 16 has no watch.',
    isNotice: true,
  },
  'unread-lists': {
    meaning:
      'Protected lists that nobody is waiting for take half of `maxmemory`. They may be [late ' +
      'replies](docs/develop/queues.md#let-late-replies-be-evicted).',
    isNotice: true,
  },
  'failed-logins': {
    meaning: 'At least ten logins have failed recently. `ACL LOG` lists them.',
    isNotice: true,
  },
  'mixed-passwords': {
    meaning:
      'Some nodes [require a password](docs/operate/access.md#set-a-password) and others do not. ' +
      'Only `cluster status` reports this.',
    isNotice: true,
  },
  'unjoined-member': {
    meaning: 'A member was added but has never connected. Only `cluster status` reports this.',
    isNotice: true,
  },
  'unnamed-shard': {
    meaning:
      "One of a shard's nodes doesn't have [`shard-name`](docs/scale/shards.md#grow-and-shrink) " +
      'set.',
    isNotice: true,
  },
} as const satisfies Record<string, ProblemCheck | NoticeCheck>;

type Table = typeof healthChecks;
type Name = keyof Table;
export type NoticeName = { [Each in Name]: Table[Each] extends NoticeCheck ? Each : never }[Name];
export type ProblemName = Exclude<Name, NoticeName>;

const names = Object.keys(healthChecks) as Name[];
export const noticeNames = names.filter(
  (name): name is NoticeName => 'isNotice' in healthChecks[name],
);
export const problemNames = names.filter(
  (name): name is ProblemName => 'remedy' in healthChecks[name],
);
