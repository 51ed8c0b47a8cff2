/** Parses the arguments of XREAD and XREADGROUP. */
import { firstLevel, Level, newestLevel } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { integerAt, notAnInteger, syntaxError } from '../../specs/spec-helpers.js';

/**
 * The name prefixes of the change feeds, and whether each includes values. These aren't real keys:
 * the server presents them as streams (see features/changes/).
 */
const feeds = { 'tgcache:changes:': true, 'tgcache:changed-keys:': false } as const;

/** Number of characters that are sufficient to recognize the name of a feed. */
const feedNameMax = 30;

const feedEntries = Object.entries(feeds);

export const feedOf = (stream: string) => feedEntries.find(([begin]) => stream.startsWith(begin));

export function isFeed(args: Args, index: number): boolean {
  return feedOf(args.text(index, feedNameMax)) !== undefined;
}

export interface ReadOptions {
  /** Maximum number of entries of each stream. */
  readonly most: number;
  /** MAXCOUNT and MAXSIZE, which limit the whole reply (read-quota.ts). Infinite if absent. */
  readonly totalMax: number;
  readonly bytesMax: number;
  /** How long to wait for entries: 0 means forever, and null means don't block. */
  readonly blockMs: number | null;
  /** The index of the group's name, which the consumer's name follows, or 0 for XREAD. */
  readonly groupAt: number;
  readonly noAck: boolean;
  /** CLAIM's minimum idle time, or null. Pending entries this idle are delivered first. */
  readonly claimMs: number | null;
  /** The index of the first key, and the number of keys. One ID per key follows them. */
  readonly keysAt: number;
  readonly keyCount: number;
}

const onlyForGroups = (option: string) =>
  `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`;

/** Returns an error text if the arguments are wrong. The options begin at `firstAt`. */
export function readOptionsIn(
  args: Args,
  command: 'xread' | 'xreadgroup',
  level = newestLevel(),
  firstAt = 1,
): ReadOptions | string {
  const isGroup = command === 'xreadgroup';
  let most = Number.POSITIVE_INFINITY;
  let totalMax = Number.POSITIVE_INFINITY;
  let bytesMax = Number.POSITIVE_INFINITY;
  let blockMs: number | null = null;
  let groupAt = 0;
  let noAck = false;
  let claimMs: number | null = null;
  for (let at = firstAt; at < args.count; at++) {
    const more = args.count - 1 - at;
    if (more > 0 && args.is(at, 'BLOCK')) {
      blockMs = integerAt(args, ++at);
      if (blockMs === null) return 'ERR timeout is not an integer or out of range';
      if (blockMs < 0) return 'ERR timeout is negative';
    } else if (more > 0 && args.is(at, 'COUNT')) {
      const count = integerAt(args, ++at);
      if (count === null) return notAnInteger;
      most = count > 0 ? count : Number.POSITIVE_INFINITY;
    } else if (more > 0 && args.is(at, 'STREAMS')) {
      if (more % 2 !== 0) return unbalanced(isGroup);
      if (isGroup && groupAt === 0) return 'ERR Missing GROUP option for XREADGROUP';
      if (Number.isFinite(most) && totalMax < most)
        return 'ERR MAXCOUNT must be greater than or equal to COUNT';
      most = Math.min(most, totalMax);
      const [keysAt, keyCount] = [at + 1, more / 2];
      return { most, totalMax, bytesMax, blockMs, groupAt, noAck, claimMs, keysAt, keyCount };
    } else if (more > 1 && args.is(at, 'GROUP')) {
      if (!isGroup) return onlyForGroups('GROUP');
      groupAt = at + 1;
      at += 2;
    } else if (more > 0 && args.is(at, 'CLAIM') && level >= Level.redis8Options) {
      if (!isGroup) return onlyForGroups('CLAIM');
      claimMs = integerAt(args, ++at);
      if (claimMs === null) return 'ERR min-idle-time is not an integer or out of range';
      if (claimMs < 0) return 'ERR min-idle-time must be a positive integer';
    } else if (args.is(at, 'NOACK')) {
      if (!isGroup) return onlyForGroups('NOACK');
      noAck = true;
    } else if (more > 0 && isQuotaOption(args, at) && level >= Level.redis812Commands) {
      const name = args.text(at).toUpperCase();
      const limit = integerAt(args, ++at);
      if (limit === null) return notAnInteger;
      if (limit <= 0) return `ERR ${name} must be a positive integer`;
      if (name === 'MAXCOUNT') totalMax = limit;
      else bytesMax = limit;
    } else return syntaxError;
  }
  return syntaxError;
}

const isQuotaOption = (args: Args, at: number) => args.is(at, 'MAXCOUNT') || args.is(at, 'MAXSIZE');

export function hasQuota({ totalMax, bytesMax }: ReadOptions): boolean {
  return Number.isFinite(totalMax) || Number.isFinite(bytesMax);
}

/** Returns the level that the options need. Invalid ones get an error at any level. */
export function levelOfOptions(args: Args, command: 'xread' | 'xreadgroup'): number {
  const options = readOptionsIn(args, command);
  if (typeof options === 'string') return firstLevel;
  if (hasQuota(options)) return Level.redis812Commands;
  return options.claimMs === null ? firstLevel : Level.redis8Options;
}

function unbalanced(isGroup: boolean): string {
  const [name, id] = isGroup ? ['xreadgroup', "ID or '>'"] : ['xread', "ID or '$'"];
  const rule = `for each stream key an ${id} must be specified.`;
  return `ERR Unbalanced '${name}' list of streams: ${rule}`;
}
