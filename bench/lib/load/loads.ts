/** The commands that a load sends, one after the other, over a fixed number of keys. */
import { longReplies } from './long-replies.js';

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

type Make = Load['make'];

export function makeLoad(name: string, shape: LoadShape): Load {
  const { keys, valueBytes } = shape;
  const long = longReplies[name]?.read(Array.from({ length: keys }, (_, at) => keyName(at)));
  if (long !== undefined) {
    const request = Buffer.concat(long.map(encodeWords));
    return { name, make: () => request, replies: long.length, shape };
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
    MSET10: (random) =>
      encodeCommand(
        'MSET',
        ...Array.from({ length: 10 }, () => [keyName(random(keys), shape.prefix), value]).flat(),
      ),
    'SET+WAIT': (random) => Buffer.concat([set(random), encodeCommand('WAIT', '1', '0')]),
  };
  const make = makers[name];
  if (make === undefined) throw new Error(`no load ${name}; known: ${Object.keys(makers)}`);
  return { name, make, replies: name.includes('+') ? 2 : 1, shape };
}
