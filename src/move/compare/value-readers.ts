/**
 * Reads values in a canonical text form, so that equal values compare as equal even if Redis,
 * Valkey and tgcache order or format them differently. To support another type, add its reader to
 * `readers`.
 */

import { createHash } from 'node:crypto';
import { tooNewPhrase } from '../../client/refusal-texts.js';
import type { Reply } from '../../resp/reply.js';
import type { Word } from '../../resp/words.js';
import {
  bitmapKind,
  openDump,
  readBitmap,
  stringBytesMax,
} from '../../statemachine/api/payloads.js';
import { jsonOfDump } from '../json/collection-json.js';
import { fieldsOf, isUnknown } from '../source/source-reader.js';

/** Sends a command to the source or the cluster. Rejects if the reply is an error. */
export type Ask = (...words: readonly Word[]) => Promise<Reply>;

/**
 * The canonical text of each part of a value, keyed by the message to print if that part differs,
 * such as "has different consumer groups".
 */
export type Parts = Readonly<Record<string, string>>;

type ValueReader = (ask: Ask, key: Buffer) => Promise<Parts>;

const valueDiffers = 'has a different value';
/** The number of fields or members whose expiry times one command asks for. */
const atOnce = 1000;

const readers = new Map<string, ValueReader>([
  ['none', async () => ({})],
  ['string', async (ask, key) => ({ [valueDiffers]: stringText(await ask('GET', key)) })],
  ['bitmap', readRoaringBitmap],
  ['list', async (ask, key) => ({ [valueDiffers]: textOf(await ask('LRANGE', key, '0', '-1')) })],
  ['set', readSet],
  ['hash', readHash],
  ['zset', readSortedSet],
  ['stream', readStream],
  ['ReJSON-RL', readDocument],
  ['MBbloom--', readBloomFilter],
]);

/** Returns null if values of this type cannot be compared. */
export function readerOf(type: string): ValueReader | null {
  return readers.get(type) ?? null;
}

/**
 * Ignores bytes 8 to 15 of a HyperLogLog, where PFCOUNT caches its result. That triggers no
 * keyspace event, so a live import can miss the change, and equal values may differ in those bytes.
 */
function stringText(reply: Reply): string {
  if (!Buffer.isBuffer(reply)) return 'none';
  const text = reply.toString('latin1');
  return `=${/^HYLL.\0{3}.{8}/s.test(text) ? text.slice(0, 8) + text.slice(16) : text}`;
}

/** Reads a Roaring bitmap with DUMP, because Redis refuses GET for it. */
async function readRoaringBitmap(ask: Ask, key: Buffer): Promise<Parts> {
  const payload = await ask('DUMP', key);
  const value = Buffer.isBuffer(payload) ? openDump(payload, stringBytesMax) : null;
  const string = value?.kind === bitmapKind ? readBitmap(value) : null;
  if (string === null) throw new Error('the bitmap has changed, or is too long for a string');
  return { [valueDiffers]: stringText(Buffer.from(string.buffer)) };
}

async function readHash(ask: Ask, key: Buffer): Promise<Parts> {
  const pairs = pairsOf(await ask('HGETALL', key));
  const fields = pairs.map(([field]) => field);
  return {
    [valueDiffers]: sorted(pairs),
    'has fields that expire at different times': await expiriesOf(
      ask,
      ['HPEXPIRETIME', key, 'FIELDS'],
      fields,
    ),
  };
}

async function readSet(ask: Ask, key: Buffer): Promise<Parts> {
  const members = listOf(await ask('SMEMBERS', key));
  return {
    [valueDiffers]: sorted(members),
    'has members that expire at different times': await expiriesOf(
      ask,
      ['SPEXPIRETIME', key, 'MEMBERS'],
      members,
    ),
  };
}

/** Lists the fields or members that expire. A server that lacks the command has none. */
async function expiriesOf(
  ask: Ask,
  command: readonly Word[],
  all: readonly Reply[],
): Promise<string> {
  const expiries: Reply[] = [];
  for (let at = 0; at < all.length; at += atOnce) {
    const names = all.slice(at, at + atOnce) as Buffer[];
    const times = await ask(...command, String(names.length), ...names).catch(unlessUnknown);
    if (times === null) break;
    for (const [nth, time] of listOf(times).entries()) {
      if (Number(time) >= 0) expiries.push([names[nth]!, time]);
    }
  }
  return sorted(expiries);
}

/** Returns null if the server lacks a command, or is a cluster that can't use it yet. */
export function unlessUnknown(error: Error): null {
  if (isUnknown(error) || error.message.includes(tooNewPhrase)) return null;
  throw error;
}

