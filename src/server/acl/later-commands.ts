/**
 * Commands of Redis 7.2 that the first release of tgcache didn't have, with their categories. Many
 * have been added since. ACL rules may name any of them, so that rules written for Redis can be
 * loaded, and take effect if the command is added. Rules for these commands are also stored in a
 * form that older releases preserve (user-settings.ts).
 */

import { type AclCategory, lackingTypes } from '../../statemachine/api/specs.js';

const namesByCategories: Readonly<Record<string, string>> = {
  'keyspace write slow dangerous': 'migrate restore-asking',
  'read set sortedset list slow dangerous': 'sort_ro',
  'read set fast': 'scard sismember smismember',
  'read set slow': 'sdiff sinter sintercard smembers srandmember sscan sunion',
  'read sortedset fast': 'zcard zcount zlexcount zmscore zrank zrevrank zscore',
  'read sortedset slow':
    'zdiff zinter zintercard zrandmember zrange zrangebylex zrangebyscore zrevrange ' +
    'zrevrangebylex zrevrangebyscore zscan zunion',
  'read list fast': 'llen',
  'read list slow': 'lindex lpos lrange',
  'read hash fast': 'hexists hget hlen hmget hstrlen',
  'read hash slow': 'hgetall hkeys hrandfield hscan hvals',
  'read hyperloglog slow': 'pfcount',
  'read geo slow': 'geodist geohash geopos georadius_ro georadiusbymember_ro geosearch',
  'read stream fast': 'xlen',
  'read stream slow': 'xinfo|consumers xinfo|groups xinfo|stream xpending xrange xrevrange',
  'read stream slow blocking': 'xread',
  'write set sortedset list slow dangerous': 'sort',
  'write set fast': 'sadd smove spop srem',
  'write set slow': 'sdiffstore sinterstore sunionstore',
  'write sortedset fast': 'zadd zincrby zpopmax zpopmin zrem',
  'write sortedset fast blocking': 'bzpopmax bzpopmin',
  'write sortedset slow':
    'zdiffstore zinterstore zmpop zrangestore zremrangebylex zremrangebyrank zremrangebyscore ' +
    'zunionstore',
  'write sortedset slow blocking': 'bzmpop',
  'write list fast': 'lpop lpush lpushx rpop rpush rpushx',
  'write list slow': 'linsert lmove lmpop lrem lset ltrim rpoplpush',
  'write list slow blocking': 'blmove blmpop blpop brpop brpoplpush',
  'write hash fast': 'hdel hincrby hincrbyfloat hmset hset hsetnx',
  'write hyperloglog admin slow dangerous': 'pfdebug',
  'write hyperloglog fast': 'pfadd',
  'write hyperloglog slow': 'pfmerge',
  'write geo slow': 'geoadd georadius georadiusbymember geosearchstore',
  'write stream fast': 'xack xadd xautoclaim xclaim xdel xsetid',
  'write stream slow':
    'xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid xtrim',
  'write stream slow blocking': 'xreadgroup',
  'write slow scripting': 'function|delete function|flush function|load function|restore',
  'hyperloglog admin slow dangerous': 'pfselftest',
  'stream slow': 'xgroup|help xinfo|help',
  'admin fast dangerous': 'lastsave',
  'admin slow dangerous':
    'bgrewriteaof bgsave cluster|addslots cluster|addslotsrange cluster|bumpepoch ' +
    'cluster|count-failure-reports cluster|delslots cluster|delslotsrange cluster|failover ' +
    'cluster|flushslots cluster|forget cluster|meet cluster|replicate cluster|reset ' +
    'cluster|saveconfig cluster|set-config-epoch cluster|setslot failover module|load ' +
    'module|loadex module|unload psync replconf replicaof save sentinel|ckquorum ' +
    'sentinel|config sentinel|debug sentinel|failover sentinel|flushconfig ' +
    'sentinel|info-cache sentinel|is-master-down-by-addr sentinel|monitor ' +
    'sentinel|pending-scripts sentinel|remove sentinel|reset sentinel|set ' +
    'sentinel|simulate-failure slaveof sync',
  'fast connection': 'asking',
  slow: 'function script xgroup xinfo',
  'slow scripting':
    'eval eval_ro evalsha evalsha_ro fcall fcall_ro function|dump function|help function|kill ' +
    'function|list function|stats script|debug script|exists script|flush script|help ' +
    'script|kill script|load',
};

type Categories = ReadonlyMap<string, readonly AclCategory[]>;

function byName(lists: readonly (readonly [categories: string, names: string])[]): Categories {
  return new Map(
    lists.flatMap(([categories, names]) =>
      names.split(' ').map((name) => [name, categories.split(' ') as AclCategory[]] as const),
    ),
  );
}

export const laterCommands = byName(Object.entries(namesByCategories));

/** The commands of Redis 8.12 and Valkey 9.1 that tgcache lacks. Rules may name these too. */
export const lackingCommands = byName([
  ...Object.entries({
    'admin slow dangerous':
      'backup|abort backup|cleanup backup|list backup|seal backup|start backup|status ' +
      'cluster|cancelslotmigrations cluster|getslotmigrations cluster|migrateslots ' +
      'cluster|migration cluster|syncslots commandlog|get commandlog|len commandlog|reset ' +
      'hotkeys|get hotkeys|reset hotkeys|start hotkeys|stop',
    'read bitmap slow': 'bitrangeintarray',
    'write bitmap slow': 'bitconvert bitroarop',
    'keyspace read slow': 'clusterscan',
    'keyspace write admin slow dangerous': 'cluster|flushslot',
    'keyspace write slow dangerous': 'trimslots',
    'slow connection': 'client|capa client|import-source',
    'slow scripting': 'script|show',
    slow: 'backup backup|help cluster|slot-stats commandlog commandlog|help hotkeys hotkeys|help',
  }),
  ...lackingTypes.flatMap(({ category, prefix, reads, writes }) =>
    Object.entries({ read: reads, write: writes }).map(
      ([kind, names]) =>
        [`${kind} ${category ?? ''}`.trim(), names.replace(/\S+/g, `${prefix}$&`)] as const,
    ),
  ),
]);

export const lackingCategories = lackingTypes.flatMap(({ category }) => category ?? []);
