/**
 * Lists the commands that live imports and exports can replay on another server, to avoid copying a
 * large value again. Each changes one key, and its effect depends only on its arguments and that
 * key's value.
 */

import type { Args } from '../resp/args.js';

/** Values of at most this size are copied as a whole, which is simpler and as quick. */
export const smallValueBytesMax = 16 * 1024;

/** Commands that can be replayed exactly as a client sent them. */
export const repeatableAsSent: ReadonlySet<string> = new Set([
  'append',
  'setrange',
  'setbit',
  'bitfield',
  'lpush',
  'rpush',
  'lpushx',
  'rpushx',
  'lpop',
  'rpop',
  'lset',
  'lrem',
  'ltrim',
  'linsert',
  'sadd',
  'srem',
  'zadd',
  'zincrby',
  'zrem',
  'zpopmin',
  'zpopmax',
  'zremrangebyscore',
  'zremrangebyrank',
  'xsetid',
  'xgroup',
  'json.set',
  'json.merge',
  'json.del',
  'json.forget',
  'json.clear',
  'json.toggle',
  'json.numincrby',
  'json.nummultby',
  'json.strappend',
  'json.arrappend',
  'json.arrinsert',
  'json.arrpop',
  'json.arrtrim',
  'bf.add',
  'bf.madd',
  'bf.insert',
]);

/**
 * Commands that can be replayed in the form that a master replicates: with IDs and times already
 * resolved, and after expired fields have been explicitly deleted.
 */
export const repeatableAsReplicated: ReadonlySet<string> = new Set([
  ...repeatableAsSent,
  'hset',
  'hmset',
  'hsetnx',
  'hincrby',
  'hdel',
  'hsetex',
  'hpexpireat',
  'hpersist',
  'saddex',
  'spexpireat',
  'spersist',
  'xadd',
  'xdel',
  'xtrim',
  'xack',
  'xclaim',
  'xdelex',
  'xackdel',
  'xnack',
  'xidmprecord',
  'xcfgset',
  // This command's result is only defined if all scores are equal, so the replay script in
  // live-import/large-values.ts checks that first.
  'zremrangebylex',
  'pexpireat',
  'persist',
]);

const plainPath = /^\$?\w*(\.[\w-]+|\[(\d+|"[^"'\\ ][^"'\\]*"|'[^"'\\ ][^"'\\]*')\])*$|^\.$/;
const plainPathBytesMax = 1024;

const ofElement = (args: Args) => args.count > 2 && /\d\]$/.test(args.text(2));

/**
 * Returns true for a JSON command whose effect may differ between servers. They agree on paths made
 * of member names and array indexes, but not on filters and wildcards, or on the precision that
 * JSON.SET's FPHA option gives.
 */
export function differsBetweenServers(name: string, args: Args): boolean {
  if (!name.startsWith('json.') || args.count < 3) return false;
  if (name === 'json.set' && args.count > 5) return true;
  // With FORMAT, the path isn't the second argument, so the check below doesn't apply.
  if (name === 'json.arrpop' && args.count > 3 && args.is(2, 'FORMAT')) return true;
  if (args.length(2) > plainPathBytesMax || !plainPath.test(args.text(2))) return true;
  // Redis 8.8 rounds the result to the narrowest numeric type that fits the whole array.
  return name.startsWith('json.num') && ofElement(args);
}

/**
 * Returns true for a JSON.SET, JSON.MERGE or JSON.CLEAR whose path ends in an array index, such as
 * `$.a[0]`. Redis 8.8 may refuse such a write if the element is a number.
 */
export function mayFailInRedis(name: string, args: Args): boolean {
  return /^json\.(set|merge|clear)$/.test(name) && ofElement(args);
}

/**
 * Commands that behave differently in Valkey. Its JSON.CLEAR also clears strings and booleans, its
 * arithmetic turns whole results into integers, and its JSON.ARRTRIM treats negative indexes as 0.
 */
export const differentInValkey: ReadonlySet<string> = new Set([
  'json.clear',
  'json.numincrby',
  'json.nummultby',
  'json.arrtrim',
]);
