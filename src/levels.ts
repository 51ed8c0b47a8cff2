/**
 * Feature levels let different releases work in one cluster. Each node sends the level of its build
 * in its hello, and the leader logs the level at which the whole cluster works
 * (node/shared-settings/cluster-level.ts). Until an entry raises that level, features of a higher
 * one are not logged, and every entry changes the state exactly as on the oldest member.
 *
 * A release that changes what is logged, or the result of a logged command, adds a line here. Its
 * new commands, arguments and changed behaviour name the level
 * (statemachine/specs/command-spec.ts).
 */

export interface Level {
  readonly level: number;
  readonly brought: string;
}

/** All levels, from the oldest to the newest, without a gap. */
export const levels: readonly Level[] = [
  { level: 1, brought: 'the first release' },
  {
    level: 2,
    brought:
      'levels themselves; results above maxmemory are refused; ' +
      'deadlines that follow the wall clock when it is corrected, or end after 35,000 years; ' +
      'whether a value was changed in place',
  },
  { level: 3, brought: 'scripts and functions; sessions whose writes are done once' },
  {
    level: 4,
    brought:
      'hashes, sets, sorted sets and lists; fields that expire; SORT; HyperLogLogs; positions; ' +
      'snapshots that say which regions they have; links between clusters; ' +
      'the arguments of Lua functions in `arg`; short fractions from scripts; ' +
      'DEBUG PROTOCOL in scripts; long arguments of their commands count as steps',
  },
  {
    level: 5,
    brought:
      'scripts that are ended leave no changes; ' +
      'RESTORE of hashes from Valkey, and of listpacks with the lengths that Redis writes now; ' +
      'functions do not see KEYS and ARGV of scripts; ' +
      'another number by which nodes compare their users; ' +
      'HSCAN with NOVALUES, and os.clock() in scripts; ' +
      'each write frees, expires and evicts at least as much as it allocates; ' +
      'SCAN, HSCAN, SSCAN and ZSCAN end after a certain number of bytes; ' +
      'the last three follow COUNT for all values that are not compact in Redis; ' +
      'FUNCTION LIST ignores the case of library names; ' +
      'streams; commands that wait for elements; keys that are never evicted',
  },
  {
    level: 6,
    brought:
      'a group or consumer called `streams` is not taken for the option of XREADGROUP, ' +
      'in the rights of scripts and for the keys that are never evicted; ' +
      'scans in scripts count as the steps of the COUNT that they really use; ' +
      'XREADGROUP is refused for streams whose home is another cluster; ' +
      'sessions hold answers that may contain jobs until their clients confirm them; ' +
      '`default-ttl` and `max-ttl` do not apply to keys that are never evicted; ' +
      'evicted keys are counted by kind; ' +
      'at the capacities of a node keys are evicted, or writes are refused; ' +
      'a new home has all keys of the last one, and keeps what that one kept; ' +
      '`entries-read` of a group includes trimmed entries, and is at most `entries-added`; ' +
      'JSON documents; Bloom filters; ' +
      'the options of Redis 8.8 and Valkey 9.1; producers and released entries of ' +
      'streams; whole numbers from scripts; ' +
      'read leases at all nodes; ' +
      'compaction of pages and tables; `server` in scripts and functions',
  },
  {
    level: 7,
    brought:
      'the evictions that a write causes never take its own keys; ' +
      'the errors of Redis 8.8 for fields that expire, DELEX, ranges of bits and ' +
      'redis.acl_check_cmd(); SORT of sets in scripts is alphabetical if it does not sort; ' +
      'metatables that mark arrays for cjson; ' +
      'keys and fields that are written with a past time count as expired; ' +
      'the letters a, o, c, S, T, I and V of `notify-keyspace-events`; ' +
      'search indexes, which a flush deletes and whose size counts towards maxmemory; ' +
      'homes belong to lines; pending links; a batch is refused if the links have changed; ' +
      'links write copies that a reader has linked by a longer or shorter prefix; ' +
      'shards',
  },
  {
    level: 8,
    brought:
      'search fields of the type GEO, with INDEXEMPTY or INDEXMISSING, or with other vectors ' +
      'than FLOAT32; ' +
      'repairs of shards by a census, and their epochs; contested slots; ' +
      'shards that share their users; ' +
      'moves that evict, and use counts of moved keys; ' +
      'the memory of the smallest voter is a capacity; ' +
      'gaps in the log database after a power failure, which the journal fills',
  },
  {
    level: 9,
    brought:
      'limits on the work and the memory of one script or command, and on stored scripts; ' +
      'the heap of the smallest voter is logged; limits of parent cgroups count; ' +
      'checks of the replicas; an unexpected exception undoes its script; ' +
      'in the log, `EVAL_RO` stores its script and `EVALSHA_RO` finds only stored ones',
  },
  {
    level: 10,
    brought:
      'a limit undoes the whole transaction; a write with too large a reply is refused; ' +
      'commands count the work that they do, and scripts the memory that they can reach; ' +
      'lists of values in Lua are bounded; snapshots mark the scripts that only EVAL has stored; ' +
      'no key gets the version 0; ' +
      'guarded fills, fences and the history of removals; SET with NOEVICT',
  },
];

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

/** Returns the level of this build. */
export function newestLevel(): number {
  return levels.length;
}
