/**
 * The two internal log commands of links. features/links/ writes them, and clients can't send them.
 *
 * LINK-SET is a compare-and-swap on the links' settings. It takes a name, the expected value and
 * the new value for each setting. Positions are changed without comparing them.
 *
 * LINK-APPLY writes a batch of copied keys together with the link's new position. It takes the
 * link's name, the number of the previous batch, the new position as JSON, the homes that are
 * moving here as JSON, and three arguments per key (copied-keys.ts). It replies with the indexes of
 * any keys whose whole values are needed. If there are some, this cluster doesn't become a home
 * yet, and the position stays before the batch, so that they aren't forgotten if the link is
 * interrupted.
 */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { isPrefixText } from '../../bytes/prefixes.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import { noCheck, noKeys, writeSpec } from '../../specs/spec-helpers.js';
import { applyCopied, Form, levelOfCopied } from './copied-keys.js';
import {
  type Home,
  homeIn,
  homePrefix,
  homeText,
  isHome,
  nextVersion,
  ownNameSetting,
  versionSetting,
} from './homes.js';
import { LinkState, positionPrefix } from './link-state.js';
import { keepAsLastHome } from './protected-at-home.js';
import { isStorable, jsonIn, jsonText } from './stored-texts.js';

/** The error from either command if a setting no longer has the expected value. */
export const changedError = 'CHANGED another node has changed the links';
/** The error from LINK-APPLY if another batch was applied first, or the link was removed. */
export const otherBatchError = 'OTHERBATCH another batch was applied';
const notStorable = 'ERR a setting of links contains characters that cannot be stored';
const noPosition = 'ERR the position of a link cannot be read';

/** The position of the first key's arguments in LINK-APPLY. */
const firstKey = 5;
const argumentsOfKey = 3;
/** A larger entry may be slow to apply. */
const quickBytesMax = 64 * 1024;

/** How far a link has come. */
export interface LinkPosition {
  /** Number of the last batch. */
  readonly batch: number;
  /** The position in the source's key log, exactly as the source formatted it. */
  readonly at: string;
  /** The prefixes whose keys are complete as of that position. */
  readonly prefixes: readonly string[];
  /**
   * The full copy in progress: its prefixes, and this keyspace's change count when it began. When
   * it ends, any key under them that hasn't changed since then doesn't exist in the source.
   */
  readonly copy: { readonly prefixes: readonly string[]; readonly since: number } | null;
}

/**
 * The position as LINK-APPLY receives it. It lacks `since`, which is only known when it is applied.
 */
export interface NextPosition {
  readonly at: string;
  readonly prefixes: readonly string[];
  /** A list of prefixes starts a full copy, `keep` continues the current one, and null ends it. */
  readonly copies: readonly string[] | 'keep' | null;
  /**
   * With `keep`: the prefixes to drop from the full copy, because this link no longer supplies
   * them.
   */
  readonly dropped?: readonly string[];
  /**
   * The value of `versionSetting` when the leader built the batch. Releases up to 0.5.0 omit it.
   */
  readonly version?: string;
}

function set(context: ApplyContext, args: Args, reply: ReplySink): void {
  const links = context.parts.get(LinkState);
  for (let at = 1; at < args.count; at += 3) {
    const name = args.text(at);
    if (!isStorable(name, args.text(at + 2))) return reply.error(notStorable);
    // Positions change constantly, and LINK-SET only ever removes them.
    if (name.startsWith(positionPrefix)) continue;
    if (links.get(name) !== args.text(at + 1)) return reply.error(changedError);
  }
  for (let at = 1; at < args.count; at += 3) links.set(args.text(at), args.text(at + 2));
  reply.ok();
}

function apply(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace } = context;
  const links = context.parts.get(LinkState);
  const setting = positionPrefix + args.text(1);
  const before = jsonIn(links.get(setting)) as LinkPosition | null;
  if (String(before?.batch ?? 0) !== args.text(2)) return reply.error(otherBatchError);
  const next = jsonIn(args.text(3)) as NextPosition | null;
  if (next === null || !isStorable(setting, '')) return reply.error(noPosition);
  const hasLines = context.level >= Level.homeLineages && next.version !== undefined;
  if (hasLines && next.version !== links.get(versionSetting)) return reply.error(changedError);
  // This batch starts a full copy, which only sends the keys that exist. If the source has deleted
  // a key that we don't have, we never find out, although that deletion should make a guarded fill
  // of the key fail. So add a fence, which refuses all guarded fills in progress.
  if (next.copies !== null && next.copies !== 'keep') keyspace.history.fence();
  const since = keyspace.changes;
  const missing: number[] = [];
  for (let key = firstKey; key < args.count; key += argumentsOfKey) {
    const start = args.start(key + 1);
    const end = args.end(key + 1);
    // Skip the key if this cluster became its home while the batch was in flight. A key can match
    // two prefixes, though, such as `k:` and `k:a:`. If one has its home here and the other
    // elsewhere, the key is still a copy, so it is written.
    const isHere = links.homes.isHere(args.bytes, start, end);
    if (isHere && !(hasLines && links.homes.isElsewhere(args.bytes, start, end))) continue;
    if (!applyCopied(context, args, key)) missing.push((key - firstKey) / 3);
  }
  const position: LinkPosition = {
    batch: (before?.batch ?? 0) + 1,
    at: missing.length === 0 ? next.at : positionBefore(before, next),
    prefixes: next.prefixes,
    copy: copyAfter(before, next, since),
  };
  links.set(setting, jsonText(position));
  if (args.length(4) > 0) applyHomes(context, jsonIn(args.text(4)), missing.length === 0, hasLines);
  reply.array(missing.length);
  for (const nth of missing) reply.integer(nth);
}

