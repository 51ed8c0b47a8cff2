/** The commands that read hashes: HGET, HGETALL, HSCAN and others. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { HashItems } from '../../keyspace/trees/hash-items.js';
import type { ReadContext, ReadSpec } from '../../specs/command-spec.js';
import { limitedRead } from '../../specs/reply-limit.js';
import { oneKey, readSpec, withKeyUses } from '../../specs/spec-helpers.js';
import { replyItem, replyItems } from '../../values/item-replies.js';
import { LivePositions, randomWanted, replyRandom } from '../../values/random-members.js';
import { scanOptions } from '../../values/scan-options.js';
import { replyScan } from '../../values/tree-scan.js';
import { Encoding, finds, HashStrings, openHash, replyValue } from './hash-values.js';

const described = { group: 'hash', level: Level.hashes, since: '2.0.0' } as const;
/** The key spec for commands that only return facts about a hash, not its contents. */
const keys = withKeyUses(oneKey, 'RO');

function hget(context: ReadContext, args: Args, reply: ReplySink): void {
  const hash = openHash(context, args, reply);
  if (hash !== undefined) replyValue(context, hash, args, 2, reply);
}

function hmget(context: ReadContext, args: Args, reply: ReplySink): void {
  const hash = openHash(context, args, reply);
  if (hash === undefined) return;
  reply.array(args.count - 2);
  for (let at = 2; at < args.count; at++) replyValue(context, hash, args, at, reply);
}

function replyAll(
  { keyspace }: ReadContext,
  hash: HashItems | null,
  wanted: 'fields' | 'values' | 'both',
  reply: ReplySink,
): void {
  if (hash === null) return;
  const range = { from: 0, count: hash.count };
  replyItems(keyspace, hash.tree, new HashStrings(hash, wanted), reply, range);
}

function hgetall(context: ReadContext, args: Args, reply: ReplySink): void {
  const hash = openHash(context, args, reply);
  if (hash === undefined) return;
  reply.map(hash?.liveCount ?? 0);
  replyAll(context, hash, 'both', reply);
}

function all(wanted: 'fields' | 'values'): ReadSpec['read'] {
  return (context, args, reply) => {
    const hash = openHash(context, args, reply);
    if (hash === undefined) return;
    reply.array(hash?.liveCount ?? 0);
    replyAll(context, hash, wanted, reply);
  };
}

function hlen(context: ReadContext, args: Args, reply: ReplySink): void {
  const hash = openHash(context, args, reply);
  if (hash !== undefined) reply.integer(hash?.liveCount ?? 0);
}

function hexists(context: ReadContext, args: Args, reply: ReplySink): void {
  const hash = openHash(context, args, reply);
  if (hash !== undefined) reply.integer(finds(hash, args, 2) ? 1 : 0);
}

function hstrlen(context: ReadContext, args: Args, reply: ReplySink): void {
  const hash = openHash(context, args, reply);
  if (hash === undefined) return;
  if (!finds(hash, args, 2)) return reply.integer(0);
  hash.readValue();
  reply.integer(hash.tree.nodes.end - hash.tree.nodes.start);
}

function hrandfield(context: ReadContext, args: Args, reply: ReplySink): void {
  const wanted = args.count === 2 ? null : randomWanted(context, args, 'WITHVALUES');
  if (typeof wanted === 'string') return reply.error(wanted);
  const hash = openHash(context, args, reply);
  if (hash === undefined) return;
  if (wanted !== null) {
    if (hash === null) return reply.array(0);
    const isPaired = wanted.hasValues;
    const strings = new HashStrings(hash, isPaired ? 'both' : 'fields', isPaired);
    return replyRandom(context, hash, wanted, strings, reply);
  }
  if (hash === null || hash.liveCount === 0) return reply.nil();
  const strings = new HashStrings(hash, 'fields');
  hash.at(new LivePositions(context, hash, strings.isExpired).random());
  replyItem(context.keyspace, hash.tree, strings, reply);
}

function hscan(context: ReadContext, args: Args, reply: ReplySink): void {
  const open = () => {
    const hash = openHash(context, args, reply);
    if (!hash) return hash;
    const isCompact = hash.encoding !== Encoding.hashtable;
    return { items: hash, tree: hash.tree, strings: new HashStrings(hash, 'both'), isCompact };
  };
  const knowsNoValues = !context.isApplied || context.level >= Level.hscanNoValues;
  replyScan(context, args, reply, open, knowsNoValues ? 'fields' : 'members');
}

function omitsValues(args: Args): boolean {
  const options = scanOptions(args, 3, 'fields');
  return typeof options !== 'string' && !options.hasValues;
}

export const hashReads: readonly ReadSpec[] = [
  readSpec(
    210,
    'hget',
    3,
    { ...described, summary: 'Reads one hash field.', syntax: 'key field' },
    hget,
  ),
  readSpec(
    211,
    'hmget',
    -3,
    {
      ...described,
      complexity: 'O(N)',
      summary: 'Reads several hash fields.',
      syntax: 'key field [field ...]',
    },
    limitedRead('streamedValueBytesMin', hmget),
  ),
  readSpec(
    212,
    'hgetall',
    2,
    {
      ...described,
      flags: [],
      complexity: 'O(N)',
      summary: 'Reads a whole hash.',
    },
    hgetall,
  ),
  readSpec(
    213,
    'hkeys',
    2,
    {
      ...described,
      flags: [],
      complexity: 'O(N)',
      summary: "Lists a hash's field names, without their values.",
    },
    all('fields'),
  ),
  readSpec(
    214,
    'hvals',
    2,
    {
      ...described,
      flags: [],
      complexity: 'O(N)',
      summary: "Lists a hash's values, without their field names.",
    },
    all('values'),
  ),
  readSpec(215, 'hlen', 2, { ...described, keys, summary: "Counts a hash's fields." }, hlen),
  readSpec(
    216,
    'hexists',
    3,
    { ...described, keys, summary: 'Returns whether a hash has a field.', syntax: 'key field' },
    hexists,
  ),
  readSpec(
    217,
    'hstrlen',
    3,
    {
      ...described,
      keys,
      since: '3.2.0',
      summary: "Returns a hash field's size in bytes.",
      syntax: 'key field',
    },
    hstrlen,
  ),
  readSpec(
    218,
    'hrandfield',
    -2,
    {
      ...described,
      flags: [],
      since: '6.2.0',
      complexity: 'O(N)',
      summary: 'Returns random fields of a hash.',
      syntax: 'key [count [WITHVALUES]]',
    },
    hrandfield,
  ),
  readSpec(
    219,
    'hscan',
    -3,
    {
      ...described,
      flags: [],
      since: '2.8.0',
      summary: 'Reads a hash one page at a time.',
      syntax: 'key cursor [MATCH pattern] [COUNT count] [NOVALUES]',
      levelOf: (args) => (omitsValues(args) ? Level.hscanNoValues : Level.hashes),
    },
    hscan,
  ),
];
