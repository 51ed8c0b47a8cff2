/**
 * Finds a transaction's bounded tail: the final run of commands whose cost is bounded, so that they
 * need neither limits nor an undo log. Most transactions consist only of such commands. The lists
 * here affect results, so changing them requires a new level.
 */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { databaseOf, opcodeOf } from '../../entries/batch-format.js';
import { CHARGE_OVERHEAD_BYTES } from '../../keyspace/state/keyspace-state.js';

import { fitsBesideProtected } from '../../specs/apply-write.js';
import { type ApplyContext, fullName, type KeyspaceSpec } from '../../specs/command-spec.js';
import { hasRelayedPrefixes } from '../../specs/relayed-writes.js';
import { admitsTogether, mayAdd, recordsOf } from '../../specs/within-capacity.js';
import { nameNeedsSpace } from '../keys.js';
import { type CommandOf, isLiteral, readQueued } from '../transaction.js';

/**
 * The maximum total weight of a tail. One unit is one returned value, which takes at most 16 KiB of
 * the reply, because larger values are streamed.
 */
const weightMax = 1024;
/** The weights of a command that returns a range, and of one that may pass over all the data. */
const rangeWeight = 16;
const passWeight = 128;
const unbounded = Number.POSITIVE_INFINITY;

type Weigh = (args: Args) => number;

function hasWord(args: Args, from: number, ...words: readonly string[]): boolean {
  for (let at = from; at < args.count; at++) {
    for (const word of words) if (args.is(at, word)) return true;
  }
  return false;
}

/** The bounded commands and their weights. None of them may call `budget.admits()`. */
const lists: readonly (readonly [names: string, weigh: Weigh])[] = [
  // Their arguments bound their work and their replies.
  [
    `setnx setex psetex mset msetnx msetex incr decr incrby decrby incrbyfloat increx delifeq strlen
     getbit pfadd lpush rpush lpushx rpushx lset llen sadd srem smove scard sismember smismember
     hset hmset hsetnx hsetex hdel hincrby hincrbyfloat hlen hexists hstrlen httl hpttl hexpire
     hpexpire hexpireat hpexpireat hpersist zadd zincrby zrem zcard zscore zmscore zrank zrevrank
     zcount zlexcount geoadd xdel xack xlen del unlink exists touch type dbsize ttl pttl expiretime
     pexpiretime expire pexpire expireat pexpireat persist saddex sexpire spexpire sexpireat
     spexpireat spersist sttl spttl`,
    () => 0,
  ],
  // They can remove each member only once, however often they are repeated.
  ['ltrim zremrangebyrank zremrangebyscore zremrangebylex', () => 0],
  // With ACKED or DELREF, each call may have to visit all of the stream's consumer groups.
  ['xadd xtrim', (args) => (hasWord(args, 2, 'ACKED', 'DELREF') ? unbounded : 0)],
  [
    'set',
    // IFDEQ and IFDNE hash the whole stored value, and GET returns one value.
    (args) => (hasWord(args, 3, 'IFDEQ', 'IFDNE') ? passWeight : Number(hasWord(args, 3, 'GET'))),
  ],
  ['get getset getdel getex getrange hget lindex', () => 1],
  ['mget hmget', (args) => args.count - 1],
  ['lpop rpop zpopmin zpopmax', (args) => (args.count > 2 ? rangeWeight : 1)],
  [
    `lrange smembers hgetall hkeys hvals zrange zrevrange zrangebyscore zrevrangebyscore zrangebylex
     zrevrangebylex xrange xrevrange`,
    () => rangeWeight,
  ],
  // Each of these may make one pass over all the data.
  ['rename renamenx move lrem linsert lmove rpoplpush swapdb flushdb flushall', () => passWeight],
];

export const boundedCommands: ReadonlyMap<string, Weigh> = new Map(
  lists.flatMap(([names, weigh]) => names.split(/\s+/).map((name) => [name, weigh] as const)),
);

/** A lazily filled copy of `boundedCommands` that is indexed by opcode, for faster lookups. */
const weighers: (Weigh | undefined)[] = [];
const weighUnbounded: Weigh = () => unbounded;

