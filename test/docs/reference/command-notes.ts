/**
 * What the page of all commands says in addition to the program. The page cannot be generated if a
 * note names a command that does not exist.
 */

export interface Section {
  readonly title: string;
  /** The group in COMMAND DOCS. */
  readonly group: string;
  readonly intro?: string;
}

export const sections: readonly Section[] = [
  { title: 'Keys', group: 'generic' },
  { title: 'Strings', group: 'string' },
  { title: 'Bitmaps', group: 'bitmap' },
  {
    title: 'Hashes',
    group: 'hash',
    intro:
      'A hash keeps the order of its fields up to 512 fields and 8 KiB. In Redis the length does ' +
      'not matter as long as each field and value has at most 64 bytes.',
  },
  { title: 'Lists', group: 'list' },
  { title: 'Sets', group: 'set' },
  { title: 'Sorted sets', group: 'sorted-set', intro: 'A score of -0 becomes 0.' },
  { title: 'Geospatial', group: 'geo' },
  { title: 'HyperLogLogs', group: 'hyperloglog', intro: 'Estimates and strings are as in Redis.' },
  {
    title: 'Streams',
    group: 'stream',
    intro: 'Streams follow Redis 8.8. An entry needs less memory than there.',
  },
  {
    title: 'JSON',
    group: 'json',
    intro: 'Documents and paths follow Redis 8.8, with [differences](redis-compatibility.md#json).',
  },
  {
    title: 'Bloom filters',
    group: 'bf',
    intro: 'Filters follow Redis 8, with [differences](redis-compatibility.md#bloom-filters).',
  },
  {
    title: 'Search',
    group: 'search',
    intro: '[Search commands](search-commands.md) has the options, and the differences from Redis.',
  },
  {
    title: 'Transactions',
    group: 'transactions',
    intro: 'A transaction [cannot contain](redis-compatibility.md#transactions) some commands.',
  },
  {
    title: 'Scripts',
    group: 'scripting',
    intro: 'Scripts have [limits and differences](redis-compatibility.md#scripts) of their own.',
  },
  { title: 'Publish and subscribe', group: 'pubsub' },
  { title: 'Connections', group: 'connection' },
  {
    title: 'Cluster',
    group: 'cluster',
    intro: 'Clients see a Redis Cluster, by default with one shard.',
  },
  { title: 'Server', group: 'server' },
];

