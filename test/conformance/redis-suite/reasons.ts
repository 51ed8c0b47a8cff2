/** Why tests of Redis and of client libraries fail here and may: what differs is meant to. */

interface Reason {
  /** A file of Redis' suite, or a client. */
  readonly unit: string;
  /** Matches the name of the test. */
  readonly test: RegExp;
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
const usesFromZero = 'uses are counted from 0 and not from 5';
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

const manyWrites =
  'sends thousands of writes, one after the other, for which a busy machine takes too long';
const moreInAclLog =
  'the log also has CLIENT MAINT_NOTIFICATIONS, which redis-server 7.4 does not know';
const quickAnswer = 'wants two commands within 2 ms, for which a busy machine takes longer';

const noReplicaOf = {
  reason: 'nodes elect whom they follow; REPLICAOF is refused as by a node of Redis Cluster',
};
const noMigration = {
  reason: 'keys do not migrate: all of them are on all nodes',
  refused: true,
} as const;

const reasons: readonly Reason[] = [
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
    unit: 'bullmq',
    test: /should trim events so its length is at least the threshold$/,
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
    reason: 'eviction is by TLRU only (docs/eviction.md)',
  },
  { unit: 'unit/pause', test: /expires are skipped during client pause$/, reason: expiryIsLogged },
  {
    unit: 'unit/dump',
    test: /^RESTORE can set (LRU|LFU)$/,
    reason: 'eviction is by TLRU only (docs/eviction.md)',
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
  { unit: 'redis-py', test: /::test_replicaof$/, ...noReplicaOf },
  { unit: 'redis-py', test: /::test_object(\[|$)/, reason: noIdleTime },
  { unit: 'jedis', test: /\b(touch|testObjectIdletime)\(\)$/, reason: noIdleTime },
  { unit: 'jedis', test: /\bcommandDocs\(\)$/, reason: 'wants the text that Redis has there' },
  { unit: 'jedis', test: /\bwaitAof\(\)$/, reason: 'each acknowledged write is on the disk' },
  { unit: 'lettuce', test: /\bobjectIdletime\(\)$/, reason: noIdleTime },
  { unit: 'lettuce', test: /\bobjectFreq\(\)$/, reason: usesFromZero },
  { unit: 'lettuce', test: /\b(slave|replica)of(NoOne)?\(\)$/, ...noReplicaOf },
  { unit: 'lettuce', test: /\bslowlog\(\)$/, reason: 'the slow log has names in lower case' },
  {
    unit: 'lettuce',
    test: /\bshouldFailWith\w+AvailablePolicyWhen\w+\(\)$/,
    reason: 'connects only to ports without a server, and gets one of two errors by chance',
  },
  { unit: 'lettuce', test: /WithConcurrentPoll\(\)$/, reason: manyWrites },
  { unit: 'redisson', test: /\btestIdleTime\(\)$/, reason: noIdleTime },
  {
    unit: 'redisson',
    test: /\btestConcurrencyTryLockUnLock\(\)$/,
    reason: 'runs 160,000 scripts, which takes longer than the 30 seconds that a test gets here',
  },
  {
    unit: 'redisson',
    test: /(HugeAmount|HighVolume|RetainAll|Concurrency\w+|RateValue)\(\)$/,
    reason: manyWrites,
  },
  {
    unit: 'redisson',
    test: /\btestMultiAwait\(\)$/,
    reason: 'wants waiting threads to have read the count as soon as another thread has',
  },
  { unit: 'go-redis', test: /should HPTTL$/, reason: quickAnswer },
  { unit: 'rueidiscompat', test: /should HPTTL$/, reason: quickAnswer },
  { unit: 'redis-rs', test: /object_freq_command$/, reason: usesFromZero },
  { unit: 'redis-rs', test: /test_pipeline_(transaction_with_errors|with_err$)/, ...noReplicaOf },
  { unit: 'redis-rs', test: /works_with_paused_time_when_no_timeouts/, ...noLongScripts },
  { unit: 'lettuce', test: /\bxaddMinidLimit\(\)$/, reason: trimsBlocks },
  { unit: 'fred', test: /::should_fail_on_centralized_connect::/, reason: isCluster },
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
  { unit: 'jedis-cluster', test: /\btouch\(\)$/, reason: noIdleTime },
  {
    unit: 'fred-cluster',
    test: /::should_fail_with_hashslot_error::/,
    reason: 'wants a transaction on keys of different slots to fail; here it runs',
  },
  {
    unit: 'go-redis-cluster',
    test: /when using Script Exists$/,
    reason: 'wants a script that was loaded at one node to be missing at the others',
  },
  { unit: 'go-redis-cluster', test: /CLUSTER LINKS$/, reason: 'there is no cluster bus to list' },
  { unit: 'go-redis', test: /^ACL should ACL LOG$/, reason: moreInAclLog },
  {
    unit: 'go-redis',
    test: /^Commands server should Wait(AOF)?$/,
    reason: 'wants a server without replicas',
  },
  { unit: 'go-redis', test: /^Commands server should (Slave|Replica)Of$/, ...noReplicaOf },
  {
    unit: 'go-redis',
    test: /should DebugObject$/,
    reason: 'DEBUG OBJECT returns the length of the value, not that of its form in an RDB file',
  },
  { unit: 'go-redis', test: /should Migrate$/, ...noMigration },
  { unit: 'go-redis', test: /^Commands keys should Object$/, reason: noIdleTime },
  {
    unit: 'go-redis',
    test: /should fail module loadex$/,
    reason: 'there are no modules',
    refused: true,
  },
  { unit: 'go-redis', test: /Functions Shows function stats$/, ...noLongScripts },
  { unit: 'rueidiscompat', test: /should Migrate$/, ...noMigration },
  { unit: 'rueidiscompat', test: /ReadOnly & ReadWrite$/, reason: isCluster },
  { unit: 'rueidiscompat', test: /keys should Object$/, reason: noIdleTime },
  { unit: 'rueidiscompat', test: /Functions Shows function stats$/, ...noLongScripts },
];

/** Null: nothing explains it. */
export function reasonOf(unit: string, test: string): Reason | null {
  return reasons.find((each) => each.unit === unit && each.test.test(test)) ?? null;
}
