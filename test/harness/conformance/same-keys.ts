/** Reads all keys of a server, to compare them with those of another one. */

import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { FAR_DUE_MAX_MS } from '../../../src/agreed-limits.js';
import type { Reply, RespPipe } from './resp-pipe.js';

const databases = Array.from({ length: 16 }, (_, at) => String(at));

const reads: Readonly<Record<string, (key: string) => readonly string[]>> = {
  string: (key) => ['GET', key],
  list: (key) => ['LRANGE', key, '0', '-1'],
  set: (key) => ['SMEMBERS', key],
  hash: (key) => ['HGETALL', key],
  zset: (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  stream: (key) => ['XRANGE', key, '-', '+'],
};

/** The strings of a reply, in an order that does not depend on the server. */
function contentOf(type: string, { raw, elements }: Reply): unknown {
  if (elements === null) return raw;
  const texts = elements.map((each) => (each.elements === null ? each.raw : contentOf('', each)));
  if (type === 'set') return texts.sort();
  if (type !== 'hash' && type !== 'zset') return texts;
  // Sorted sets do not distinguish -0 here.
  const number = (text: unknown) =>
    Number(String(text).split('\r\n')[1]!.replace('inf', 'Infinity')) + 0;
  const pairs = texts.flatMap((name, at) => {
    const second = texts[at + 1];
    return at % 2 === 1 ? [] : [[name, type === 'zset' ? number(second) : second]];
  });
  return type === 'hash' ? pairs.sort() : pairs;
}

/** Before 7.4, Redis counts trimmed entries in the lag, which then exceeds the length. */
function groupsOf(groups: Reply, length: number): unknown {
  if (groups.elements === null) return groups.raw;
  return groups.elements.map(({ elements }) =>
    elements!.map(({ raw }, at) => {
      const isLag = elements![at - 1]?.raw === '$3\r\nlag\r\n' && raw.startsWith(':');
      return isLag ? Math.min(Number(raw.slice(1)), length) : raw;
    }),
  );
}

/** Returns type, expiry and value of these keys, and the groups of streams. */
async function valuesOf(pipe: RespPipe, keys: readonly string[]): Promise<readonly unknown[]> {
  const types = (await pipe.ask(keys.map((key) => ['TYPE', key]))).map(({ raw }) =>
    raw.slice(1, -2),
  );
  const expiries = await pipe.ask(keys.map((key) => ['PEXPIRETIME', key]));
  const values = await pipe.ask(keys.map((key, at) => reads[types[at]!]?.(key) ?? ['PING']));
  const groups = await pipe.ask(
    keys.map((key, at) => (types[at] === 'stream' ? ['XINFO', 'GROUPS', key] : ['PING'])),
  );
  return keys.map((key, at) => [
    key,
    types[at],
    // Here a time far in the future is a double, which is never rounded up to 2^63.
    Math.min(Number(expiries[at]!.raw.slice(1)), FAR_DUE_MAX_MS),
    contentOf(types[at]!, values[at]!),
    groupsOf(groups[at]!, values[at]!.elements?.length ?? 0),
  ]);
}

/** Returns the keys of each database, sorted. */
async function keysOf(pipe: RespPipe): Promise<string[][]> {
  const replies = await pipe.ask(
    databases.flatMap((each) => [
      ['SELECT', each],
      ['KEYS', '*'],
    ]),
  );
  const lists = replies.flatMap(({ elements }) => (elements === null ? [] : [elements]));
  const nameOf = ({ raw }: Reply) => raw.slice(raw.indexOf('\r\n') + 2, -2);
  return lists.map((keys) => keys.map(nameOf).sort());
}

/** Reports the first place that differs, which vitest does not show inside a large value. */
function expectSame(own: unknown, theirs: unknown, place: string): void {
  if (isDeepStrictEqual(own, theirs)) return;
  if (Array.isArray(own) && Array.isArray(theirs)) {
    const inside = `${place}, ${typeof own[0] === 'string' ? own[0].slice(0, 40).trim() : 'list'}`;
    const lengths = own.length === theirs.length ? '' : ` (${own.length} for ${theirs.length})`;
    for (let at = 0; at < Math.max(own.length, theirs.length); at++) {
      if (!isDeepStrictEqual(own[at], theirs[at])) {
        expectSame(own[at], theirs[at], `${inside}${lengths} at ${at}`);
      }
    }
  }
  expect(own, place).toEqual(theirs);
}

/** Expects the same keys, types, expiries and values in both, except for keys that are left out. */
export async function expectSameKeys(
  own: RespPipe,
  theirs: RespPipe,
  leftOut: ReadonlySet<string> = new Set(),
): Promise<void> {
  const keys = (await keysOf(theirs)).map((all) => all.filter((key) => !leftOut.has(key)));
  expect(await keysOf(own)).toEqual(keys);
  for (const [database, all] of keys.entries()) {
    if (all.length === 0) continue;
    for (const pipe of [own, theirs]) await pipe.ask([['SELECT', String(database)]]);
    for (let at = 0; at < all.length; at += 500) {
      const part = all.slice(at, at + 500);
      expectSame(await valuesOf(own, part), await valuesOf(theirs, part), `database ${database}`);
    }
  }
}
