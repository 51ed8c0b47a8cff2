/** Implements PFADD, PFCOUNT, PFMERGE and PFDEBUG. As in Redis, a HyperLogLog is a string value. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import {
  type ApplyContext,
  fewArguments,
  type KeyspaceSpec,
  type ReadContext,
} from '../../specs/command-spec.js';
import { copyValue, ofType } from '../../specs/key-access.js';
import {
  allKeys,
  noCheck,
  oneKey,
  readSpec,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { stringCode } from '../strings/string-values.js';
import { cardinalityOf } from './cardinality.js';
import {
  emptyHyperLogLog,
  type HyperLogLog,
  hyperLogLogBytesMax,
  parseHyperLogLog,
  registerCount,
} from './hyperloglog.js';

const resultPasses = 8;
const shownBytesMax = 128;

const shared = {
  group: 'hyperloglog',
  level: Level.hyperLogLogs,
  since: '2.8.9',
  complexity: 'O(N)',
} as const;

/** Steps for one pass over all registers. */
const mergeSteps = 1500;

const wrongValue = 'WRONGTYPE Key is not a valid HyperLogLog string value.';
const damaged = 'INVALIDOBJ Corrupted HLL object detected';

/**
 * Returns a copy of a record's HyperLogLog, or null for ABSENT. If the value is anything else,
 * sends an error reply and returns undefined.
 */
function valueIn(
  context: ReadContext,
  record: number,
  reply: ReplySink,
): HyperLogLog | null | undefined {
  if (record === ABSENT) return null;
  if (ofType(stringCode, context, record, reply) === null) return undefined;
  const isLong = context.keyspace.valueLength(record) > hyperLogLogBytesMax;
  const value = isLong ? null : parseHyperLogLog(copyValue(context.keyspace, record));
  if (value !== null) return value;
  reply.error(wrongValue);
  return undefined;
}

function store(context: ApplyContext, args: Args, record: number, value: HyperLogLog): void {
  const { keyspace } = context;
  const { bytes } = value;
  value.forgetCached();
  if (record !== ABSENT) keyspace.replaceValue(record, bytes, 0, bytes.length);
  keyspace.markEdited(record === ABSENT ? context.put(args, 1, bytes, 0) : record);
  context.notify('$', 'pfadd', args, 1);
}

function pfadd(context: ApplyContext, args: Args, reply: ReplySink): void {
  const record = context.peek(args, 1);
  const held = valueIn(context, record, reply);
  if (held === undefined) return;
  const value = held ?? emptyHyperLogLog();
  let isChanged = held === null;
  for (let at = 2; at < args.count; at++) {
    const changes = value.add(args.bytes, args.start(at), args.end(at));
    if (changes === null) return reply.error(damaged);
    isChanged ||= changes;
  }
  if (isChanged) store(context, args, record, value);
  reply.integer(isChanged ? 1 : 0);
}

/**
 * Merges every key's HyperLogLog into `registers`. Returns whether any of them is dense, or null
 * after an error reply.
 */
function mergeAll(
  context: ReadContext,
  args: Args,
  registers: Uint8Array,
  reply: ReplySink,
): boolean | null {
  const { budget } = context.keyspace;
  // Charge one pass per existing key, plus one for the result. Older levels charge for missing keys
  // too.
  const merged = budget.countsRealCost ? 1 + countPresent(context, args) : args.count;
  if (!budget.admits(merged * mergeSteps, 0, reply)) return null;
  let isDense = false;
  for (let key = 1; key < args.count; key++) {
    const value = valueIn(context, context.find(args, key), reply);
    if (value === undefined) return null;
    if (value === null) continue;
    isDense ||= value.isDense;
    if (value.mergeInto(registers)) continue;
    reply.error(damaged);
    return null;
  }
  return isDense;
}

function countPresent(context: ReadContext, args: Args): number {
  let count = 0;
  for (let key = 1; key < args.count; key++) if (context.peek(args, key) !== ABSENT) count++;
  return count;
}

/**
 * Redis caches the cardinality in the value. We use that cache if it is valid, but never update it,
 * so that PFCOUNT is a pure read that any node can answer.
 */
function pfcount(context: ReadContext, args: Args, reply: ReplySink): void {
  if (args.count === 2) {
    const value = valueIn(context, context.find(args, 1), reply);
    if (value === undefined) return;
    const cached = value === null ? 0 : value.cached;
    if (cached !== null) return reply.integer(cached);
  }
  const registers = new Uint8Array(registerCount);
  if (mergeAll(context, args, registers, reply) !== null) reply.integer(cardinalityOf(registers));
}