/**
 * Returns the position to store if some of the batch's keys are still missing, which is the
 * previous batch's position. If this batch starts a full copy, there is none, and the empty
 * position makes the copy start over.
 */
function positionBefore(before: LinkPosition | null, { copies }: NextPosition): string {
  return Array.isArray(copies) ? '' : (before?.at ?? '');
}

function copyAfter(
  before: LinkPosition | null,
  { copies, dropped = [] }: NextPosition,
  since: number,
): LinkPosition['copy'] {
  if (copies === null) return null;
  if (copies !== 'keep') return { prefixes: copies, since };
  const copy = before?.copy ?? null;
  const left = copy?.prefixes.filter((prefix) => !dropped.includes(prefix)) ?? [];
  return copy === null || left.length === 0 ? null : { ...copy, prefixes: left };
}

/**
 * Stores the batch's homes after its keys, so that this cluster only becomes a home with all of
 * them. `hasAll` is false if some keys are still missing, and `hasLines` is true if homes have
 * lineages.
 */
function applyHomes(
  context: ApplyContext,
  homes: unknown,
  hasAll: boolean,
  hasLines: boolean,
): void {
  const links = context.parts.get(LinkState);
  for (const [prefix, sent] of Object.entries(homes ?? {})) {
    if (!isPrefixText(prefix) || !isHome(sent)) continue;
    const { home, epoch, via } = sent;
    const setting = homePrefix + prefix;
    const text = links.get(setting);
    const isOwn = home === links.get(ownNameSetting);
    if (!hasLines && !wasAccepted(sent, homeIn(text), isOwn)) continue;
    const takesOver = isOwn && context.level >= Level.protectedCopies;
    if (takesOver && !hasAll) continue;
    const found = isOwn
      ? { home, epoch, via: [], since: context.entryIndex }
      : { home, epoch, via };
    const next = homeText(hasLines ? { ...found, line: sent.line } : found);
    if (next !== text) links.set(setting, next);
    if (hasLines) links.set(versionSetting, nextVersion(links.get(versionSetting)));
    if (takesOver) keepAsLastHome(context, prefix, (sent as { kept?: unknown }).kept);
  }
}

/**
 * Returns true if a home replaces the known one below `Level.homeLineages`, where batches have no
 * version. Logs from releases up to 0.5.0 depend on this rule to produce the same state.
 */
function wasAccepted({ home, epoch }: Home, known: Home | null, isOwn: boolean): boolean {
  if (epoch !== known?.epoch) return epoch > (known?.epoch ?? 0);
  return home === known.home ? !isOwn : home > known.home;
}

const described = {
  keys: noKeys,
  group: 'cluster',
  since: '7.2.4',
  level: Level.links,
} as const;

export const linkSetSpec: WriteSpec = {
  ...writeSpec(
    480,
    'link-set',
    -4,
    { ...described, flags: ['noscript', 'no_multi'], summary: 'Changes settings of links.' },
    noCheck,
    set,
  ),
  container: 'tgcache',
  isSecret: () => true,
};

/** Returns true if the batch writes any key, rather than only deleting keys. */
function writesKeys(args: Args): boolean {
  for (let key = firstKey; key < args.count; key += argumentsOfKey) {
    if (!args.text(key).startsWith(Form.gone)) return true;
  }
  return false;
}

export const linkApplySpec: WriteSpec = {
  ...writeSpec(
    481,
    'link-apply',
    -5,
    {
      ...described,
      flags: ['denyoom', 'noscript', 'no_multi'],
      summary: 'Writes keys that a link has copied.',
      isQuick: (args) => args.byteLength <= quickBytesMax,
      levelOf(args) {
        let needed = Level.links;
        for (let key = firstKey; key < args.count; key += argumentsOfKey) {
          needed = Math.max(needed, levelOfCopied(args, key));
        }
        return needed;
      },
    },
    noCheck,
    apply,
  ),
  needsMemory: writesKeys,
  container: 'tgcache',
};
