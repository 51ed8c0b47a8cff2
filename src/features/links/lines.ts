/**
 * The rules by which a cluster changes what it knows about the home of one prefix (README.md). They
 * are pure, and nothing else changes a home, so test/features/links/explorer/ runs them through
 * every order of commands and messages.
 */
import type { Home } from '../../statemachine/api/links.js';

/** What a cluster knows about one prefix. */
export interface PrefixState {
  readonly own: string;
  /** Null if the prefix is not linked. */
  readonly home: Home | null;
  /** The clusters from which it has links for the prefix, sorted by name. */
  readonly links: readonly string[];
  /** The clusters of its line that have links for the prefix from here. */
  readonly readers: readonly string[];
  readonly past: Past;
  /** From where the home `of` gets keys under overlapping prefixes (nesting.ts). */
  readonly origins?: { readonly of: string; readonly all: readonly Origin[] } | undefined;
}

/** Says that some keys of a prefix come from the home of another prefix. */
export interface Origin {
  readonly prefix: string;
  readonly home: string;
  /** What these keys begin with: the longest prefix on their way. */
  readonly keys: string;
}

/** What a cluster remembers when its links are gone. */
export interface Past {
  /** Its role as the home, which it has again when it meets a cluster of that line. */
  readonly home?: Home | undefined;
  /** The last epoch that it knew in each line that it has left. */
  readonly epochs?: Readonly<Record<string, number>> | undefined;
}

/** The reasons for which two clusters exchange neither keys nor homes (line-texts.ts). */
export const reasons = ['pending', 'unlinked', 'line', 'tie', 'stranger'] as const;
export type Reason = (typeof reasons)[number];

/** Returns whether the cluster has a link, and has not joined the line of any source yet. */
export const isPending = (home: Home | null): boolean =>
  home?.epoch === 0 && home.line === undefined;

const writerOf = (home: Home | null) => home?.link ?? home?.via.at(-1);

/** Returns whether the position of a link counts: nothing else has written the keys since. */
export const continues = ({ home }: PrefixState, link: string): boolean => writerOf(home) === link;

/** Returns the link that brings the keys: that from the home, or else the first one by name. */
export function sourceLinkOf({ own, home, links }: PrefixState): string | undefined {
  if (home === null || home.home === own) return undefined;
  return links.includes(home.home) ? home.home : links[0];
}

/** Returns what a connection of a link relies on. Its batches count only while that stays. */
export function basisOf(state: PrefixState, link: string): string {
  const { home, links } = state;
  const roles = [links.includes(link), sourceLinkOf(state) === link, continues(state, link)];
  return [home?.line, home?.epoch, home?.home, ...roles].join();
}

/** Returns why two homes cannot be compared, or null. One without a line may belong to any. */
export function conflictOf(one: Home, other: Home): Reason | null {
  if (one.line !== undefined && other.line !== undefined && one.line !== other.line) return 'line';
  return one.epoch > 0 && one.epoch === other.epoch && one.home !== other.home ? 'tie' : null;
}

// What operators do

/** Makes the home fit the links and readers, after these have changed. */
export function settled(state: PrefixState): PrefixState {
  const { home, links, readers } = state;
  if (links.length === 0) return readers.length === 0 ? left(state) : state;
  if (home !== null && (home.epoch > 0 || links.includes(home.home))) return state;
  return { ...state, home: { ...home, home: links[0]!, epoch: 0, via: [] } };
}

function left(state: PrefixState): PrefixState {
  const { own, home, past } = state;
  if (home === null) return state;
  const { line, epoch } = home;
  const last = Math.max(epoch, lastEpochOf(state));
  const epochs = line === undefined ? past.epochs : { ...past.epochs, [line]: last };
  const role = home.home === own ? { home: own, epoch, via: [], line } : past.home;
  return { ...state, home: null, readers: [], origins: undefined, past: { home: role, epochs } };
}

function lastEpochOf({ home, past }: PrefixState): number {
  return Object.entries(past.epochs ?? {}).find(([line]) => line === home?.line)?.[1] ?? 0;
}

/**
 * Adds a link. `theirs` is the home that the source knows, or null if it knows none, or undefined
 * if it has not answered. A cluster leaves its line only with REPLACE, and only for a source that
 * is certainly not in it. Returns the name of a third cluster if that one keeps it in its line.
 */
export function added(
  state: PrefixState,
  source: string,
  theirs: Home | null | undefined,
  replaces: boolean,
): PrefixState | string {
  const { own, home, readers } = state;
  const links = [...new Set([...state.links, source])].sort();
  if (home === null || isPending(home)) {
    const next = settled({ ...state, links });
    const keepsKeys = !replaces && (home === null || home.keepsKeys) ? true : undefined;
    return { ...next, home: { ...next.home!, keepsKeys } };
  }
  const stays = { ...state, links };
  if (!replaces || theirs === undefined) return stays;
  const third = [...links, ...readers].find((name) => name !== source);
  // A source without a home may be about to join this line, so no home gives way to it.
  if (theirs === null && (home.home === own || third !== undefined)) return stays;
  if (theirs !== null && conflictOf(home, theirs) !== 'line') return stays;
  return third ?? settled(left(stays));
}

/** Lets a pending link go on, after no key was found that it would replace without REPLACE. */
export function foundEmpty(state: PrefixState): PrefixState {
  const { home } = state;
  return { ...state, home: home && { ...home, keepsKeys: undefined } };
}

/**
 * Removes a link, a reader or both. Returns the name of another reader if that one would be left
 * with copies that nothing keeps current.
 */
