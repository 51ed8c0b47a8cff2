/**
 * Redis's command tips, which tell cluster clients where to send a command, how to combine replies
 * from several nodes, and which replies vary between calls. MSETNX has none: Redis 7.0's tips let
 * clients split it across nodes, so it could end up setting only some of its keys.
 */

/** The full names of the commands for each set of tips. */
const commandsByTips: Readonly<Record<string, string>> = {
  nondeterministic_output:
    'client|info client|list cluster|getkeysinslot cluster|info cluster|links cluster|myshardid ' +
    'cluster|nodes cluster|replicas cluster|shards cluster|slaves cluster|slots dump lastsave ' +
    'object|encoding object|freq object|idletime object|refcount pttl time ttl hrandfield hscan ' +
    'hpttl httl spop spttl srandmember sscan sttl zrandmember zscan xadd ' +
    'xautoclaim xclaim xinfo|consumers xpending xtrim',
  nondeterministic_output_order:
    'command command|docs command|info command|list function|list module|list ' +
    'hgetall hkeys hvals smembers sinter sunion sdiff',
  'nondeterministic_output request_policy:special': 'scan',
  'nondeterministic_output request_policy:special response_policy:special': 'bless|scan',
  'nondeterministic_output request_policy:all_nodes response_policy:special':
    'latency|doctor latency|graph latency|histogram latency|history latency|latest',
  'nondeterministic_output request_policy:all_shards response_policy:special':
    'function|stats info memory|doctor memory|malloc-stats memory|stats',
  'request_policy:all_nodes nondeterministic_output': 'slowlog|get',
  'request_policy:all_nodes response_policy:agg_sum nondeterministic_output': 'slowlog|len',
  'request_policy:all_nodes response_policy:all_succeeded':
    'config|set latency|reset script|flush script|load slowlog|reset',
  'request_policy:all_shards nondeterministic_output': 'randomkey',
  'request_policy:all_shards nondeterministic_output_order': 'keys',
  'request_policy:all_shards response_policy:agg_logical_and': 'script|exists',
  'request_policy:all_shards response_policy:agg_min': 'wait waitaof',
  'request_policy:all_shards response_policy:agg_sum': 'dbsize',
  'request_policy:all_shards response_policy:all_succeeded':
    'flushall flushdb function|delete function|flush function|load function|restore ' +
    'memory|purge ping',
  'request_policy:all_shards response_policy:one_succeeded': 'function|kill script|kill',
  'request_policy:multi_shard': 'mget',
  'request_policy:multi_shard response_policy:agg_sum': 'del exists touch unlink',
  'request_policy:multi_shard response_policy:all_succeeded': 'mset',
};

const tips = new Map(
  Object.entries(commandsByTips).flatMap(([all, names]) =>
    names.split(' ').map((name) => [name, all.split(' ')] as const),
  ),
);

export function tipsOf(name: string): readonly string[] {
  return tips.get(name) ?? [];
}
