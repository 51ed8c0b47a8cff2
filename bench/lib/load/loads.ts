/** The commands that a load sends, one after the other, over a fixed number of keys. */
import { longReplies } from './long-replies.js';
import { slowCommands } from './slow-commands.js';

export interface Load {
  readonly name: string;
  /** One operation; may be several commands (SET, then WAIT). */
  readonly make: (random: (below: number) => number) => Buffer;
  /** Replies of one operation. */
  readonly replies: number;
  readonly shape: LoadShape;
}

export interface LoadShape {
  readonly keys: number;
  readonly valueBytes: number;
  /** Before the twelve digits of a key's number. */
  readonly prefix?: string;
}

export function keyName(number: number, prefix = 'key:'): string {
  return `${prefix}${String(number).padStart(12, '0')}`;
}

export function encodeCommand(...args: readonly string[]): Buffer {
  return encodeWords(args);
}

/** The same for more words than a function can be called with. */
export function encodeWords(args: readonly string[]): Buffer {
  const parts = args.map((arg) => `$${Buffer.byteLength(arg)}\r\n${arg}\r\n`);
  return Buffer.from(`*${args.length}\r\n${parts.join('')}`);
}

/** As rate limiters send it: count a use, and let the count end with its window. */
const limiterScript = [
  "local uses = redis.call('INCRBY', KEYS[1], ARGV[1])",
  "if uses == tonumber(ARGV[1]) then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end",
  "return {uses, redis.call('PTTL', KEYS[1])}",
].join('\n');

type Make = Load['make'];

/** Loads on hashes, sets and similar values have this many of them, each with as many members. */
const collectionMembers = 300;
const collection = (random: (below: number) => number) => `all:${random(collectionMembers)}`;
const member = (random: (below: number) => number) => `member:${random(collectionMembers)}`;

export function makeLoad(name: string, shape: LoadShape): Load {
  const { keys, valueBytes } = shape;
  const long = longReplies[name]?.read(Array.from({ length: keys }, (_, at) => keyName(at)));
  if (long !== undefined) {
    const request = Buffer.concat(long.map(encodeWords));
    return { name, make: () => request, replies: long.length, shape };
  }
  const slow = slowCommands[name];
  if (slow !== undefined) {
    return { name, make: (random) => encodeWords(slow.make(random)), replies: 1, shape };
  }
  const value = 'x'.repeat(valueBytes);
  const set: Make = (random) => encodeCommand('SET', keyName(random(keys), shape.prefix), value);
  const get: Make = (random) => encodeCommand('GET', keyName(random(keys), shape.prefix));
  const makers: Readonly<Record<string, Make>> = {
    SET: set,
    GET: get,
    PUBLISH: (random) => encodeCommand('PUBLISH', `channel:${random(100)}`, value),
    '90/10': (random) => (random(10) === 0 ? set(random) : get(random)),
    INCR: (random) => encodeCommand('INCR', `counter:${random(keys)}`),
    LIMITER: (random) =>
      encodeCommand('EVAL', limiterScript, '1', `limit:${random(keys)}`, '1', '600000'),
    MSET10: (random) =>
      encodeCommand(
        'MSET',
        ...Array.from({ length: 10 }, () => [keyName(random(keys), shape.prefix), value]).flat(),
      ),
    HSET: (random) => encodeCommand('HSET', collection(random), member(random), value),
    HGET: (random) => encodeCommand('HGET', collection(random), member(random)),
    // Both, so that half of the members are there. redis-server writes nothing if nothing changes.
    'SADD+SREM': (random) => {
      const set = `set:${collection(random)}`;
      return Buffer.concat([
        encodeCommand('SADD', set, member(random)),
        encodeCommand('SREM', set, member(random)),
      ]);
    },
    ZADD: (random) =>
      encodeCommand('ZADD', `sorted:${collection(random)}`, `${random(1e6)}`, member(random)),
    ZRANGE: (random) => {
      const start = random(collectionMembers - 10);
      return encodeCommand('ZRANGE', `sorted:${collection(random)}`, `${start}`, `${start + 9}`);
    },
    'LPUSH+RPOP': (random) => {
      const list = `list:${collection(random)}`;
      return Buffer.concat([encodeCommand('LPUSH', list, value), encodeCommand('RPOP', list)]);
    },
    'SET+WAIT': (random) => Buffer.concat([set(random), encodeCommand('WAIT', '1', '0')]),
  };
  const make = makers[name];
  if (make === undefined) throw new Error(`no load ${name}; known: ${Object.keys(makers)}`);
  return { name, make, replies: name.includes('+') ? 2 : 1, shape };
}