/** Names of commands, separated by spaces, and what is to know about each of them. */
export const notes: readonly (readonly [names: string, note: string])[] = [
  ['sort sort_ro', 'Compares strings byte by byte, whatever the locale of the server is.'],
  [
    'sort',
    'With `BY` or `GET` it reads all keys that the patterns name at once, so other clients wait ' +
      'some seconds for each million of them.',
  ],
  ['sort_ro', 'Reads at most 20,000 keys.'],
  ['sort sort_ro', 'Elements to sort, and values that `GET` returns, may have 1,024 MB each.'],
  ['restore', 'Unpacks at most 1,024 MB of compressed strings.'],
  ['set', 'Has `IFEQ`, `IFNE`, `IFDEQ` and `IFDNE` of later releases.'],
  ['delifeq delex msetex increx digest', 'As in later releases of Redis or Valkey.'],
  [
    'set delex',
    'A condition on the value needs the permission to read the key, because it reveals the ' +
      'value. Redis does not ask for it, and `COMMAND GETKEYSANDFLAGS` answers as there.',
  ],
  ['bitop', 'Has `DIFF`, `DIFF1`, `ANDOR` and `ONE` of Redis 8.8.'],
  ['bitcount', 'Accepts a start without an end.'],
  ['hrandfield srandmember zrandmember', 'Repeats at most 100,000 members.'],
  ['hlen', 'Does not count expired fields. Redis counts them until they are removed.'],
  [
    'hsetex hgetex hexpire hpexpire hexpireat hpexpireat',
    'Options may also come after the fields.',
  ],
  ['hsetex', 'Has `NX` and `XX` of Valkey 9.1.'],
  ['zunion zinter zunionstore zinterstore', 'Has `AGGREGATE COUNT` of Redis 8.8.'],
  ['zscan', 'Has `NOSCORES` of Valkey.'],
  ['geosearch geosearchstore', 'Has `BYPOLYGON` of Valkey, with up to 10,000 vertices.'],
  [
    'geosearchstore georadius georadiusbymember',
    'Distances that `STOREDIST` stores can differ in the last two of 17 digits.',
  ],
  ['pfcount', 'Does not store its result in the value, so any node can answer it.'],
  [
    'blpop brpop blmove blmpop brpoplpush bzpopmin bzpopmax bzmpop',
    '[Waits](../develop/queues.md) at any node.',
  ],
  ['xread xreadgroup', 'With `BLOCK` it [waits](../develop/queues.md) at any node.'],
  ['xadd', '`*` takes the time of the cluster. No ID is used twice, also after a failover.'],
  ['xadd xtrim', 'With `~` it removes whole blocks of up to 25 entries.'],
  [
    'xdelex xackdel',
    'With `ACKED` it does not reply 2 for an entry that no longer exists, only because a group ' +
      'has not reached its ID.',
  ],
  [
    'xreadgroup',
    'Returns at most 10,000 entries of each stream; the next call continues. `CLAIM` takes ' +
      'entries that were delivered in the same millisecond in the order of their IDs.',
  ],
  [
    'xreadgroup xnack',
    'The first `CLAIM` or `XNACK` in a group takes some seconds for each million pending entries.',
  ],
  ['xautoclaim', 'Checks at most 10,000 entries; the next call continues.'],
  [
    'xread',
    'Also reads [changes to keys](../develop/watching-keys.md), whose names begin with ' +
      '`tgcache:changes:` or ' +
      '`tgcache:changed-keys:`: one of them at a time, and not together with streams.',
  ],
  [
    'xinfo|stream',
    '`FULL` shows at most 10,000 pending entries. The fields for `IDMP` and `XNACK` appear only ' +
      'if the stream or group has used them.',
  ],
  [
    'xinfo|groups',
    'A wrong `entries-read` or `lag`, for example from `ENTRIESREAD`, is also corrected when the ' +
      'group gets the last entry of the stream.',
  ],
  ['xcfgset', 'No setting changes the defaults of these limits.'],
  ['watch', 'Notices what consumers of a stream read and acknowledge, as that changes the key.'],
  ['script|kill function|kill', 'Finds nothing, as a script that takes too long ends by itself.'],
  ['script|debug', 'There is no debugger.'],
  ['script|flush function|delete function|flush', 'Applies to the whole cluster.'],
  ['config|set', 'Changes [shared settings](settings.md) at all nodes, and others at this node.'],
  ['publish spublish', 'Reaches and counts the subscribers of all nodes that can be reached.'],
  ['pubsub|numsub', 'Includes all nodes, unless `pubsub-counts` is `node`.'],
  ['select', 'Clients in cluster mode use only database 0.'],
  ['client|list client|kill', 'Has all filters of Valkey 9.1, also with `NOT-`.'],
  [
    'info',
    '`expired_keys_active` and `expired_subkeys_active` count since the node loaded its data.',
  ],
  [
    'client|list client|info',
    '`tot-cmds` counts commands when they arrive. `tot-net-in` and `tot-net-out` leave out HTTP.',
  ],
  ['replicaof slaveof', 'Use [`tgcache-node member`](command-line.md#member).'],
  [
    'tgcache|get',
    'It is linearizable at any node, whatever [`read-consistency`](../guarantees.md) says.',
  ],
  [
    'tgcache|identity',
    'It needs no permission. The uptime is in ms. The own shard comes first, and the list is nil ' +
      'while the node is loading or waits for other shards.',
  ],
  [
    'tgcache|forward',
    'So a client can stay at a near node. If the leader is lost with some of these writes, the ' +
      'connection closes, so that no later write overtakes one that failed.',
  ],
  ['tgcache|session tgcache|once', 'See [Exactly once](exactly-once-writes.md).'],
  ['tgcache|near', 'See [Change stream](change-stream.md#report-statistics).'],
  ['tgcache|member tgcache|transfer-leader', 'See [Members](../operate/members.md).'],
  ['tgcache|raise-level', 'See [Upgrading](../operate/upgrading.md).'],
  ['tgcache|token', 'See [HTTP](../develop/http.md).'],
  ['tgcache|edits', '[`export serve`](command-line.md#export-serve) sends it.'],
  [
    'tgcache|backup',
    '`NEXT` returns the next piece, an empty one if it is not ready yet, and nil after the last. ' +
      '`DONE` reports that the [backup](../operate/backups.md) is stored.',
  ],
  ['tgcache|shard-backup', '[`tgcache-node shard backup`](../scale/shard-recovery.md) sends it.'],
  ['tgcache|link', '[`tgcache-node link`](command-line.md#link) sends it.'],
  ['tgcache|link-wait', 'See [Regions](../scale/regions.md).'],
  ['tgcache|link-read', 'Other clusters send it.'],
];

/** What to use in place of commands that do not exist. A name also stands for its subcommands. */
export const alternatives: readonly (readonly [names: string, instead: string])[] = [
  ['cluster failover sentinel', '[`tgcache-node member`](command-line.md#member) changes members'],
  [
    'psync migrate restore-asking',
    '[Links](../scale/regions.md), or [export and import](../operate/migration.md)',
  ],
  ['cf. cms. topk. tdigest.', 'Bloom filters, HyperLogLogs, sorted sets'],
];
