/**
 * The two commands with which links write to the log. Clients cannot send them: the nodes create
 * them (features/links/).
 *
 * LINK-SET changes settings of links if they still have the values that the sender knows, except
 * for positions. Its arguments are the name, the known value and the new value of each.
 *
 * LINK-APPLY writes keys that a link has copied, and how far it has come. Its arguments are the
 * name of the link, the number of the batch that it follows, the new position as JSON, the homes
 * that move here as JSON, and three arguments for each key (copied-keys.ts). It replies with the
 * numbers of the keys that must be sent as a whole. Then the position stays before the batch, so
 * that these keys are not forgotten if the link is interrupted, and this cluster does not become a
 * home.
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

/** The error of both commands if a setting has another value by now. */
export const changedError = 'CHANGED another node has changed the links';
/** The error of LINK-APPLY if the link has come further, or was removed. */
export const otherBatchError = 'OTHERBATCH another batch was applied';
const notStorable = 'ERR a setting of links contains characters that cannot be stored';
const noPosition = 'ERR the position of a link cannot be read';

const firstKey = 5;
const argumentsOfKey = 3;
/** An entry with more bytes may take long to apply. */
const quickBytesMax = 64 * 1024;

/** How far a link has come. */
export interface LinkPosition {
  /** Number of the last batch. */
  readonly batch: number;
  /** The position in the changes of the other cluster, as that one has written it. */
  readonly at: string;
  /** The prefixes whose keys are here as of that position. */
  readonly prefixes: readonly string[];
  /**
   * The prefixes that are being copied as a whole, and the number of changes in this cluster when
   * that began. Keys under them that have not changed since do not exist in the other cluster.
   */
  readonly copy: { readonly prefixes: readonly string[]; readonly since: number } | null;
}

/** What LINK-APPLY gets: `since` is only known when it is applied. */
export interface NextPosition {
  readonly at: string;
  readonly prefixes: readonly string[];
  /** `keep` continues the copy, and null ends it. */
  readonly copies: readonly string[] | 'keep' | null;
  /** With `keep`: the prefixes whose copy ends here, because they do not come by this link now. */
  readonly dropped?: readonly string[];
  /** The version of the settings of links under which it was accepted; not from 0.5.0. */
  readonly version?: string;
}

function set(context: ApplyContext, args: Args, reply: ReplySink): void {
  const links = context.parts.get(LinkState);
  for (let at = 1; at < args.count; at += 3) {
    const name = args.text(at);
    if (!isStorable(name, args.text(at + 2))) return reply.error(notStorable);
    // Positions change all the time, and are only removed here.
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
  // A whole copy does not name the absent keys that the other cluster has deleted.
  if (next.copies !== null && next.copies !== 'keep') keyspace.history.fence();
  const since = keyspace.changes;
  const missing: number[] = [];
  for (let key = firstKey; key < args.count; key += argumentsOfKey) {
    const start = args.start(key + 1);
    const end = args.end(key + 1);
    // This cluster may have become the home while the batch was on its way. But a copy stays one if
    // a reader has made this cluster the home of a longer or shorter prefix.
    const isHere = links.homes.isHere(args.bytes, start, end);
    if (isHere && !(hasLines && links.homes.isElsewhere(args.bytes, start, end))) continue;
    if (!applyCopied(context, args, key)) missing.push((key - firstKey) / 3);
  }
  const position: LinkPosition = {
    batch: (before?.batch ?? 0) + 1,
    at: missing.length === 0 ? next.at : placeBefore(before, next),
    prefixes: next.prefixes,
    copy: copyAfter(before, next, since),
  };
  links.set(setting, jsonText(position));
  if (args.length(4) > 0) applyHomes(context, jsonIn(args.text(4)), missing.length === 0, hasLines);
  reply.array(missing.length);
  for (const nth of missing) reply.integer(nth);
}

/**
 * Returns the place to continue at if some keys of the batch are still missing: that of the batch
 * before. An empty one has all keys copied, as a copy that begins with this batch has no place yet.
 */
function placeBefore(before: LinkPosition | null, { copies }: NextPosition): string {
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

/** The homes come after the keys: when this cluster becomes a home, it has all of them. */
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
 * Returns whether a home replaces the known one below `Level.homeLineages`, where batches have no
 * version.
 * The logs of releases up to 0.5.0 need this to lead to the same state.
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

/** Returns whether the batch writes keys, and does not only delete some. */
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
