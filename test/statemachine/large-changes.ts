/**
 * Every write that can replace or delete a large value, with the commands that create the value
 * before. Repeated by a fast client, each leaves much to be freed.
 */
import { latin1Bytes } from '../../src/statemachine/bytes/latin1.js';
import { dumpString } from '../../src/statemachine/commands/strings/string-type.js';

type Command = readonly string[];

export interface LargeChanges {
  /** Create the values that the others read. */
  readonly sources: readonly Command[];
  /** The commands of one round, by the name of the write that they test. */
  readonly rounds: Readonly<Record<string, readonly Command[]>>;
}

const memberBytes = 100;
const perCommand = 500;

/** `count` is the number of members of each value. */
export function largeChanges(count: number): LargeChanges {
  const all = String(count);
  const members = Array.from({ length: count }, (_, at) => `${at}:`.padEnd(memberBytes, 'm'));
  const half = members.slice(0, count / 2);
  const text = 't'.repeat(count * memberBytes);
  const pairs = (value: string) => members.flatMap((member) => [member, value]);
  const scored = members.flatMap((member, at) => [String(at), member]);
  const placed = members.flatMap((member, at) => [String((at % 300) - 150), '10', member]);
  const equal = members.map((member, at) => (at % 4 === 0 ? member : members[1]!));
  const inPieces = (name: string, key: string, words: Command, size = 1): Command[] =>
    Array.from({ length: Math.ceil(words.length / size / perCommand) }, (_, piece) => [
      name,
      key,
      ...words.slice(piece * perCommand * size, (piece + 1) * perCommand * size),
    ]);

  const string = ['SET', 'x', text];
  const hash = ['HSET', 'x', ...pairs('value')];
  const list = ['SORT', 'list', 'BY', 'nosort', 'STORE', 'x'];
  const set = ['SUNIONSTORE', 'x', 'set', 'others'];
  const sorted = ['ZUNIONSTORE', 'x', '2', 'sorted', 'others'];
  const script = `redis.call('${set.join("', '")}') return redis.call('DEL', 'x')`;
  const fields = ['FIELDS', all, ...members];
  const ofSet = ['MEMBERS', all, ...members];
  const stream = ['COPY', 'stream', 'x', 'REPLACE'];
  const document = ['JSON.SET', 'x', '$', JSON.stringify({ a: members, b: [members], n: 1 })];
  const ids = members.map((_, at) => `${at + 1}-0`);
  const group = "return redis.call('XGROUP', 'CREATE', 'stream', 'g', '0')";
  return {
    sources: [
      ['SET', 'string', text],
      ...inPieces('RPUSH', 'list', equal),
      ...inPieces('SADD', 'set', members),
      ...inPieces('SADD', 'others', [...half, ...half.map((member) => `${member}.`)]),
      ...inPieces('ZADD', 'sorted', scored, 2),
      ...inPieces('GEOADD', 'places', placed, 3),
      ...members.map((member, at) => ['XADD', 'stream', ids[at]!, 'field', member]),
      ['EVAL', group, '0'],
      ['XREADGROUP', 'GROUP', 'g', 'consumer', 'COUNT', all, 'STREAMS', 'stream', '>'],
    ],
    rounds: {
      set: [set, ['SET', 'x', 'v']],
      getset: [string, ['GETSET', 'x', 'v']],
      setex: [sorted, ['SETEX', 'x', '9', 'v']],
      psetex: [list, ['PSETEX', 'x', '9000', 'v']],
      mset: [set, ['MSET', 'x', 'v']],
      msetex: [set, ['MSETEX', '1', 'x', 'v']],
      append: [
        ['SET', 'x', 'v'],
        ['APPEND', 'x', text],
      ],
      setrange: [
        ['SET', 'x', 'v'],
        ['SETRANGE', 'x', String(text.length), 'v'],
      ],
      setbit: [
        ['SET', 'x', 'v'],
        ['SETBIT', 'x', String(8 * text.length), '1'],
      ],
      bitfield: [
        ['SET', 'x', 'v'],
        ['BITFIELD', 'x', 'SET', 'u8', String(8 * text.length), '1'],
      ],
      bitop: [set, ['BITOP', 'NOT', 'x', 'string']],
      getdel: [string, ['GETDEL', 'x']],
      getex: [string, ['GETEX', 'x', 'PXAT', '1']],
      delex: [string, ['DELEX', 'x']],
      delifeq: [string, ['DELIFEQ', 'x', text]],
      del: [sorted, ['DEL', 'x']],
      unlink: [list, ['UNLINK', 'x']],
      rename: [sorted, ['RENAME', 'x', 'y']],
      copy: [set, ['COPY', 'x', 'y', 'REPLACE'], ['SREM', 'y', ...half]],
      restore: [
        set,
        ['RESTORE', 'x', '0', String.fromCharCode(...dumpString(latin1Bytes('v'))), 'REPLACE'],
      ],
      expire: [sorted, ['EXPIRE', 'x', '0']],
      pexpire: [list, ['PEXPIRE', 'x', '1']],
      expireat: [set, ['EXPIREAT', 'x', '1']],
      pexpireat: [hash, ['PEXPIREAT', 'x', '1']],
      hset: [hash, ['HSET', 'x', ...pairs('another value')]],
      hmset: [hash, ['HMSET', 'x', ...pairs('another value')]],
      hsetex: [['HSETEX', 'x', 'PX', '1', 'FIELDS', all, ...pairs('value')]],
      hexpire: [hash, ['HEXPIRE', 'x', '0', ...fields]],
      hpexpire: [hash, ['HPEXPIRE', 'x', '1', ...fields]],
      hexpireat: [hash, ['HEXPIREAT', 'x', '1', ...fields]],
      hpexpireat: [hash, ['HPEXPIREAT', 'x', '1', ...fields]],
      hgetex: [hash, ['HGETEX', 'x', 'PX', '1', ...fields]],
      hgetdel: [hash, ['HGETDEL', 'x', ...fields]],
      hdel: [hash, ['HDEL', 'x', ...members]],
      srem: [set, ['SREM', 'x', ...members]],
      saddex: [['SADDEX', 'x', 'PX', '1', ...ofSet]],
      sexpire: [set, ['SEXPIRE', 'x', '0', ...ofSet]],
      spexpire: [set, ['SPEXPIRE', 'x', '1', ...ofSet]],
      sexpireat: [set, ['SEXPIREAT', 'x', '1', ...ofSet]],
      spexpireat: [set, ['SPEXPIREAT', 'x', '1', ...ofSet]],
      spop: [set, ['SPOP', 'x', all]],
      sinterstore: [['SINTERSTORE', 'x', 'set', 'others']],
      sunionstore: [set],
      sdiffstore: [['SDIFFSTORE', 'x', 'set', 'others']],
      lpop: [list, ['LPOP', 'x', all]],
      rpop: [list, ['RPOP', 'x', String(count - 1)]],
      blmpop: [list, ['BLMPOP', '0', '1', 'x', 'RIGHT', 'COUNT', String(count - 1)]],
      lmpop: [list, ['LMPOP', '1', 'x', 'LEFT', 'COUNT', String(count - 1)]],
      lmovem: [list, ['LMOVEM', 'x', 'x', 'LEFT', 'RIGHT', 'COUNT', all, 'BULK']],
      blmovem: [list, ['BLMOVEM', 'x', 'x', 'RIGHT', 'RIGHT', '0', 'EXACTLY', all, 'OBO']],
      lrem: [list, ['LREM', 'x', '0', members[1]!]],
      ltrim: [list, ['LTRIM', 'x', '1', '2']],
      sort: [list],
      zrem: [sorted, ['ZREM', 'x', ...members]],
      zremrangebyrank: [sorted, ['ZREMRANGEBYRANK', 'x', '1', '-2']],
      zremrangebyscore: [sorted, ['ZREMRANGEBYSCORE', 'x', '-inf', '+inf']],
      zremrangebylex: [sorted, ['ZREMRANGEBYLEX', 'x', '-', '+']],
      zpopmin: [sorted, ['ZPOPMIN', 'x', all]],
      zpopmax: [sorted, ['ZPOPMAX', 'x', String(count - 1)]],
      bzmpop: [sorted, ['BZMPOP', '0', '1', 'x', 'MAX', 'COUNT', String(count - 1)]],
      zmpop: [sorted, ['ZMPOP', '1', 'x', 'MIN', 'COUNT', String(count - 1)]],
      zmove: [sorted, ['ZMOVE', 'x', 'y', 'BYSCORE', '-inf', 'inf'], ['DEL', 'y']],
      bzmove: [sorted, ['BZMOVE', 'x', 'y', 'MAX', '0', 'COUNT', all], ['DEL', 'y']],
      zmovemember: [sorted, ['ZMOVEMEMBER', 'x', 'y', 'MEMBERS', all, ...members], ['DEL', 'y']],
      zunionstore: [sorted],
      zinterstore: [['ZINTERSTORE', 'x', '2', 'sorted', 'others']],
      zdiffstore: [['ZDIFFSTORE', 'x', '2', 'sorted', 'others']],
      zrangestore: [['ZRANGESTORE', 'x', 'sorted', '0', '-1']],
      georadius: [['GEORADIUS', 'places', '0', '0', '22000', 'km', 'STORE', 'x']],
      georadiusbymember: [
        ['GEORADIUSBYMEMBER', 'places', members[0]!, '22000', 'km', 'STORE', 'x'],
      ],
      geosearchstore: [
        ['GEOSEARCHSTORE', 'x', 'places', 'FROMLONLAT', '0', '0', 'BYRADIUS', '22000', 'km'],
      ],
      xadd: [stream, ['XADD', 'x', 'MAXLEN', '1', '*', 'field', 'value']],
      xtrim: [stream, ['XTRIM', 'x', 'MAXLEN', '1']],
      xdel: [stream, ['XDEL', 'x', ...ids]],
      xdelex: [stream, ['XDELEX', 'x', 'DELREF', 'IDS', all, ...ids]],
      xack: [stream, ['XACK', 'x', 'g', ...ids]],
      xackdel: [stream, ['XACKDEL', 'x', 'g', 'DELREF', 'IDS', all, ...ids]],
      'json.set': [document, ['JSON.SET', 'x', '$.*', '1']],
      'json.mset': [document, ['JSON.MSET', 'x', '$.a', '1', 'x', '$.b', '1']],
      'json.merge': [document, ['JSON.MERGE', 'x', '$', '{"a":null,"b":1}']],
      'json.del': [document, ['JSON.DEL', 'x', '$.a']],
      'json.forget': [document, ['JSON.FORGET', 'x']],
      'json.clear': [document, ['JSON.CLEAR', 'x', '$.*']],
      'json.arrpop': [document, ['JSON.ARRPOP', 'x', '$.b']],
      'json.arrtrim': [document, ['JSON.ARRTRIM', 'x', '$.a', '5', '6']],
      eval: [['EVAL', script, '0']],
      // These come last, as they delete the sources.
      flushdb: [hash, ['FLUSHDB']],
      flushall: [string, ['FLUSHALL']],
    },
  };
}