async function readSortedSet(ask: Ask, key: Buffer): Promise<Parts> {
  const pairs = pairsOf(await ask('ZRANGE', key, '0', '-1', 'WITHSCORES'));
  // Servers format the same number differently, so scores are normalized.
  const score = (text: Reply) => String(Number(String(text).replace('inf', 'Infinity')) + 0);
  return { [valueDiffers]: sorted(pairs.map(([member, text]) => [member, score(text)])) };
}

/**
 * Ignores delivery times, because every read changes them. It also ignores consumers without
 * pending entries, because a read that finds nothing creates a consumer that isn't replicated.
 */
async function readStream(ask: Ask, key: Buffer): Promise<Parts> {
  const [entries, info, groups] = await Promise.all([
    ask('XRANGE', key, '-', '+'),
    ask('XINFO', 'STREAM', key),
    ask('XINFO', 'GROUPS', key),
  ]);
  const progress: Reply[] = [];
  const pending: Reply[] = [];
  for (const group of listOf(groups).map(fieldsOf)) {
    const name = group.get('name') as Buffer;
    progress.push([name, group.get('last-delivered-id')!]);
    // XPENDING needs a limit, and this one is high enough to return all pending entries.
    const count = String(Number(group.get('pending')) + 1);
    for (const entry of listOf(await ask('XPENDING', key, name, '-', '+', count))) {
      const [id, consumer, , deliveries] = listOf(entry);
      pending.push([name, id!, String(consumer) === '' ? released : consumer!, deliveries!]);
    }
  }
  return {
    [valueDiffers]: textOf(entries),
    'has a different last ID': textOf(fieldsOf(info).get('last-generated-id')!),
    'has different consumer groups': sorted(progress),
    'has different pending entries': sorted(pending),
  };
}

/**
 * XNACK releases a pending entry from its consumer, so that Redis reports an empty consumer name
 * for it. We substitute this name, which tgcache also uses as a stand-in owner for such entries.
 */
const released = 'released';

/**
 * Reads a JSON document with DUMP, because in Redis 8.8, JSON.GET rounds some numbers in arrays.
 * JSON.GET is only the fallback if the server refuses DUMP.
 */
async function readDocument(ask: Ask, key: Buffer): Promise<Parts> {
  const text = await ask('DUMP', key).then(
    (payload) => (Buffer.isBuffer(payload) ? jsonOfDump(payload) : null),
    () => ask('JSON.GET', key),
  );
  return { [valueDiffers]: documentText(String(text)) };
}

/**
 * Returns a canonical form of a JSON document. Object members are sorted, because Redis reorders
 * them on deletion, and fractions are normalized, because servers format them differently. Integers
 * are kept as text, because they may not fit in a double.
 */
function documentText(json: string): string {
  const open: string[][] = [[]];
  for (const [token] of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[\w.+-]+/g)) {
    if (token === '[' || token === '{') open.push([]);
    else if (token === ']') open.at(-2)!.push(`[${open.pop()!.join()}]`);
    else if (token === '}')
      open.at(-2)!.push(`{${pairsOf(open.pop()!).map(String).sort().join()}}`);
    else if (token.startsWith('"')) open.at(-1)!.push(JSON.stringify(JSON.parse(token)));
    else open.at(-1)!.push(/\d[.eE]/.test(token) ? Number(token).toExponential() : token);
  }
  return open[0]!.join();
}

/** Hashes the concatenated BF.SCANDUMP chunks, because servers may split them differently. */
async function readBloomFilter(ask: Ask, key: Buffer): Promise<Parts> {
  const digest = createHash('sha256');
  for (let cursor = '0'; ; ) {
    const [next, bytes] = listOf(await ask('BF.SCANDUMP', key, cursor));
    cursor = String(next);
    if (cursor === '0') return { [valueDiffers]: digest.digest('hex') };
    digest.update(bytes as Buffer);
  }
}

const listOf = (reply: Reply) => reply as readonly Reply[];

function pairsOf(reply: Reply): (readonly [Reply, Reply])[] {
  const list = listOf(reply);
  return list.flatMap((first, at) => (at % 2 === 0 ? [[first, list[at + 1]!] as const] : []));
}

const textOf = (reply: Reply) => JSON.stringify(plain(reply));

/** Returns a text that does not depend on the order of the members. */
const sorted = (members: readonly Reply[]) => members.map(textOf).sort().join();

function plain(reply: Reply): unknown {
  if (Array.isArray(reply)) return listOf(reply).map(plain);
  return Buffer.isBuffer(reply) ? reply.toString('latin1') : String(reply);
}
