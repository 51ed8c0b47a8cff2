/** Large values of each type, and small changes of them that Redis 7.0 and tgcache both accept. */
import type { Random } from '../harness/conformance/command-generator.js';
import type { Command } from '../harness/conformance/resp-pipe.js';

export const largeKeys = ['list', 'jobs', 'hash', 'set', 'zset', 'stream', 'text'] as const;

const padding = (at: number) => String(Math.imul(at + 1, 2654435761) >>> 0).repeat(6);
const member = (at: number) => `${at}:${padding(at)}`;

/** Returns commands that create the values, each with this many members of about 60 bytes. */
export function largeValues(members: number): Command[] {
  const all = Array.from({ length: members }, (_, at) => at);
  return [
    ['RPUSH', 'list', ...all.map(member)],
    ['RPUSH', 'jobs', ...all.map(member)],
    ['HSET', 'hash', ...all.flatMap((at) => [`f${at}`, member(at)])],
    ['SADD', 'set', ...all.map(member)],
    ['ZADD', 'zset', ...all.flatMap((at) => [String(at), member(at)])],
    ['SET', 'text', all.map(member).join('')],
    ...all.map((at) => ['XADD', 'stream', `1-${at + 1}`, 'field', member(at)]),
    ['XGROUP', 'CREATE', 'stream', 'workers', '0'],
  ];
}

/** Returns a command, or a transaction. None of them needs a whole large value to be repeated. */
export function smallChange(random: Random, members: number): Command[] {
  const pick = <Each>(...all: readonly Each[]) => all[random(all.length)]!;
  const [at, end, consumer] = [random(members), () => pick('LEFT', 'RIGHT'), `c${random(9)}`];
  const [some, id, few] = [member(at), `1-${1 + random(members / 2)}`, String(1 + random(3))];
  const read = ['XREADGROUP', 'GROUP', 'workers', consumer, 'COUNT', few];
  const one = pick<Command>(
    [pick('LPUSH', 'RPUSH', 'RPUSHX'), pick('list', 'jobs'), some, member(at + 1), 'same'],
    [pick('LPOP', 'RPOP'), 'list', few],
    ['LMPOP', '2', 'none', 'jobs', end(), 'COUNT', few],
    ['BLPOP', 'jobs', '1'],
    ['LMOVE', pick('list', 'jobs'), pick('list', 'jobs', 'small'), end(), end()],
    ['ZMOVE', 'zset', 'moved', pick('MIN', 'MAX'), 'COUNT', few],
    ['LMOVEM', 'list', 'small', end(), end(), 'COUNT', few, 'OBO'],
    ['RPOPLPUSH', 'jobs', pick('jobs', 'small')],
    ['LREM', 'list', pick('1', '-1'), pick(some, 'same')],
    ['LSET', 'list', few, some],
    ['LINSERT', 'list', 'BEFORE', some, 'inserted'],
    ['LTRIM', 'list', '1', '-1'],
    ['HSET', 'hash', `f${at}`, few, `g${at}`, some],
    ['HDEL', 'hash', `f${at}`],
    ['HINCRBY', 'hash', 'count', few],
    ['SADD', 'set', `new ${at}`],
    ['SREM', 'set', some],
    ['SPOP', 'set', few],
    ['SMOVE', 'set', 'small set', some],
    ['ZADD', 'zset', 'GT', String(random(2 * members)), some],
    ['ZINCRBY', 'zset', '0.5', some],
    [pick('ZPOPMIN', 'ZPOPMAX'), 'zset'],
    ['ZREMRANGEBYSCORE', 'zset', String(at), String(at + 1)],
    ['APPEND', 'text', few],
    ['SETRANGE', 'text', String(at), 'changed'],
    ['SETBIT', 'text', String(at), '1'],
    ['XADD', 'stream', '*', 'field', some],
    ['XADD', 'stream', 'MAXLEN', String(members), '*', 'field', some],
    ['XADD', 'stream', 'MAXLEN', '~', String(members), 'LIMIT', '100', '*', 'field', some],
    [...read, 'STREAMS', 'stream', '>'],
    [...read, 'NOACK', 'STREAMS', 'stream', '>'],
    ['XACK', 'stream', 'workers', id],
    ['XAUTOCLAIM', 'stream', 'workers', consumer, '0', '0', 'COUNT', few],
    ['XGROUP', pick('CREATECONSUMER', 'DELCONSUMER'), 'stream', 'workers', consumer],
    ['XGROUP', 'CREATE', 'stream', `group ${few}`, '$'],
    ['XGROUP', 'DESTROY', 'stream', `group ${few}`],
    ['EXPIRE', pick(...largeKeys), String(100_000 + at)],
    ['PERSIST', pick(...largeKeys)],
    ['EVAL', "redis.call('RPUSH', KEYS[1], 'a') redis.call('LPOP', KEYS[1])", '1', 'list'],
  );
  return random(10) === 0 ? [['MULTI'], one, ['RPUSH', 'jobs', some], ['EXEC']] : [one];
}
