/** Implements BLESS, which protects keys of any type from eviction. */

import { agreedLimits } from '../../agreed-limits.js';
import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { ABSENT } from '../keyspace/keyspace-view.js';
import type { KeyspaceSpec, ReadContext, WriteSpec } from '../specs/command-spec.js';
import { inspectKey } from '../specs/key-access.js';
import {
  integerAt,
  noKeys,
  notAnInteger,
  readSpec,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../specs/spec-helpers.js';
import { invalidCursor, parseCursor, scanBytesMax } from '../values/scan-options.js';
import { replyPage, skippedPerStep } from './scan.js';

const described = { group: 'generic', level: Level.blessedKeys, since: '8.12.0' } as const;
const secondKey = { first: 2, last: 2, step: 1 };
const flag = 'NO-EVICT';
const noSuchKey = 'ERR no such key';
const defaultCount = 1024;
const countOutOfRange = `ERR value is out of range, value must between 1 and ${2n ** 63n - 1n}`;

function changeSpec(opcode: number, name: 'set' | 'clear', summary: string): WriteSpec {
  const isBlessed = name === 'set';
  const spec = writeSpec(
    opcode,
    name,
    4,
    {
      ...described,
      flags: isBlessed ? ['denyoom', 'fast'] : ['fast'],
      keys: withKeyUses(secondKey, 'RW update'),
      summary,
      syntax: `key ${flag}`,
    },
    (args) => (args.is(3, flag) ? null : syntaxError),
    (context, args, reply) => {
      const record = context.peek(args, 2);
      if (record === ABSENT) return reply.error(noSuchKey);
      const isChanged = context.keyspace.protections.setBlessed(record, isBlessed);
      if (isChanged) context.notify('g', isBlessed ? 'bless' : 'unbless', args, 2);
      reply.integer(Number(isChanged));
    },
  );
  return { ...spec, acl: ['write', 'fast', 'dangerous'] };
}

function get(context: ReadContext, args: Args, reply: ReplySink): void {
  const record = inspectKey(context, args, 2);
  if (record === ABSENT) return reply.error(noSuchKey);
  const isBlessed = context.keyspace.protections.isBlessed(record);
  reply.array(Number(isBlessed));
  if (isBlessed) reply.text(flag);
}

/** Returns the COUNT of BLESS SCAN, or an error text. */
function countIn(args: Args): number | string {
  if (!args.is(3, flag)) return syntaxError;
  if (args.count === 4) return defaultCount;
  if (args.count !== 6 || !args.is(4, 'COUNT')) return syntaxError;
  const count = integerAt(args, 5);
  if (count === null) return notAnInteger;
  return count < 1 ? countOutOfRange : count;
}

/** There is no index of the blessed keys, so this passes over the records as SCAN does. */
function scan({ keyspace, database, level }: ReadContext, args: Args, reply: ReplySink): void {
  const cursor = parseCursor(args.text(2));
  if (cursor === null) return reply.error(invalidCursor);
  const count = countIn(args);
  if (typeof count === 'string') return reply.error(count);
  const { recordLimit, stats } = keyspace;
  const bytesMax = scanBytesMax(level);
  const found: number[] = [];
  let [skipped, bytes] = [0, 0];
  let record = stats.blessedKeys === 0 ? recordLimit : cursor;
  for (; record < recordLimit && found.length < count && bytes < bytesMax; record++) {
    if (keyspace.protections.isBlessed(record) && keyspace.isLiveIn(record, database)) {
      found.push(record);
      bytes += keyspace.keyLength(record);
    } else if (++skipped > agreedLimits.scanSkippedRecords) break;
  }
  keyspace.budget.visited(skipped / skippedPerStep);
  replyPage(keyspace, record, found, reply);
}

const subcommands: readonly KeyspaceSpec[] = [
  changeSpec(490, 'set', 'Protects a key from eviction.'),
  changeSpec(491, 'clear', 'Removes the protection that BLESS SET gave a key.'),
  readSpec(
    492,
    'get',
    3,
    { ...described, keys: withKeyUses(secondKey, 'RO'), summary: "Returns a key's BLESS flags." },
    get,
  ),
  readSpec(
    493,
    'scan',
    -4,
    {
      ...described,
      keys: noKeys,
      flags: [],
      summary: 'Lists the blessed keys one page at a time.',
      syntax: `cursor ${flag} [COUNT count]`,
    },
    scan,
  ),
];

export const blessCommands: readonly KeyspaceSpec[] = subcommands.map((spec) => ({
  ...spec,
  container: 'bless',
}));