function weigherOf(spec: KeyspaceSpec): Weigh {
  weighers[spec.opcode] ??= boundedCommands.get(fullName(spec)) ?? weighUnbounded;
  return weighers[spec.opcode]!;
}

/** Commands that move a value or a member to another key. */
const moving: ReadonlySet<string> = new Set(
  'rename renamenx move lmove rpoplpush smove'.split(' '),
);

export class BoundedTail {
  /** The index of the EXEC argument where the tail begins. */
  readonly start: number;
  /** The number and total length of the arguments of the tail's writes. */
  private count = 0;
  private bytes = 0;
  /** True if a write in the tail may add keys or members. */
  private adds = false;
  /** True if a write in the tail gives one key's value to another key, as RENAME does. */
  private moves = false;
  /** True if a write in the tail is a move that a full cache admits, such as LMOVE. */
  private movesElements = false;

  constructor(
    private readonly args: Args,
    private readonly commandOf: CommandOf,
    private readonly queued: Args,
  ) {
    let index = args.count - 1;
    for (let weight = 0; index >= 2; index--) {
      if (isLiteral(args, index)) continue;
      const spec = commandOf(opcodeOf(readQueued(args, index, queued)));
      weight += weigherOf(spec)(queued);
      if (weight > weightMax) break;
      if (spec.kind === 'read') continue;
      this.count += queued.count;
      this.bytes += args.length(index);
      this.adds ||= mayAdd(spec, queued);
      this.moves ||= spec.movesValue !== undefined;
      this.movesElements ||= spec.movesElements === true;
    }
    this.start = index + 1;
  }

  /** Returns true if there is memory for all of the tail's writes, checked as a single command. */
  fits(context: ApplyContext): boolean {
    const { bytes } = this;
    if (!admitsTogether(context, this.count, bytes, this.adds)) return false;
    // A relay may refuse to take a string that the transaction has only just created.
    if (this.moves && hasRelayedPrefixes(context)) return false;
    const { maxmemory, usedBytes, overshoot } = context.keyspace;
    if (this.movesElements && context.level >= Level.movesWhenFull) {
      if (!overshoot.hasRoomFor(bytes + this.count * CHARGE_OVERHEAD_BYTES, this.count))
        return false;
    }
    if (maxmemory === 0 || usedBytes + bytes + CHARGE_OVERHEAD_BYTES <= maxmemory) return true;
    return !(this.adds || this.moves) || this.eachValueFits(context);
  }

  /**
   * Returns false if a value may outgrow maxmemory by itself, or if a RENAME makes a key's name so
   * much longer that a full cache could refuse it.
   */
  private eachValueFits(context: ApplyContext): boolean {
    const { args, queued } = this;
    const { keyspace } = context;
    const moved = new Set<number>();
    // Assume the worst: any key may grow by all the arguments, plus everything moved so far.
    let gained = this.bytes;
    for (let index = this.start; index < args.count; index++) {
      if (isLiteral(args, index)) continue;
      const code = readQueued(args, index, queued);
      const spec = this.commandOf(opcodeOf(code));
      // After SWAPDB, a name may refer to another database's value, which could hold all the data.
      if (spec.name === 'swapdb') gained += keyspace.usedBytes;
      const moves = moving.has(spec.name);
      if (spec.kind === 'read' || !(moves || mayAdd(spec, queued))) continue;
      if (spec.check(queued, context.level) !== null) continue;
      if (spec.movesValue && nameNeedsSpace(context.level, queued)) return false;
      context.database = databaseOf(code);
      if (!fitsBesideProtected(context, spec, queued)) return false;
      if (spec.group === 'string') continue;
      const records = recordsOf(context, spec, queued).filter((record) => !moved.has(record));
      const grown = records.reduce((sum, record) => sum + keyspace.charge(record), gained);
      if (grown > keyspace.maxmemory) return false;
      if (!moves) continue;
      gained = grown;
      for (const record of records) moved.add(record);
    }
    return true;
  }
}