/** The other writes: they add to a value, change a small part of it, or only move it. */
export const smallChanges: readonly string[] = [
  'setnx',
  'msetnx',
  'renamenx',
  'move',
  'swapdb',
  'persist',
  'hpersist',
  'spersist',
  'incr',
  'decr',
  'incrby',
  'decrby',
  'incrbyfloat',
  'increx',
  'hincrby',
  'hincrbyfloat',
  'hsetnx',
  'sadd',
  'smove',
  'zadd',
  'zincrby',
  'geoadd',
  'pfadd',
  'pfmerge',
  'pfdebug',
  'lpush',
  'rpush',
  'lpushx',
  'rpushx',
  'lset',
  'linsert',
  'lmove',
  'rpoplpush',
  'blpop',
  'brpop',
  'blmove',
  'brpoplpush',
  'bzpopmin',
  'bzpopmax',
  'xsetid',
  'xclaim',
  'xautoclaim',
  'xreadgroup',
  'json.numincrby',
  'json.nummultby',
  'json.numpowby',
  'json.toggle',
  'json.strappend',
  'json.arrappend',
  'json.arrinsert',
  'xnack',
  'xcfgset',
  'xidmprecord',
  'bf.reserve',
  'bf.add',
  'bf.madd',
  'bf.insert',
  'bf.loadchunk',
  // They run scripts like EVAL.
  'evalsha',
  'fcall',
];
