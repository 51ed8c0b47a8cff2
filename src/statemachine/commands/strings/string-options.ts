/** The options that SET, MSETEX and GETEX share (parseExtendedStringArgumentsOrReply in Redis). */
import type { Args } from '../../../resp/args.js';
import { type ExpireUnit, unitAt } from '../../values/expire-time.js';
import { conditionAt, type ValueCondition } from './value-condition.js';

export interface StringOptions {
  nx: boolean;
  xx: boolean;
  get: boolean;
  keepTtl: boolean;
  persist: boolean;
  /** True with NOEVICT, which protects the key from eviction until it expires. */
  noEvict: boolean;
  /** True with RELOADABLE, which marks the value as one that can be loaded again. */
  reloadable: boolean;
  /** True with RETAIN, which makes NX take that mark from an existing value. */
  retain: boolean;
  /** True with RELAYED, which makes a guarded fill require that a relay invalidates its key. */
  relayed: boolean;
  /** True with WITHPOSITION, which makes a guarded fill reply with its log position. */
  withPosition: boolean;
  /** The index of IFUNCHANGED's position argument, or 0 without that option. */
  positionAt: number;
  /**
   * The indexes of the keys in `GUARD key value` options, or null if there are none. Each makes a
   * guarded fill also require that this other key has the given value.
   */
  guardsAt: number[] | null;
  /** Null if no condition was given. It cannot be combined with NX or XX. */
  condition: ValueCondition | null;
  /** The unit of the time in argument `expireAt`, or null if no time was given. */
  unit: ExpireUnit | null;
  expireAt: number;
}

type Command = 'set' | 'msetex' | 'getex';

/**
 * Parses the options from argument `from` on. Returns null for a syntax error. A time may be
 * repeated in the same unit, and a condition with the same word; the last one counts.
 */
export function stringOptions(args: Args, from: number, command: Command): StringOptions | null {
  const found: StringOptions = {
    nx: false,
    xx: false,
    get: false,
    keepTtl: false,
    persist: false,
    noEvict: false,
    reloadable: false,
    retain: false,
    relayed: false,
    withPosition: false,
    positionAt: 0,
    guardsAt: null,
    condition: null,
    unit: null,
    expireAt: 0,
  };
  for (let at = from; at < args.count; at++) {
    const unit = unitAt(args, at);
    if (unit !== null) {
      if ((found.unit ?? unit) !== unit || at + 1 >= args.count) return null;
      found.unit = unit;
      found.expireAt = ++at;
      continue;
    }
    if (takeFlag(args, at, command, found)) continue;
    if (command !== 'set') return null;
    const word = conditionAt(args, at);
    if (word !== null) {
      if ((found.condition?.word ?? word) !== word || at + 1 >= args.count) return null;
      found.condition = { word, value: ++at };
      continue;
    }
    const count = takeOwnOption(args, at, found);
    if (count === 0 || at + count > args.count) return null;
    at += count - 1;
  }
  const conditions = (found.nx ? 1 : 0) + (found.xx ? 1 : 0) + (found.condition === null ? 0 : 1);
  const clash = conditions > 1 || ((found.keepTtl || found.persist) && found.unit !== null);
  if (clash || (found.noEvict && found.unit === null)) return null;
  if (found.retain && (!found.nx || found.reloadable)) return null;
  if (found.relayed && (found.positionAt === 0 || found.guardsAt !== null)) return null;
  if (found.positionAt === 0) return found.guardsAt !== null || found.withPosition ? null : found;
  return conditions > 0 || found.get ? null : found;
}

/** Implements `WriteSpec.storing`. */
export function storingOf(options: StringOptions): 'fill' | 'condition' | 'plain' {
  const { positionAt, nx, xx, get, condition } = options;
  if (positionAt !== 0) return 'fill';
  return nx || xx || get || condition !== null ? 'condition' : 'plain';
}

/** Takes an option that is a single word. Returns false if the command has no such option. */
function takeFlag(args: Args, at: number, command: Command, found: StringOptions): boolean {
  if (command === 'getex') {
    if (!args.is(at, 'PERSIST')) return false;
    found.persist = true;
  } else if (args.is(at, 'NX')) found.nx = true;
  else if (args.is(at, 'XX')) found.xx = true;
  else if (args.is(at, 'KEEPTTL')) found.keepTtl = true;
  else if (command === 'set' && args.is(at, 'GET')) found.get = true;
  else return false;
  return true;
}

/** Parses one of our own SET options. Returns how many arguments it spans, or 0 if it isn't one. */
function takeOwnOption(args: Args, at: number, found: StringOptions): number {
  if (args.is(at, 'IFUNCHANGED') && found.positionAt === 0) {
    found.positionAt = at + 1;
    return 2;
  }
  if (args.is(at, 'GUARD')) {
    found.guardsAt ??= [];
    found.guardsAt.push(at + 1);
    return 3;
  }
  if (args.is(at, 'WITHPOSITION')) found.withPosition = true;
  else if (args.is(at, 'NOEVICT')) found.noEvict = true;
  else if (args.is(at, 'RELOADABLE')) found.reloadable = true;
  else if (args.is(at, 'RETAIN')) found.retain = true;
  else if (args.is(at, 'RELAYED')) found.relayed = true;
  else return 0;
  return 1;
}
