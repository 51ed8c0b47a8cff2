/**
 * The commands that another server can repeat, instead of getting a large value again. Each changes
 * one key, and its effect depends only on its arguments and on the value of that key.
 */

import type { Args } from '../resp/args.js';

/** Values of at most this size are copied as a whole, which is simpler and as quick. */
export const smallValueBytesMax = 16 * 1024;

/** These can be repeated as clients send them. */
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
 * These can be repeated as a master sends them to its replicas: with the IDs and times that it has
 * chosen, and after it has deleted the fields that have expired.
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
  // The script that repeats it makes sure that all scores are equal.
  'zremrangebylex',
  'pexpireat',
  'persist',
]);

const plainPath = /^\$?\w*(\.[\w-]+|\[(\d+|"[^"'\\ ][^"'\\]*"|'[^"'\\ ][^"'\\]*')\])*$|^\.$/;
const plainPathBytesMax = 1024;

const ofElement = (args: Args) => args.count > 2 && /\d\]$/.test(args.text(2));

/**
 * Returns true for a command on a document whose effect differs between servers. They agree on
 * paths of names and positions, but not on filters and the like, nor on the precision of FPHA.
 */
export function differsBetweenServers(name: string, args: Args): boolean {
  if (!name.startsWith('json.') || args.count < 3) return false;
  if (name === 'json.set' && args.count > 5) return true;
  // The path comes after this option.
  if (name === 'json.arrpop' && args.count > 3 && args.is(2, 'FORMAT')) return true;
  if (args.length(2) > plainPathBytesMax || !plainPath.test(args.text(2))) return true;
  // Redis 8.8 rounds the result to the shortest type that holds all numbers of the array.
  return name.startsWith('json.num') && ofElement(args);
}

/** Returns true for a command that Redis 8.8 may refuse, because it is for a number in an array. */
export function mayFailInRedis(name: string, args: Args): boolean {
  return /^json\.(set|merge|clear)$/.test(name) && ofElement(args);
}

/**
 * Valkey clears strings and booleans too, makes an integer of a whole result, and takes negative
 * positions of a trim as 0.
 */
export const differentInValkey: ReadonlySet<string> = new Set([
  'json.clear',
  'json.numincrby',
  'json.nummultby',
  'json.arrtrim',
]);
