/** Why tests of Redis and of client libraries fail here and may: what differs is meant to. */

interface Reason {
  /** A file of Redis' suite, or a client. */
  readonly unit: string;
  /** Matches the name of the test. */
  readonly test: RegExp;
  /** If present, it must match the error of the test too. */
  readonly error?: RegExp;
  readonly reason: string;
  /** It needs what every client is refused here, and cannot pass. */
  readonly refused?: true;
  /** The suite asks it only of servers that are built in another way, as they say. */
  readonly notAsked?: true;
}

const expiryIsLogged =
  'a key ends with an entry of the log, alike on all nodes: soon by itself, not by a look at it';
const noReplicas = 'reads the stream that Redis sends to its replicas; here the log replicates';
const otherSettings = {
  reason: 'sets settings of Redis that mean nothing here',
  refused: true,
} as const;
const noIdleTime = 'TLRU keeps no time of the last use of a key';
const isCluster = 'a node is part of a cluster and says so, whoever asks';
const noLongScripts = {
  reason: 'a script ends by itself after so many steps, so none runs until somebody kills it',
  refused: true,
} as const;
const newerTexts = 'wants a text of Redis 7.0, which 7.2 has changed (see --newer)';
const noInputBuffers = 'no client has an input buffer of its own here that could grow or shrink';

const trimsBlocks =
  'with ~, whole blocks of 25 entries are removed, whatever stream-node-max-entries says';
const sameMoment =
  'time stands still in a transaction, so a client that waits gets the element before its key ends';

const moreInAclLog =
  'the log also has CLIENT MAINT_NOTIFICATIONS, which redis-server 7.4 does not know';

const noReplicaOf = {
  reason: 'nodes elect whom they follow; REPLICAOF is refused as by a node of Redis Cluster',
};
const noMigration = {
  reason: 'keys do not migrate: all of them are on all nodes',
  refused: true,
} as const;

/** These name the errors, so that a wrong answer in the same test stays unexplained. */
const ofSearch: readonly Omit<Reason, 'unit'>[] = [
  {
    test: /./,
    error: /tgcache does not support /,
    reason: 'needs a part of search that is refused by its name',
    refused: true,
  },
  {
    test: /::test_index_definition$/,
    error: /Unknown Index name/,
    reason: 'FILTER of FT.CREATE is refused by its name, and the test then drops the index',
    refused: true,
  },
  {
    test: /::test_search_commands_in_pipeline$/,
    error: /not allowed inside a transaction/,
    reason: 'a search takes many steps, so a transaction cannot contain its commands',
    refused: true,
  },
  {
    test: /::test_client$|^INFO client\.ft\.info /,
    error: /'max_doc_id' in|'undefined'\s+- 'number'/,
    reason: 'FT.INFO has fewer statistics',
  },
  {
    test: /::test_scorer$/,
    error: /assert 1\.0 == /,
    reason: 'text is ranked by BM25, also if SCORER names TFIDF',
  },
];

