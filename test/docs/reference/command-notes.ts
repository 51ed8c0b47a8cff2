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
  {
    title: 'Strings',
    group: 'string',
    intro:
      '`DELEX`, `DELIFEQ`, `DIGEST`, `INCREX` and `MSETEX` behave as in later Redis or Valkey ' +
      'releases. In `SET` and `DELEX`, a condition on the value requires read permission, ' +
      "because it reveals the value. Redis doesn't require this, and `COMMAND GETKEYSANDFLAGS` " +
      'gives the same reply as in Redis.',
  },
  { title: 'Bitmaps', group: 'bitmap' },
  {
    title: 'Hashes',
    group: 'hash',
    intro:
      'A hash preserves field order up to 512 fields and 8 KiB. In Redis, the total size ' +
      "doesn't matter as long as each field and value is at most 64 bytes. The options of " +
      '`HGETEX`, `HSETEX` and the four commands that make fields expire may also come after the ' +
      'fields.',
  },
  { title: 'Lists', group: 'list' },
  { title: 'Sets', group: 'set' },
  {
    title: 'Sorted sets',
    group: 'sorted-set',
    intro:
      'A score of -0 becomes 0. Unions and intersections support `AGGREGATE COUNT` from Redis 8.8.',
  },
  {
    title: 'Geospatial',
    group: 'geo',
    intro:
      "`GEOSEARCH` and `GEOSEARCHSTORE` support Valkey's `BYPOLYGON`, with up to 10,000 " +
      'vertices. Distances that `STOREDIST` stores can differ in the last two of 17 digits.',
  },
  {
    title: 'HyperLogLogs',
    group: 'hyperloglog',
    intro: 'Estimates and string representations match Redis.',
  },
  {
    title: 'Streams',
    group: 'stream',
    intro:
      'Streams follow Redis 8.8, but use less memory per entry. With `MAXCOUNT` or `MAXSIZE`, a ' +
      'read returns at most 100,000 entries, and sizes are counted as in RESP2. The first ' +
      '`XNACK` or `XREADGROUP CLAIM` in a group takes a few seconds per million pending entries.',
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
    intro:
      'See [Search commands](search-commands.md) for the options and the differences from Redis.',
  },
  {
    title: 'Transactions',
    group: 'transactions',
    intro: 'Some commands [cannot be used](redis-compatibility.md#transactions) in a transaction.',
  },
  {
    title: 'Scripts',
    group: 'scripting',
    intro: 'Scripts have their own [limits and differences](redis-compatibility.md#scripts).',
  },
  { title: 'Publish and subscribe', group: 'pubsub' },
  { title: 'Connections', group: 'connection' },
  {
    title: 'Cluster',
    group: 'cluster',
    intro: 'To clients, tgcache looks like a Redis Cluster, with one shard by default.',
  },
  { title: 'Server', group: 'server' },
];

