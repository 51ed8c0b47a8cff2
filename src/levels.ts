/**
 * Feature levels let different releases work in one cluster. Each node sends the level of its build
 * to its peers when they connect, and the leader logs the level at which the whole cluster works
 * (node/shared-settings/cluster-level.ts). Until an entry raises that level, features of a higher
 * one are not logged, and every entry changes the state exactly as on the oldest member.
 *
 * A release that changes what is logged, or the result of a logged command, adds entries with the
 * next number here. Its new commands, arguments and changed behavior refer to their entry
 * (statemachine/specs/command-spec.ts).
 *
 * An entry up to the level of `oldestPeer` is only needed to replay stored logs and to read or
 * write stored data.
 *
 * Each comment below says what is true from that level on. GLOSSARY.md defines their terms.
 */

/** The entries are in the order of their levels. A released number never changes. */
const table = {
  /** A logged write whose result would be larger than `maxmemory` is refused. */
  refusalAboveMaxmemory: 2,
  /** Deadlines that were given as a date, as with EXPIREAT, move when the clock is corrected. */
  wallClockDeadlines: 2,
  /** Deadlines can be later than 2^50 ms after 1970, which was the limit before. */
  farDeadlines: 2,
  /** A key records whether its value was changed in place, as by APPEND or SETRANGE. */
  editMarks: 2,

  scripts: 3,
  /**
   * TGCACHE ONCE stores a write's reply in the client's session, so that a retry gets that reply
   * instead of repeating the write.
   */
  onceSessions: 3,

  hashes: 4,
  lists: 4,
  sets: 4,
  sortedSets: 4,
  hyperLogLogs: 4,
  /**
   * Links copy keys from other clusters. Clients may only write a linked key prefix in one cluster,
   * which is called its home.
   */
  links: 4,
  /** Snapshots list which regions (sections of the state) they contain. */
  snapshotRegions: 4,
  /** Lua functions with `...` have the variable `arg`. */
  luaArgTable: 4,
  /** Scripts can call DEBUG PROTOCOL, which returns a sample of each type of reply. */
  debugProtocolInScripts: 4,
  /** Scripts see a later version of Redis in `redis.REDIS_VERSION`. */
  redisVersionInScripts: 4,
  /** A fractional number that a script passes to a command gets as few digits as possible. */
  shortFractionsFromScripts: 4,
  /** The length of the arguments that a script passes to commands counts toward its work limit. */
  stepsForArguments: 4,

  streams: 5,
  blockingCommands: 5,
  /** Keys under the prefixes in the setting `keep-prefixes` are never evicted. */
  protectedKeys: 5,
  /**
   * Deleted, expired and evicted data is freed in the background. So that this keeps up, each write
   * frees, expires and evicts at least as much as it allocates.
   */
  pacedReclaiming: 5,
  /** A script that exceeds its work or memory limit is rolled back. */
  scriptUndo: 5,
  /**
   * A script can't affect later ones. Functions don't see the last EVAL's KEYS and ARGV, and a
   * script's cost doesn't depend on whether an earlier one used coroutines.
   */
  isolatedScripts: 5,
  /** Scripts can call `os.clock()`. */
  osClockInScripts: 5,
  /** FUNCTION LIST ignores case when it matches library names. */
  functionListIgnoresCase: 5,
  /** HSCAN has the option NOVALUES. */
  hscanNoValues: 5,
  /** SCAN, HSCAN, SSCAN and ZSCAN also end after a certain number of bytes. */
  scanByteLimit: 5,
  /**
   * HSCAN, SSCAN and ZSCAN only return a whole value in one page if Redis would store it in a
   * compact encoding, such as a listpack.
   */
  pagedCollectionScans: 5,
  /** Logged commands choose random members without visiting all of them. */
  directRandomMembers: 5,
  /**
   * RESTORE recognizes Valkey's DUMP output by its version number. It also accepts listpacks
   * (Redis's compact lists) with the length encoding that Redis has written since 2026.
   */
  valkeyPayloads: 5,

  json: 6,
  bloomFilters: 6,
  /** An operator can finish an upgrade immediately, with a command that raises the level. */
  raiseLevelCommand: 6,
  /** After deletions, the remaining keys are packed together, so memory and snapshots shrink. */
  compaction: 6,
  /** Existing commands accept the options and syntax that Redis 8.8 and Valkey 9.1 added. */
  redis8Options: 6,
  /** Streams remember their producers' message IDs (XADD with IDMP), to detect duplicates. */
  streamProducers: 6,
  /** XNACK releases a stream's pending entries. */
  releasedStreamEntries: 6,
  /** Scripts pass large whole numbers to commands without an exponent. */
  wholeNumbersFromScripts: 6,
  /** If a script calls a command that we don't support, the error says why we don't. */
  reasonsForMissingCommands: 6,
  /** In scripts, `server` is another name of `redis`, as in Valkey. */
  serverAliasInScripts: 6,
  /**
   * An argument that is spelled like an option, such as a MATCH pattern `count`, isn't mistaken for
   * that option.
   */
  exactOptionPositions: 6,
  /**
   * A consumer group's `entries-read` in XINFO includes trimmed entries, and is at most the
   * stream's `entries-added`.
   */
  exactEntriesRead: 6,
  /**
   * A blocked client's command, such as BLPOP on several keys, is retried if any of its keys has
   * elements, not only the first. Under TGCACHE ONCE, an error on the last try is stored as the
   * reply, instead of nil.
   */
  wholeBlockedCommands: 6,
  /**
   * TGCACHE ONCE keeps replies that may be the only copy of a queue's element, such as LPOP's,
   * until the client confirms receiving them.
   */
  heldAnswers: 6,
  /**
   * The settings `default-ttl` and `max-ttl` fill in a missing TTL and cap a long one. The
   * deadlines that they impose are told apart from those that clients set, and protected keys don't
   * get them.
   */
  imposedDeadlines: 6,
  /** Statistics count evicted keys that had no TTL, or that no link copies, separately. */
  evictionCountsByKind: 6,
  /** At a node's built-in limits, such as on key count, keys are evicted or writes are refused. */
  nodeCapacities: 6,
  /**
   * Links also copy whether a key is protected, so that it stays protected if its home moves to the
   * other cluster.
   */
  protectedCopies: 6,
  /** XREADGROUP is refused for streams whose home is another cluster. */
  groupReadsOnlyAtHome: 6,

  shards: 7,
  searchIndexes: 7,
  /**
   * Each home has a lineage, a random name for the history of its keys. A new link can wait until
   * it has learned the home, and a batch of copied keys is refused if the links' settings have
   * changed since it was received.
   */
  homeLineages: 7,
  /** The evictions that a write causes never take its own keys. */
  evictionSparesOwnKeys: 7,
  /** A key or field that a command gives a deadline in the past counts as expired in statistics. */
  pastDeadlinesCountAsExpired: 7,
  /** Error messages and edge cases that changed in Redis 8.8 match that version. */
  redis8Replies: 7,
  /** In scripts, a metatable can make `cjson` encode its table as an array, as in Redis 8. */
  cjsonArrayMetatables: 7,

  /**
   * Shards that have lost data can be repaired from what all the other shards know about the slots'
   * owners.
   */
  shardRepairs: 8,
  /** The target of a slot migration can evict keys to make space, and gets their use counts. */
  evictingMoves: 8,
  /** The data must fit into the memory of the voting member that has the least. */
  memoryCapacity: 8,

  /**
   * The work and memory of one command or script are limited, and so is the size of the stored
   * scripts. The leader logs the smallest JavaScript heap among the voters, and a node's memory
   * limit takes its parent cgroups into account.
   */
  commandBudgets: 9,
  /**
   * If a bug throws an exception in a script, the script is rolled back, and all nodes give the
   * same error.
   */
  scriptUndoAfterException: 9,
  /**
   * If they are logged, as in a transaction, EVAL_RO adds its script to the replicated scripts, and
   * EVALSHA_RO only finds those.
   */
  storedScriptsInLoggedReads: 9,

  /**
   * Commands are charged for the work that they do, instead of a coarse estimate. A script's memory
   * limit only counts the values that it can still reach, and not its garbage.
   */
  realCosts: 10,
  /** If a command hits a work, memory or capacity limit, its whole transaction is rolled back. */
  transactionUndo: 10,
  /** A write with too large a reply is refused. */
  writeReplyLimit: 10,
  /** Lua limits the length of argument and result lists, and how deeply expressions nest. */
  boundedLua: 10,
  /** Snapshots record which scripts were only cached by EVAL, rather than by SCRIPT LOAD. */
  evalScriptMarks: 10,
  /** No key gets version 0, which means that a key doesn't exist. */
  nonZeroVersions: 10,
  /**
   * A write can be refused if its key has changed since a log position (a guarded fill). This adds
   * the history of removals, fences that invalidate a whole prefix, and SET with NOEVICT.
   */
  guardedFills: 10,

  /** Each write counts as one use of each of its keys, and so does any other change of a key. */
  usesOfAllWrites: 11,
  /**
   * All new keys pass through probation, the eviction queue for keys that haven't been used much
   * yet. That queue gets more of the cache when clients try to read keys that were evicted.
   */
  adaptiveProbation: 11,
  /**
   * `allkeys-lru` and `volatile-lru` are separate policies, instead of aliases for our default
   * algorithm, time-aware LRU (`allkeys-tlru` and `volatile-tlru`).
   */
  lruPolicies: 11,
  /**
   * When RENAME and COPY check whether their result fits in `maxmemory`, they include a
   * collection's members and the growth of the key's name.
   */
  chargedRenames: 11,

  /** Commands that build up a new key, such as EXPIRE after LPUSH, don't count as further uses. */
  creationIsOneUse: 12,
  /**
   * A miss only enlarges probation if the command asks for the value, as GET does but TTL doesn't.
   */
  valueMissesOnly: 12,
  /** RENAME works on a key that no longer fits in `maxmemory`, because that was lowered. */
  oversizedRenames: 12,
  /** FLUSHDB ASYNC hides its keys immediately, and later entries free them. */
  asyncFlush: 12,
  /**
   * All databases share one table of keys. A SCAN call skips many of the other databases' keys,
   * without counting them toward COUNT.
   */
  scanSkipsOtherDatabases: 12,
  /** `volatile-ttl` evicts by TTL, instead of being another name for `volatile-tlru`. */
  ttlPolicy: 12,

  /**
   * A JSON write sorts the values that its path matches. The steps charged for that don't depend on
   * how many comparisons the sort makes, which differs between Node.js versions.
   */
  fixedJsonSortCost: 13,
  /**
   * A key that a client blocks on, as with BLPOP, is normally protected from eviction. That no
   * longer applies to keys that match a pattern in the setting `evictable-queues`.
   */
  evictableQueues: 13,

  /** Lua's `^` costs the same steps for each power that is slow to compute, and none for others. */
  evenPowerCosts: 14,
  /** `struct.unpack` refuses a negative length for `c0`, and truncates a fractional one. */
  checkedStructLengths: 14,
  /** `xpcall` also catches errors in its handler. */
  guardedErrorHandlers: 14,
  /**
   * FUNCTION RESTORE looks for duplicate names among the libraries that it would leave. So a
   * function can move to another library, and a dump can't contain a name twice.
   */
  finalFunctionNames: 14,
  /** FUNCTION LOAD also replaces a library if REPLACE is given more than once. */
  repeatedReplace: 14,
  /** SORT accepts weights down to the smallest double, and refuses all that would round to 0. */
  tinySortWeights: 14,

  /**
   * A key records whether its value can be loaded again, and the policy `reloadable-tlru` evicts
   * only such keys. SET has the options RELOADABLE and RETAIN.
   */
  reloadableKeys: 15,
  /** A restored home refuses writes until its links have confirmed that it hasn't moved. */
  confirmedHomes: 15,
  /**
   * EXEC aborts if a key that was missing at WATCH has come and gone since. For this, the history
   * of removals also records the versions of the removed keys.
   */
  missingKeyWatches: 15,
  /**
   * Sessions record the database of each blocking command's held reply. After a flush, a client
   * that looks such a reply up in order to put its job back gets nil.
   */
  flushedPops: 15,
  /**
   * A prefix can have a deadline, which a relay keeps moving while it applies a database's
   * invalidations. Once the deadline has passed, reads of the prefix's values miss.
   */
  relayDeadlines: 15,

  /**
   * A script that has written may exceed `maxmemory` and `maxkeys` to finish, and is rolled back if
   * it hits any other limit.
   */
  wholeScripts: 16,
  /** LMOVE and its relatives work in a full cache, on the same allowance as such scripts. */
  movesWhenFull: 16,
  /**
   * A watch on a missing key is no longer broken by flushes of other databases, or by many
   * deletions of keys that don't exist.
   */
  exactMissingWatches: 16,
  /** The settings in which 0.15.0's nodes vote on edits are deleted. */
  noEditVotes: 16,
  /** In an ordered session, a write is never executed after one with a higher number. */
  orderedSessions: 16,
  /**
   * A relayed prefix is paired with one database, and only stores values that its relay can
   * invalidate. SET has the option RELAYED.
   */
  pairedRelays: 16,
  /** BLESS protects a key of any type from eviction. */
  blessedKeys: 16,
  /** Set members can have their own TTLs. */
  memberTtls: 16,
  /** HSCAN of a small hash skips expired fields that haven't been removed yet. */
  scansSkipExpired: 16,
  /**
   * LMOVEM, ZMOVE and their relatives, SUNIONCARD, SDIFFCARD, HIMPORT, MAXCOUNT and MAXSIZE in
   * stream reads, and EXEC's conditions.
   */
  redis812Commands: 16,
  /** RESTORE turns template hashes into ordinary ones, and Roaring bitmaps into strings. */
  redis812Payloads: 16,
};

/** The level of the cluster from which each feature or behavior is on. */
export const Level: Readonly<typeof table> = table;

export const firstLevel = 1;

export interface Release {
  readonly release: string;
  readonly level: number;
}

/**
 * The oldest release whose nodes can be in one cluster with this build. A node only serves clients
 * from that release's level on, so the code outside the state machine can rely on everything up to
 * it. The data of all releases can be read, and the leader then raises the level this far.
 */
export const oldestPeer: Release = { release: '0.15.0', level: 15 };

/** The tests of upgrades raise this level, to stand in for the next release. */
export const thisBuild = { level: Math.max(...Object.values(Level)) };

/** Returns the level of this build. */
export function newestLevel(): number {
  return thisBuild.level;
}