function pfmerge(context: ApplyContext, args: Args, reply: ReplySink): void {
  const registers = new Uint8Array(registerCount);
  const isDense = mergeAll(context, args, registers, reply);
  if (isDense === null) return;
  const record = context.peek(args, 1);
  const value = valueIn(context, record, reply) ?? emptyHyperLogLog();
  context.keyspace.budget.visited(resultPasses * mergeSteps);
  if (isDense) value.makeDense();
  for (const [register, count] of registers.entries()) {
    if (count > 0) value.raise(register, count);
  }
  store(context, args, record, value);
  reply.ok();
}

type Inspect = (
  context: ApplyContext,
  args: Args,
  record: number,
  value: HyperLogLog,
  reply: ReplySink,
) => void;

/**
 * Converts the value to the dense encoding, or returns false after an error reply. Unlike Redis,
 * this emits a keyspace event, because near caches and other copies hold the bytes that change.
 */
const storeDense = (...[context, args, record, value, reply]: Parameters<Inspect>): boolean => {
  const { keyspace } = context;
  if (!value.makeDense()) {
    reply.error(damaged);
    return false;
  }
  keyspace.replaceValue(record, value.bytes, 0, value.bytes.length);
  keyspace.markEdited(record);
  context.notify('$', 'pfadd', args, 2);
  return true;
};

/** The subcommands of PFDEBUG. Like Redis, GETREG leaves the value in the dense encoding. */
const inspections: ReadonlyMap<string, Inspect> = new Map<string, Inspect>([
  [
    'getreg',
    (context, args, record, value, reply) => {
      if (!value.isDense && !storeDense(context, args, record, value, reply)) return;
      const registers = new Uint8Array(registerCount);
      value.mergeInto(registers);
      reply.array(registerCount);
      for (const register of registers) reply.integer(register);
    },
  ],
  [
    'decode',
    (_context, _args, _record, value, reply) => {
      if (value.isDense) reply.error('ERR HLL encoding is not sparse');
      else reply.text(value.describeRuns());
    },
  ],
  [
    'encoding',
    (_context, _args, _record, value, reply) => reply.simple(value.isDense ? 'dense' : 'sparse'),
  ],
  [
    'todense',
    (context, args, record, value, reply) => {
      if (value.isDense) reply.integer(0);
      else if (storeDense(context, args, record, value, reply)) reply.integer(1);
    },
  ],
]);

function pfdebug(context: ApplyContext, args: Args, reply: ReplySink): void {
  const record = context.peek(args, 2);
  if (record === ABSENT) return reply.error('ERR The specified key does not exist');
  const value = valueIn(context, record, reply);
  if (value === undefined || value === null) return;
  const name = args.printed(1, shownBytesMax);
  const inspect = inspections.get(name.toLowerCase());
  if (inspect === undefined) reply.error(`ERR Unknown PFDEBUG subcommand '${name}'`);
  else inspect(context, args, record, value, reply);
}

export const hyperLogLogCommands: readonly KeyspaceSpec[] = [
  writeSpec(
    340,
    'pfadd',
    -2,
    {
      ...shared,
      flags: ['denyoom', 'fast'],
      keys: withKeyUses(oneKey, 'RW insert'),
      complexity: 'O(1)',
      summary: 'Adds elements to a HyperLogLog.',
      syntax: 'key [element [element ...]]',
    },
    noCheck,
    pfadd,
  ),
  readSpec(
    341,
    'pfcount',
    -2,
    {
      ...shared,
      flags: [],
      keys: withKeyUses(allKeys, 'RW access'),
      summary: 'Estimates the number of distinct elements across one or more HyperLogLogs.',
      syntax: 'key [key ...]',
    },
    pfcount,
  ),
  writeSpec(
    342,
    'pfmerge',
    -2,
    {
      ...shared,
      flags: ['denyoom'],
      keys: withKeyUses(allKeys, 'RW access insert', 'RO access'),
      summary: 'Merges HyperLogLogs into one.',
      syntax: 'destkey [sourcekey [sourcekey ...]]',
      isQuick: (args) => args.count <= fewArguments,
    },
    noCheck,
    pfmerge,
  ),
  writeSpec(
    343,
    'pfdebug',
    3,
    {
      ...shared,
      flags: ['denyoom', 'admin'],
      acl: ['admin', 'dangerous'],
      keys: { first: 2, last: 2, step: 1, uses: ['RW access'] },
      summary: 'Shows how a HyperLogLog is stored, or changes it to the dense encoding.',
      syntax: '<GETREG | DECODE | ENCODING | TODENSE> key',
      isQuick: () => true,
    },
    noCheck,
    pfdebug,
  ),
];