/** Names of commands, separated by spaces, and what is to know about each of them. */
export const notes: readonly (readonly [names: string, note: string])[] = [
  [
    'sort',
    "Compares strings byte by byte, regardless of the server's locale. With `BY` or `GET`, it " +
      'reads all referenced keys in one step, which blocks other clients for a few seconds per ' +
      'million keys. The elements to sort and the values returned by `GET` are each limited to ' +
      '1,024 MB.',
  ],
  ['sort_ro', "Reads at most 20,000 keys, and shares `SORT`'s byte order and size limits."],
  ['restore', 'Decompresses at most 1,024 MB of compressed strings.'],
  ['set', 'Supports `IFEQ`, `IFNE`, `IFDEQ` and `IFDNE` from later releases.'],
  ['bitop', 'Supports `DIFF`, `DIFF1`, `ANDOR` and `ONE` from Redis 8.8.'],
  ['bitcount', 'Accepts a start without an end.'],
  [
    'hrandfield srandmember zrandmember',
    'Returns at most 100,000 members when repeats are allowed.',
  ],
  ['hlen', 'Does not count expired fields. Redis counts them until they are removed.'],
  ['scard srem', 'Does not count expired members. Redis counts them until they are removed.'],
  ['bless|set', "Blessed keys must fit in `maxmemory`, without Redis's extra 25%."],
  [
    'bless|scan',
    'May return many empty pages. The user also needs `SCAN`, or read access to all keys.',
  ],
  ['hsetex', 'Supports `NX` and `XX` from Valkey 9.1.'],
  ['zscan', "Supports Valkey's `NOSCORES`."],
  ['pfcount', "Doesn't cache its result in the value, so any node can serve it."],
  ['sunioncard', 'The count is exact even with `APPROX`.'],
  [
    'himport|set',
    'Stores an ordinary hash, so it saves no memory. Not available in scripts or over HTTP.',
  ],
  [
    'himport|prepare',
    'Send it again after a reconnect, and to each shard. All fieldsets share 1 MiB.',
  ],
  [
    'exec',
    "Supports Valkey 9.2's `IFEQ`, `IFNE`, `NX` and `XX`, which save `WATCH`'s round trips. " +
      "`MONITOR` and `COMMAND GETKEYS` don't show these conditions.",
  ],
  ['xadd', "`*` uses the cluster's clock. IDs are never reused, even after a failover."],
  ['xadd xtrim', 'With `~` it removes whole blocks of up to 25 entries.'],
  [
    'xackdel',
    "With `ACKED`, an entry that no longer exists doesn't get the reply 2 just because a " +
      "group hasn't reached its ID.",
  ],
  ['xdelex', '`ACKED` differs as it does in `XACKDEL`.'],
  [
    'xreadgroup',
    'Returns at most 10,000 entries per stream; call it again for more. `CLAIM` orders ' +
      'entries that were delivered in the same millisecond by ID.',
  ],
  ['xautoclaim', 'Checks at most 10,000 entries; call it again to continue.'],
  [
    'xread',
    'Also reads [change streams](../develop/watching-keys.md), whose names start with ' +
      '`tgcache:changes:` or `tgcache:changed-keys:`. A call can read only one change stream, ' +
      "and can't combine it with ordinary streams.",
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
  ['xcfgset', 'The defaults for these limits are not configurable.'],
  ['watch', "Stream consumers' reads and acknowledgments count as changes to the key."],
  ['script|debug', 'There is no debugger.'],
  [
    'config|set',
    'Changes [shared settings](settings.md) on all nodes, and other settings on this node only.',
  ],
  ['publish spublish', 'Delivers to and counts the subscribers on all reachable nodes.'],
  [
    'pubsub|numsub',
    'Includes [all nodes](../develop/redis-clients.md#clients-that-count-subscribers).',
  ],
  ['select', 'Clients in cluster mode use only database 0.'],
  ['client|list client|kill', 'Supports all Valkey 9.1 filters, including the `NOT-` forms.'],
  [
    'info',
    '`expired_keys_active` and `expired_subkeys_active` count since the node loaded its data.',
  ],
  [
    'info',
    'Without arguments, it may report process and client memory from 100 ms ago. ' +
      '`INFO memory` is always current.',
  ],
  ['sentinel|ckquorum', "Nodes with a hung disk don't count."],
  [
    'client|list client|info',
    '`tot-cmds` counts commands when they arrive. `tot-net-in` and `tot-net-out` leave out HTTP.',
  ],
  ['replicaof slaveof', 'Use [`tgcache-node member`](command-line.md#member).'],
  [
    'tgcache|get',
    'It is linearizable on any node, regardless of [`read-consistency`](../guarantees.md).',
  ],
  [
    'tgcache|identity',
    "It doesn't require any permission. The uptime is in milliseconds. The node's own shard " +
      'comes first, and the list is nil while the node is loading or waiting for other shards. ' +
      'The level is the [cluster level](cluster-levels.md), as far as this node has applied it.',
  ],
  [
    'tgcache|input',
    "It doesn't require any permission. Given a handle, it returns a state and the " +
      'milliseconds since that connection was last active. The state is `idle`, `partial` in ' +
      'the middle of a command, `busy` while the node is working on the connection or holding it ' +
      'back, or `closed`. `WITHBYTES` adds the number of bytes that have arrived but not been ' +
      'run yet. The reply is nil if the handle belongs to another node or user.',
  ],
  [
    'tgcache|forward',
    'This lets a client stay connected to a nearby node. If some of these writes are lost ' +
      "with the leader, the connection is closed so that a later write can't overtake a " +
      'failed one.',
  ],
  ['tgcache|session tgcache|once', 'See [Exactly once](exactly-once-writes.md).'],
  ['tgcache|near', 'See [Change stream](change-stream.md#report-statistics).'],
  ['tgcache|member tgcache|transfer-leader', 'See [Members](../operate/members.md).'],
  ['tgcache|raise-level', 'See [Upgrading](../operate/upgrading.md).'],
  ['tgcache|token', 'See [HTTP](../develop/http.md).'],
  [
    'tgcache|backup',
    "`NEXT` returns the next chunk, an empty chunk if it isn't ready yet, or nil at the " +
      'end. `DONE` reports that the [backup](../operate/backups.md) has been stored.',
  ],
  ['tgcache|link', 'Used by [`link`](command-line.md#link).'],
  ['tgcache|shard', 'Used by [`shard`](command-line.md#shard).'],
  ['tgcache|link-wait', 'See [Regions](../scale/regions.md).'],
];

/** The commands that only our own programs send. The page lists just their names. */
export const internal = /^tgcache\|(edits|link-read|relay-|shard-)/;

/** What to use in place of commands that do not exist. A name also stands for its subcommands. */
export const alternatives: readonly (readonly [names: string, instead: string])[] = [
  ['cluster failover sentinel', '[`tgcache-node member`](command-line.md#member) changes members'],
  [
    'psync migrate restore-asking',
    '[Links](../scale/regions.md), or [export and import](../operate/migration.md)',
  ],
  ['backup', '[`tgcache-node backup`](command-line.md#backup), because Raft replaces the AOF'],
  ['bitconvert bitroarop', '`BITOP`. Bitmaps are always strings, and never Roaring bitmaps.'],
  ['bitrangeintarray', '`BITPOS` or `GETRANGE`'],
  ['cf. cms. topk. tdigest.', 'Bloom filters, HyperLogLogs, sorted sets'],
];
