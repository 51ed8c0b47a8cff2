/**
 * Feature levels let different releases work in one cluster. Each node sends the level of its build
 * to its peers when they connect, and the leader logs the level at which the whole cluster works
 * (node/shared-settings/cluster-level.ts). Until an entry raises that level, features of a higher
 * one are not logged, and every entry changes the state exactly as on the oldest member.
 *
 * A release that changes what is logged, or the result of a logged command, adds entries with the
 * next number here. Its new commands, arguments and changed behavior refer to their entry
 * (statemachine/specs/command-spec.ts).
 */

/** The entries are in the order of their levels. A released number never changes. */
const table = {
  /** A logged write whose result is above `maxmemory` is refused. */
  refusalAboveMaxmemory: 2,
  /** Deadlines can follow the wall clock when it is corrected. */
  wallClockDeadlines: 2,
  /** Expiry times can lie beyond DUE_MAX_MS, the limit that applied before. */
  farDeadlines: 2,
  /** A key records whether its value was changed in place. */
  editMarks: 2,

  scripts: 3,
  /** TGCACHE ONCE stores a write's reply in a session, so that a retry has no second effect. */
  onceSessions: 3,

  hashes: 4,
  lists: 4,
  sets: 4,
  sortedSets: 4,
  hyperLogLogs: 4,
  /**
   * Links copy keys from other clusters. A key prefix's home is the cluster where it is written.
   */
  links: 4,
  /** Snapshots list which regions (sections of the state) they contain. */
  snapshotRegions: 4,
  /** Snapshots are stored in files. */
  snapshotFiles: 4,
  /** Lua functions with `...` have the variable `arg`. */
  luaArgTable: 4,
  debugProtocolInScripts: 4,
  /** Scripts see a later version of Redis in `redis.REDIS_VERSION`. */
  redisVersionInScripts: 4,
  /** Scripts pass fractions to commands in their shortest form. */
  shortFractionsFromScripts: 4,
  /** The length of the arguments that a script passes to commands counts toward its work limit. */
  stepsForArguments: 4,

  streams: 5,
  blockingCommands: 5,
  /** The keys of `keep-prefixes` are never evicted. */
  protectedKeys: 5,
  /** Each write frees, expires and evicts at least as much as it allocates. */
  pacedReclaiming: 5,
  /** A script that is ended by its limits leaves no changes. */
  scriptUndo: 5,
  /**
   * Functions do not see KEYS and ARGV of the last EVAL, and a script costs the same after one that
   * has used coroutines.
   */
  isolatedScripts: 5,
  osClockInScripts: 5,
  functionListIgnoresCase: 5,
  hscanNoValues: 5,
  /** SCAN, HSCAN, SSCAN and ZSCAN also end after a certain number of bytes. */
  scanByteLimit: 5,
  /** A scan returns a collection at once only if it is compact in Redis. */
  pagedCollectionScans: 5,
  /** Logged commands choose random members without visiting all of them. */
  directRandomMembers: 5,
  /**
   * RESTORE knows payloads of Valkey by their version, and accepts listpacks with the lengths that
   * Redis has written since 2026.
   */
  valkeyPayloads: 5,
  /** Nodes compare the sum of the hashes of their users, instead of one hash of all. */
  summedUserHashes: 5,

  json: 6,
  bloomFilters: 6,
  readLeases: 6,
  raiseLevelCommand: 6,
  /** A cluster can look like a single server to its clients. */
  standaloneMode: 6,
  /** Pages and tables are compacted, also in snapshots. */
  compaction: 6,
  /** Older commands have the options and forms of Redis 8.8 and Valkey 9.1. */
  redis8Options: 6,
  /** Streams remember their producers' messages, to detect duplicates. */
  streamProducers: 6,
  /** XNACK releases a stream's pending entries. */
  releasedStreamEntries: 6,
  /** Scripts pass large whole numbers to commands without an exponent. */
  wholeNumbersFromScripts: 6,
  /** A script that calls an unsupported command gets the reason. */
  reasonsForMissingCommands: 6,
  /** In scripts, `server` is another name of `redis`, as in Valkey. */
  serverAliasInScripts: 6,
  /** A name or a pattern is not taken for an option that is the same word. */
  exactOptionPositions: 6,
  /** `entries-read` of a group includes trimmed entries, and is at most `entries-added`. */
  exactEntriesRead: 6,
  /**
   * A blocked client's command runs even if its first key has no elements. Under TGCACHE ONCE, an
   * error at its timeout isn't stored as nil.
   */
  wholeBlockedCommands: 6,
  /** TGCACHE ONCE keeps replies that may contain jobs until the client confirms receiving them. */
  heldAnswers: 6,
  /** Deadlines from `default-ttl` and `max-ttl` are marked, and protected keys get none. */
  imposedDeadlines: 6,
  evictionCountsByKind: 6,
  /** At a node's built-in limits, such as on key count, keys are evicted or writes are refused. */
  nodeCapacities: 6,
  /** Keys that links copy carry marks, so that a new home protects the same keys from eviction. */
  protectedCopies: 6,
  /** XREADGROUP is refused for streams whose home is another cluster. */
  groupReadsOnlyAtHome: 6,

  shards: 7,
  searchIndexes: 7,
  /**
   * Each home has a lineage, a random name for the history of its keys. Links can be pending until
   * they learn the home, and a batch of copied keys is refused if the links have changed.
   */
  homeLineages: 7,
  /** The evictions that a write causes never take its own keys. */
  evictionSparesOwnKeys: 7,
  pastDeadlinesCountAsExpired: 7,
  /** Refusals and rare results that differ in Redis 8.8 are as there. */
  redis8Replies: 7,
  /** `notify-keyspace-events` has the letters a, o, c, S, T, I and V. */
  redis8KeyEvents: 7,
  cjsonArrayMetatables: 7,

  /** Search has GEO fields, INDEXEMPTY, INDEXMISSING, and other vectors than FLOAT32. */
  extendedSearchFields: 8,
  /**
   * Shards that have lost data can be repaired from what all the other shards know about the slots'
   * owners.
   */
  shardRepairs: 8,
  /** A slot migration can evict, and carries the use counts of its keys. */
  evictingMoves: 8,
  /** Shards can share their users. */
  sharedUsers: 8,
  /** Nodes can hold writes for a backup of all shards. */
  writeHolds: 8,
  /** The memory of the smallest voter limits the data. */
  memoryCapacity: 8,
  /**
   * Log entries move to LevelDB without a sync per batch, and the journal file fills any gaps after
   * a power failure. Older releases would mistake those gaps for damage.
   */
  unsyncedLogDatabase: 8,

  /**
   * The work and memory of one command or script are limited, and so are stored scripts. The heap
   * of the smallest voter is logged, and limits of parent cgroups count.
   */
  commandBudgets: 9,
  consistencyChecks: 9,
  /** Nodes know the setting `restore-from`. */
  restoreFrom: 9,
  /** Log positions in the HTTP API can end with a label that identifies their shard. */
  labelledPositions: 9,
  /** An unexpected exception undoes its script, and has a fixed reply. */
  scriptUndoAfterException: 9,
  /** In the log, EVAL_RO stores its script, and EVALSHA_RO finds only stored ones. */
  storedScriptsInLoggedReads: 9,

  /** Commands count the work that they do, and scripts the memory that they can reach. */
  realCosts: 10,
  /** A limit undoes the whole transaction. */
  transactionUndo: 10,
  /** A write with too large a reply is refused. */
  writeReplyLimit: 10,
  /** Lists of values and nested expressions in Lua are bounded. */
  boundedLua: 10,
  /** Snapshots mark the scripts that only EVAL has stored. */
  evalScriptMarks: 10,
  /** No key gets the version 0, which stands for an absent one. */
  nonZeroVersions: 10,
  /**
   * A write can be refused if its key has changed since a log position (a guarded fill). This adds
   * the history of removals, fences that invalidate a whole prefix, and SET with NOEVICT.
   */
  guardedFills: 10,

  /** Each write counts as one use of each of its keys, and so does any other change of a key. */
  usesOfAllWrites: 11,
  /**
   * All new keys pass through probation, the eviction queue for unproven keys. Its share grows when
   * reads miss evicted keys.
   */
  adaptiveProbation: 11,
  /**
   * `allkeys-lru` and `volatile-lru` are separate policies, instead of aliases for the `tlru` ones.
   */
  lruPolicies: 11,
  /** RENAME and COPY count a collection and a longer name against `maxmemory`. */
  chargedRenames: 11,

  /** The commands that build a new key don't count as further uses of it. */
  creationIsOneUse: 12,
  /** Only a miss of a command that asks for the value can enlarge probation. */
  valueMissesOnly: 12,
  /** RENAME accepts keys that are larger than a lowered `maxmemory`. */
  oversizedRenames: 12,
  /** FLUSHDB ASYNC hides its keys immediately, and later entries free them. */
  asyncFlush: 12,
  /** SCAN skips many records of other databases in one call. */
  scanSkipsOtherDatabases: 12,
  /** `volatile-ttl` evicts by TTL, instead of being another name for `volatile-tlru`. */
  ttlPolicy: 12,

  /** The steps for sorting the targets of a JSON write don't depend on the comparisons. */
  fixedJsonSortCost: 13,
  /** Nodes report how many published messages they have yet to deliver. */
  messageBacklogReports: 13,
  /** Blocking commands don't protect the keys that match `evictable-queues`. */
  evictableQueues: 13,
};

/** The level of the cluster from which each feature or behaviour is on. */
export const Level: Readonly<typeof table> = table;

export const firstLevel = 1;

export interface Release {
  readonly release: string;
  readonly level: number;
}

/**
 * The oldest release whose nodes can be in one cluster with this build. The data of all releases
 * can be read, so the cluster may still work at a lower level.
 */
export const oldestPeer: Release = { release: '0.4.0', level: 5 };

/** The tests of upgrades raise this level, to stand in for the next release. */
export const thisBuild = { level: Math.max(...Object.values(Level)) };

/** Returns the level of this build. */
export function newestLevel(): number {
  return thisBuild.level;
}
