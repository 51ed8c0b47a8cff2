/**
 * Implements OBJECT, MEMORY USAGE and DEBUG OBJECT, which inspect a key without counting as a use
 * of it. They run as ordinary reads, like GET, so they see the connection's earlier writes even
 * inside MULTI or when forwarded to the leader.
 */
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { parseInt64 } from '../bytes/numbers.js';
import { ABSENT, type KeyspaceView, type StreamedView } from '../keyspace/keyspace-view.js';
import type { KeySpec, ReadContext, ReadSpec, SpecBase } from '../specs/command-spec.js';
import { notAnInteger, readSpec, syntaxError } from '../specs/spec-helpers.js';
import { typeOfValue } from './value-types.js';

const MINUS = 0x2d;

const secondKey: KeySpec = { first: 2, last: 2, step: 1, uses: ['RO'] };
const noFrequency =
  'ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that ' +
  'when switching between policies at runtime LRU and LFU data will take some time to adjust.';
const noIdleTime =
  'ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when ' +
  'switching between policies at runtime LRU and LFU data will take some time to adjust.';

export function encodingOf(keyspace: StreamedView, record: number): string {
  return typeOfValue(keyspace, record).encodingOf(keyspace, record);
}

/** The refcount that Redis reports for its shared integers, 0 to 9999 (OBJ_SHARED_REFCOUNT). */
const sharedCount = 2 ** 31 - 1;
const sharedDigitsMax = 4;

/** Returns true if Redis would share this value. The value must be an integer. */
function isSmallNumber(keyspace: KeyspaceView, record: number): boolean {
  const isNegative = keyspace.valueBuffer(record)[keyspace.valueStart(record)] === MINUS;
  return keyspace.valueLength(record) <= sharedDigitsMax && !isNegative;
}

type DescribeKey = (context: ReadContext, record: number, reply: ReplySink, args: Args) => void;

/** Creates a read that calls `describe` for the key in argument 2, or `absent` if it is missing. */
function ofKey(absent: (reply: ReplySink) => void, describe: DescribeKey): ReadSpec['read'] {
  return (context, args, reply) => {
    const record = context.peek(args, 2);
    if (record === ABSENT) absent(reply);
    else describe(context, record, reply, args);
  };
}

const nil = (reply: ReplySink) => reply.nil();

/** Creates the spec of a subcommand of `container`, whose key is in argument 2. */
function sub(
  container: string,
  described: Pick<SpecBase, 'name' | 'arity' | 'summary' | 'since'> & { syntax?: string },
  opcode: number,
  read: ReadSpec['read'],
  {
    flags = [],
    acl: categories = ['keyspace', 'read', 'slow'],
  }: Partial<Pick<SpecBase, 'flags' | 'acl'>> = {},
): ReadSpec {
  const { name, arity } = described;
  const shared = { flags, keys: secondKey, group: 'generic' } as const;
  const spec = readSpec(opcode, name, arity, { ...shared, ...described }, read);
  return { ...spec, acl: categories, container };
}

const objectReads: readonly ReadSpec[] = [
  sub(
    'object',
    {
      name: 'encoding',
      arity: 3,
      since: '2.2.3',
      summary: 'Returns the encoding that Redis would use for the value.',
    },
    90,
    ofKey(nil, ({ keyspace }, record, reply) => reply.text(encodingOf(keyspace, record))),
  ),
  sub(
    'object',
    {
      name: 'freq',
      arity: 3,
      since: '4.0.0',
      summary: 'Returns how often a key was used recently, from 0 to 3 (under TLRU or LRU).',
    },
    91,
    ofKey(nil, ({ keyspace }, record, reply) => {
      const uses = keyspace.uses.countOf(record);
      if (uses === null) reply.error(noFrequency);
      else reply.integer(uses);
    }),
  ),
  sub(
    'object',
    {
      name: 'idletime',
      arity: 3,
      since: '2.2.3',
      summary: "Fails, because tgcache doesn't record when a key was last used.",
    },
    92,
    ofKey(nil, (_context, _record, reply) => reply.error(noIdleTime)),
  ),
  sub(
    'object',
    {
      name: 'refcount',
      arity: 3,
      since: '2.2.3',
      summary: "Simulates Redis's reference count: 2147483647 for a small integer, otherwise 1.",
    },
    93,
    ofKey(nil, ({ keyspace }, record, reply) => {
      const isShared = encodingOf(keyspace, record) === 'int' && isSmallNumber(keyspace, record);
      reply.integer(isShared ? sharedCount : 1);
    }),
  ),
];

const memoryUsage = sub(
  'memory',
  {
    name: 'usage',
    arity: -3,
    since: '4.0.0',
    summary: 'Returns how many bytes a key and its value count against maxmemory.',
    syntax: 'key [SAMPLES count]',
  },
  94,
  (context, args, reply) => {
    const error = samplesError(args);
    if (error !== null) return reply.error(error);
    const record = context.peek(args, 2);
    if (record === ABSENT) reply.nil();
    else reply.integer(context.keyspace.charge(record));
  },
  { acl: ['read', 'slow'] },
);

function samplesError(args: Args): string | null {
  for (let at = 3; at < args.count; at += 2) {
    if (!args.is(at, 'SAMPLES') || at + 1 >= args.count) return syntaxError;
    const samples = parseInt64(args.bytes, args.start(at + 1), args.end(at + 1));
    if (samples === null) return notAnInteger;
    if (samples < 0) return syntaxError;
  }
  return null;
}

const debugObject: ReadSpec = {
  ...sub(
    'debug',
    { name: 'object', arity: 3, since: '1.0.0', summary: 'Describes a key and its value.' },
    95,
    ofKey(
      (reply) => reply.error('ERR no such key'),
      ({ keyspace }, record, reply) => {
        const encoding = encodingOf(keyspace, record);
        const length = keyspace.valueSize(record);
        reply.simple(
          `Value at:0x${record.toString(16)} refcount:1 encoding:${encoding} ` +
            `serializedlength:${length} lru:0 lru_seconds_idle:0`,
        );
      },
    ),
    { flags: ['admin', 'noscript'], acl: ['admin', 'slow', 'dangerous'] },
  ),
  unnamed: true,
};

export const objectCommands: readonly ReadSpec[] = [...objectReads, memoryUsage, debugObject];