export function removed(
  state: PrefixState,
  link: string | null,
  reader: string | null,
): PrefixState | string {
  const links = state.links.filter((name) => name !== link);
  const readers = state.readers.filter((name) => name !== reader);
  const isCutOff = links.length === 0 && sourceLinkOf(state) !== undefined;
  return isCutOff && readers.length > 0 ? readers[0]! : settled({ ...state, links, readers });
}

/** Moves the home from this cluster to another one. */
export function given(state: PrefixState, to: string): PrefixState {
  const { epoch, line } = state.home!;
  return { ...state, home: { home: to, epoch: epoch + 1, via: [], isLast: true, line } };
}

/** The time is far ahead of any count of moves, so the last force wins, as far as clocks agree. */
export function forced(
  state: PrefixState,
  nowMs: number,
  newLine: string | undefined,
): PrefixState {
  const known = (state.home ?? state.past.home)!;
  const epoch = Math.max(nowMs, known.epoch + 1, lastEpochOf(state) + 1);
  const line = isPending(known) ? (state.past.home?.line ?? newLine) : known.line;
  return settled(entered(state, { home: state.own, epoch, via: [], line }));
}

function entered(state: PrefixState, home: Home): PrefixState {
  return { ...state, home, past: { epochs: state.past.epochs } };
}

/** News can take the role of the home away, but never grants it. */
function heard(state: PrefixState, { home, epoch }: Home): PrefixState {
  const { own } = state;
  const known = state.home!;
  if (epoch <= known.epoch || (home === own && known.home !== own)) return state;
  return { ...state, home: { home, epoch, via: [], line: known.line, link: writerOf(known) } };
}

// What the source of a link does

/** What a cluster says about a prefix when its link connects. */
export interface Caller {
  readonly name: string;
  /** Null if it is pending. */
  readonly home: Home | null;
  /** Whether this is the link that brings its keys. */
  readonly wantsKeys: boolean;
}

export function refusalOf(state: PrefixState, caller: Caller): Reason | null {
  const { own, links, readers, past } = state;
  const [home, theirs] = [state.home ?? past.home, caller.home];
  if (home === undefined) return theirs === null && caller.wantsKeys ? null : 'unlinked';
  if (isPending(home)) return 'pending';
  if (theirs === null) return null;
  // Without lines, a cluster that no link joins with this one may have any history. It is accepted
  // only if neither of them can lose the role of the home by that.
  const hasLines = home.line !== undefined && theirs.line !== undefined;
  const isKnown = hasLines || links.includes(caller.name) || readers.includes(caller.name);
  const isOlderCopy = theirs.epoch < home.epoch && ![caller.name, own].includes(theirs.home);
  return isKnown || isOlderCopy || theirs.home === home.home
    ? conflictOf(home, theirs)
    : 'stranger';
}

/** Registers a reader, unless it is refused. The first reader of a prefix begins its line. */
export function called(
  state: PrefixState,
  caller: Caller,
  newLine: string | undefined,
): PrefixState {
  const { own, past } = state;
  const others = state.readers.filter((name) => name !== caller.name);
  if (refusalOf(state, caller) !== null) return settled({ ...state, readers: others });
  const line = past.home?.line ?? (caller.home === null ? newLine : undefined);
  const home = state.home ?? { home: own, epoch: past.home?.epoch ?? 1, via: [], line };
  const next = entered({ ...state, readers: [...others, caller.name].sort() }, home);
  return caller.home === null ? next : heard(next, caller.home);
}

/**
 * Returns the home as a reader learns it from here, with the clusters through which its copies
 * would come. `via` is empty if it gets no keys: they are not complete, came through that reader,
 * or are from an earlier epoch than it knows.
 */
export function offerTo(state: PrefixState, caller: Caller): Home {
  const { own } = state;
  const { home, epoch, via, isLast, line } = state.home!;
  const path = home === own || isLast ? [own] : via.length === 0 ? [] : [...via, own];
  const isFit = !path.includes(caller.name) && epoch >= (caller.home?.epoch ?? 0);
  return { home, epoch, via: isFit ? path : [], line };
}

// What the reader of a link does

/** Takes the news of a source. A pending cluster joins its line. */
export function told(state: PrefixState, link: string, theirs: Home): PrefixState {
  const { own, home, past } = state;
  if (!isPending(home)) return heard(state, theirs);
  const { line } = theirs;
  const hasLines = line !== undefined && past.home?.line !== undefined;
  const role = (hasLines ? past.home?.line === line : theirs.home === own) ? past.home : undefined;
  const writer = continues(state, link) ? link : undefined;
  const joined = role ?? { home: link, epoch: 0, via: [], line, link: writer };
  return heard(entered(state, joined), theirs);
}

/**
 * Takes the answer to a new connection, before any key is written. Releases up to 0.5.0 name their
 * home only later. A link that continues gets the news together with the keys that belong to it.
 */
export function answered(
  state: PrefixState,
  link: string,
  theirs: Home | undefined,
  isServed: boolean,
): PrefixState {
  if (isServed && continues(state, link) && !isPending(state.home)) return state;
  const next = theirs === undefined ? state : told(state, link, theirs);
  if (!isServed || sourceLinkOf(next) !== link) return next;
  return entered(next, { ...next.home!, via: [], link });
}

/**
 * Takes a home that has come with all its keys. Only this grants the role of the home, and never
 * for an epoch that this cluster has known before, as it may have passed that one on.
 */
export function copied(state: PrefixState, sent: Home): PrefixState {
  const { home, epoch, via } = sent;
  const known = state.home!;
  const isOwn = home === state.own;
  const lowest = isOwn ? Math.max(known.epoch, lastEpochOf(state)) + 1 : known.epoch;
  if (epoch < lowest) return state;
  const line = known.line ?? sent.line;
  return { ...state, home: { home, epoch, via: isOwn ? [] : via, line } };
}