const reasons: readonly Reason[] = [
  {
    unit: 'unit/keyspace',
    test: /^COPY basic usage for/,
    error: /digest-value|assert_encoding/,
    reason: 'needs DEBUG DIGEST-VALUE',
  },
  {
    unit: 'unit/tracking',
    test: /^Regression test for/,
    error: /pause-cron/,
    reason: 'needs DEBUG PAUSE-CRON',
  },
  {
    unit: 'unit/tracking',
    test: /eviction keys should be before/,
    error: /^OOM/,
    reason: 'writes a value that is larger than maxmemory, which is refused',
  },
  {
    unit: 'unit/acl-v2',
    test: /^Test various odd commands/,
    error: /'MIGRATE' not found/,
    reason: 'needs MIGRATE',
  },
  {
    unit: 'unit/introspection',
    test: /^CLIENT (LIST|INFO)$/,
    error: /watch=0/,
    reason: 'does not expect the watch field, which later Redis versions added',
  },
  {
    unit: 'unit/introspection',
    test: /^CONFIG SET rollback on set error/,
    error: /argument percentage/,
    reason: 'the error message is worded differently',
  },
  {
    unit: 'unit/introspection-2',
    test: /^command stats for scripts/,
    error: /calls=1/,
    reason: 'statistics count a script as one command',
  },
  {
    unit: 'unit/info',
    test: /failed call within LUA/,
    error: /cmdstat/,
    reason: 'statistics count a script as one command',
  },
  {
    unit: 'unit/slowlog',
    test: /Rewritten commands/,
    error: /incrbyfloat A/,
    reason: 'the slow log shows this command name in lowercase',
  },
  {
    unit: 'unit/latency-monitor',
    test: /^LATENCY of expire events/,
    error: /too many steps/,
    reason: 'its script exceeds the step limit',
  },
  {
    unit: 'unit/obuf-limits',
    test: /^Client output buffer (hard|soft) limit/,
    error: /omem/,
    reason: 'omem does not include queued pub/sub messages',
  },
  {
    unit: 'unit/obuf-limits',
    test: /HRANDFIELD with huge count/,
    error: /out of range/,
    reason: 'HRANDFIELD returns at most 100,000 fields when repeats are allowed',
  },
  {
    unit: 'unit/pause',
    test: /^Test special commands are paused/,
    error: /blocked clients/,
    reason: 'PFCOUNT only reads, so it is not paused',
  },
  {
    unit: 'unit/bitops',
    test: /^BITCOUNT syntax error #1/,
    error: /match '\d+'/,
    reason: 'BITCOUNT accepts a start without an end',
  },
  {
    unit: 'unit/scripting',
    test: /Scripts can't run (b|XREAD)/,
    error: /not allowed/,
    reason: 'scripts may call blocking commands, which return immediately',
  },
  {
    unit: 'unit/type/string',
    test: /^trim on SET with big value$/,
    reason: 'of jemalloc, if the server has it',
    notAsked: true,
  },
  {
    unit: 'unit/type/hash',
    test: /^Hash ziplist of various encodings/,
    ...otherSettings,
  },
  {
    unit: 'unit/type/list',
    test: /blocked client, (but the )?key already expired$/,
    reason: noReplicas,
  },
  { unit: 'unit/type/list', test: /^BLPOP unblock but the key is expired/, reason: sameMoment },
  { unit: 'unit/type/zset', test: /^BZPOPMIN unblock but the key is expired/, reason: sameMoment },
  {
    unit: 'unit/type/stream',
    test: /^XADD with (MAXLEN option and the '~' argument|LIMIT)|^XTRIM with (MAXLEN option|LIMIT)/,
    reason: trimsBlocks,
  },
  {
    unit: 'unit/type/stream-cgroups',
    test: /^Blocking XREADGROUP: (key (deleted|type changed)|flushed DB)/,
    reason: newerTexts,
  },
  {
    unit: 'unit/type/stream-cgroups',
    test: /^XGROUP DESTROY should unblock XREADGROUP/,
    reason: 'INFO commandstats does not count the errors of commands that have waited',
  },
  {
    unit: 'unit/type/stream-cgroups',
    test: /^XREADGROUP from PEL does not change dirty$/,
    reason: 'all nodes store that an entry was delivered again, which counts as a change',
  },
  { unit: 'unit/type/zset', test: /^ZM?SCORE.* - skiplist$/, reason: newerTexts },
  {
    unit: 'unit/hyperloglog',
    test: /self test passes$/,
    reason: 'PFSELFTEST tests the code of Redis, and does not exist here',
    refused: true,
  },
  {
    unit: 'unit/hyperloglog',
    test: /^PFADD \/ PFCOUNT cache invalidation works$/,
    reason: 'PFCOUNT does not store its result in the value, so that any node can answer it',
  },
  { unit: 'unit/expire', test: /^Redis should lazy expire keys$/, reason: expiryIsLogged },
  { unit: 'unit/expire', test: /should not be wrapped in MULTI\/EXEC$/, reason: noReplicas },
  {
    unit: 'unit/tracking',
    test: /^Tracking invalidation message is not interleaved with multiple keys response$/,
    reason: expiryIsLogged,
  },
  {
    unit: 'unit/introspection',
    test: /^CONFIG GET hidden/,
    ...otherSettings,
  },
  {
    unit: 'unit/pubsub',
    test: /^Keyspace notifications: evicted events$/,
    reason: 'eviction is by TLRU only (docs/operate/eviction.md)',
  },
  { unit: 'unit/pause', test: /expires are skipped during client pause$/, reason: expiryIsLogged },
  {
    unit: 'unit/dump',
    test: /^RESTORE can set (LRU|LFU)$/,
    reason: 'eviction is by TLRU only (docs/operate/eviction.md)',
  },
  { unit: 'unit/introspection-2', test: /last access time of a key$/, reason: noIdleTime },
  {
    unit: 'unit/introspection-2',
    test: /^MIGRATE command is marked/,
    ...noMigration,
  },
  { unit: 'unit/querybuf', test: /^query buffer resized correctly/, reason: noInputBuffers },
  {
    unit: 'unit/replybufsize',
    test: /^verify reply buffer limits$/,
    reason: 'of the reply buffers inside Redis (DEBUG REPLYBUFFER)',
  },
  {
    unit: 'unit/obuf-limits',
    test: /^No response for multi commands in pipeline/,
    reason: 'replies leave with each turn and not when the whole pipeline is through',
  },
  {
    unit: 'unit/scripting',
    test: /^(Timedout (read-only )?script|Timedout scripts)/,
    ...noLongScripts,
  },
  {
    unit: 'unit/functions',
    test: /^FUNCTION - test (function kill|script kill not working on function)/,
    ...noLongScripts,
  },
  {
    unit: 'unit/scripting',
    test: /^Script block the time during execution/,
    reason: 'lets a script send DEBUG SLEEP, which would stop all nodes',
    refused: true,
  },
  { unit: 'unit/multi', test: /script timeout$/, ...noLongScripts },
  { unit: 'unit/multi', test: /^Delete WATCHed stale keys/, reason: expiryIsLogged },
  {
    unit: 'unit/tracking',
    test: /^Tracking only occurs for scripts when a command calls a read-only command$/,
    reason: 'since 7.2 the keys that a script reads count, and no longer those that it is given',
  },
  { unit: 'unit/acl', test: /^By default, only default user is/, reason: newerTexts },
  { unit: 'unit/acl', test: /^ACL requires explicit permission for scripting/, reason: newerTexts },
  {
    unit: 'unit/acl-v2',
    test: /separate (read|write)|multiple selectors|relevant item|require some type|permissions$/,
    reason: newerTexts,
  },
  { unit: 'unit/scripting', test: /^Script delete the expired key/, reason: expiryIsLogged },
  {
    unit: 'unit/scripting',
    test: /^Test scripting debug/,
    reason: 'scripts run on all nodes at once, where none can be stopped to debug it',
    refused: true,
  },
  {
    unit: 'unit/functions',
    test: /^FUNCTION - test debug reload different options$/,
    reason: 'DEBUG RELOAD takes the words of Redis, and reloads in its own way',
  },
  { unit: 'node-redis', test: /^HELLO client\.hello$/, reason: isCluster },
  {
    unit: 'node-redis',
    test: /^ROLE client\.role$/,
    reason: 'wants the offset 0; here it is the place in the log, which begins with settings',
  },
  { unit: 'redis-py', test: /test_readonly_invalid_cluster_state/, reason: isCluster },
  {
    unit: 'redis-py',
    test: /test_bloom\.py::test_(create|bf_reserve|cf_|cms|topk|tdigest)/,
    reason: 'needs cuckoo filters or other probabilistic types; here there are only Bloom filters',
    refused: true,
  },
  { unit: 'redis-py', test: /::test_replicaof$/, ...noReplicaOf },
  { unit: 'redis-py', test: /::test_object(\[|$)/, reason: noIdleTime },
  { unit: 'redis-py', test: /::test_acl_log\b/, reason: moreInAclLog },
  { unit: 'redis-py-cluster', test: /::test_acl_log\b/, reason: moreInAclLog },
  {
    unit: 'redis-py-cluster',
    test: /_pubsub_(channels_merge|numsub)/,
    reason: 'each node answers PUBSUB for the whole cluster, and the test adds up the answers',
  },
  {
    unit: 'redis-py-cluster',
    test: /_full_coverage_cluster_down_error/,
    reason: 'takes slots away and gives them back; here all nodes have all keys',
    refused: true,
  },
  ...['redis-py-search-resp2', 'redis-py-search-resp3', 'node-redis-search'].flatMap((unit) =>
    ofSearch.map((reason) => ({ unit, ...reason })),
  ),
];

/** Null: nothing explains it. */
export function reasonOf(unit: string, test: string, why = ''): Reason | null {
  const fits = (each: Reason) => each.test.test(test) && (each.error?.test(why) ?? true);
  return reasons.find((each) => each.unit === unit && fits(each)) ?? null;
}
