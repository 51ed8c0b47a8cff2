/**
 * The rules by which a cluster updates its view of one prefix's home. They are pure functions, and
 * nothing else changes a home, so the model checker in test/features/links/explorer/ can run them
 * against every order of commands and messages. In names, `line` stands for a lineage.
 */
import type { Home } from '../../statemachine/api/links.js';

/** What the cluster called `own` knows about one prefix. */
export interface PrefixState {
  readonly own: string;
  /** Null if the prefix is not linked. */
  readonly home: Home | null;
  /** The sources from which this cluster has a link for the prefix, sorted by name. */
  readonly links: readonly string[];
  /** The clusters in the same lineage that copy the prefix from this one. */
  readonly readers: readonly string[];
  readonly past: Past;
  /** The origins of the prefix's keys, as reported while `of` was its home (nesting.ts). */
  readonly origins?: { readonly of: string; readonly all: readonly Origin[] } | undefined;
}

/**
 * Says that some keys under a prefix are really written in `home`, under an overlapping `prefix`.
 */
export interface Origin {
  readonly prefix: string;
  readonly home: string;
  /**
   * The prefix that the affected keys have in common. For example, if a link for `k:a:` copies from
   * a cluster that itself copies `k:` from `home`, then `prefix` is `k:` and this is `k:a:`.
   */
  readonly keys: string;
}

/** What a cluster remembers about a prefix after its links and readers are gone. */
export interface Past {
  /** Set if it was the home. It resumes that role when it meets a cluster of the same lineage. */
  readonly home?: Home | undefined;
  /** The last epoch that it knew in each lineage that it has left. */
  readonly epochs?: Readonly<Record<string, number>> | undefined;
}

/**
 * The reasons why two clusters exchange neither keys nor homes. The source is `pending` if it
 * doesn't know the home itself, and `unlinked` if it doesn't share the prefix. `line` means
 * different lineages, and `tie` different homes with the same epoch. A `stranger` isn't linked with
 * the source and names a different home, and at least one of the two has no lineage to compare.
 */
export const reasons = ['pending', 'unlinked', 'line', 'tie', 'stranger'] as const;
export type Reason = (typeof reasons)[number];

/** Returns true if the cluster has a link, but hasn't joined any source's lineage yet. */
export const isPending = (home: Home | null): boolean =>
  home?.epoch === 0 && home.line === undefined;

/** Returns the name of the link that last wrote the prefix's keys, if any. */
const writerOf = (home: Home | null) => home?.link ?? home?.via.at(-1);

/**
 * Returns true if a link's stored position is still valid, because it was the last to write the
 * keys.
 */
export const continues = ({ home }: PrefixState, link: string): boolean => writerOf(home) === link;

/** Returns the link that supplies the keys: the one from the home, or else the first by name. */
export function sourceLinkOf({ own, home, links }: PrefixState): string | undefined {
  if (home === null || home.home === own) return undefined;
  return links.includes(home.home) ? home.home : links[0];
}

/**
 * Summarizes the state that a link's connection depends on. If it changes, its batches are stale.
 */
export function basisOf(state: PrefixState, link: string): string {
  const { home, links } = state;
  const roles = [links.includes(link), sourceLinkOf(state) === link, continues(state, link)];
  return [home?.line, home?.epoch, home?.home, ...roles].join();
}

/** Returns why two homes conflict, or null. A home without a lineage matches any lineage. */
export function conflictOf(one: Home, other: Home): Reason | null {
  if (one.line !== undefined && other.line !== undefined && one.line !== other.line) return 'line';
  return one.epoch > 0 && one.epoch === other.epoch && one.home !== other.home ? 'tie' : null;
}

// Rules for operators' commands

/**
 * Updates the home after the links or readers have changed. With neither left, the cluster leaves
 * its lineage. If it has links but doesn't know the home, it is pending on one of them.
 */
export function withHomeSettled(state: PrefixState): PrefixState {
  const { home, links, readers } = state;
  const removed = home?.unconfirmed?.find((name) => !links.includes(name));
  if (removed !== undefined) return withHomeSettled(withHomeConfirmed(state, removed));
  if (links.length === 0) return readers.length === 0 ? withoutLineage(state) : state;
  if (home !== null && (home.epoch > 0 || links.includes(home.home))) return state;
  return { ...state, home: { ...home, home: links[0]!, epoch: 0, via: [] } };
}

/** Stops a restored home from waiting for this link. */
export function withHomeConfirmed(state: PrefixState, link: string): PrefixState {
  const { home } = state;
  if (home?.unconfirmed === undefined) return state;
  const left = home.unconfirmed.filter((name) => name !== link);
  return { ...state, home: { ...home, unconfirmed: left.length > 0 ? left : undefined } };
}

/** Leaves the lineage, and records in `past` its last epoch and whether we were the home. */
function withoutLineage(state: PrefixState): PrefixState {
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
 * Adds a link. `theirs` is the home according to the source: null if the source knows none, and
 * undefined if it hasn't answered. A cluster only leaves its lineage with REPLACE, and only for a
 * source that is certainly not in that lineage. If a third cluster prevents it from leaving, that
 * cluster's name is returned instead of a state.
 */
export function withLinkAdded(
  state: PrefixState,
  source: string,
  theirs: Home | null | undefined,
  replaces: boolean,
): PrefixState | string {
  const { own, home, readers } = state;
  const links = [...new Set([...state.links, source])].sort();
  if (home === null || isPending(home)) {
    const next = withHomeSettled({ ...state, links });
    const keepsKeys = !replaces && (home === null || home.keepsKeys) ? true : undefined;
    return { ...next, home: { ...next.home!, keepsKeys } };
  }
  const stays = { ...state, links };
  if (!replaces || theirs === undefined) return stays;
  const third = [...links, ...readers].find((name) => name !== source);
  // A source without a home may be about to join our lineage. So stay in it if we are the home, or
  // if a third cluster shares it.
  if (theirs === null && (home.home === own || third !== undefined)) return stays;
  if (theirs !== null && conflictOf(home, theirs) !== 'line') return stays;
  return third ?? withHomeSettled(withoutLineage(stays));
}

/** Lets a pending link without REPLACE proceed, once no keys were found that it would overwrite. */
export function foundEmpty(state: PrefixState): PrefixState {
  const { home } = state;
  return { ...state, home: home && { ...home, keepsKeys: undefined } };
}

/**
 * Removes a link, a reader or both. If that would leave a remaining reader with copies that nothing
 * keeps up to date, that reader's name is returned instead of a state.
 */
export function withLinkRemoved(
  state: PrefixState,
  link: string | null,
  reader: string | null,
): PrefixState | string {
  const links = state.links.filter((name) => name !== link);
  const readers = state.readers.filter((name) => name !== reader);
  const isCutOff = links.length === 0 && sourceLinkOf(state) !== undefined;
  return isCutOff && readers.length > 0
    ? readers[0]!
    : withHomeSettled({ ...state, links, readers });
}

/** Returns the state after the home has moved from this cluster to another one. */
export function withHomeMoved(state: PrefixState, to: string): PrefixState {
  const { epoch, line } = state.home!;
  return { ...state, home: { home: to, epoch: epoch + 1, via: [], isLast: true, line } };
}

/**
 * Makes this cluster the home by force. The new epoch is the current time, which far exceeds any
 * count of moves, so the latest FORCE wins as long as the clocks agree. `newLine` is a random name
 * in case a new lineage is needed.
 */
export function withHomeForced(state: PrefixState, nowMs: number, newLine: string): PrefixState {
  const known = (state.home ?? state.past.home)!;
  const epoch = Math.max(nowMs, known.epoch + 1, lastEpochOf(state) + 1);
  const line = isPending(known) ? (state.past.home?.line ?? newLine) : known.line;
  return withHomeSettled(withHome(state, { home: state.own, epoch, via: [], line }));
}

/** Sets the current home, and forgets any earlier home role that `past` has recorded. */
function withHome(state: PrefixState, home: Home): PrefixState {
  return { ...state, home, past: { epochs: state.past.epochs } };
}

/**
 * Adopts a home with a higher epoch. This can take the home role away from us, but never grants it.
 */
function withNewerHome(state: PrefixState, { home, epoch }: Home): PrefixState {
  const { own } = state;
  const known = state.home!;
  if (epoch <= known.epoch || (home === own && known.home !== own)) return state;
  return { ...state, home: { home, epoch, via: [], line: known.line, link: writerOf(known) } };
}

// Rules for the source of a link

/** What a reader says about a prefix when its link connects. */
export interface Caller {
  readonly name: string;
  /** The home according to the reader, or null if its link is pending. */
  readonly home: Home | null;
  /**
   * True if the reader gets the prefix's keys through this link, rather than just news of the home.
   */
  readonly wantsKeys: boolean;
}

export function refusalOf(state: PrefixState, caller: Caller): Reason | null {
  const { own, links, readers, past } = state;
  const [home, theirs] = [state.home ?? past.home, caller.home];
  if (home === undefined) return theirs === null && caller.wantsKeys ? null : 'unlinked';
  if (isPending(home)) return 'pending';
  if (theirs === null) return null;
  // Without lineages, a cluster that isn't linked with this one could have any history. Only accept
  // it if that can't cost either cluster its role as the home.
  const hasLines = home.line !== undefined && theirs.line !== undefined;
  const isKnown = hasLines || links.includes(caller.name) || readers.includes(caller.name);
  const isOlderCopy = theirs.epoch < home.epoch && ![caller.name, own].includes(theirs.home);
  return isKnown || isOlderCopy || theirs.home === home.home
    ? conflictOf(home, theirs)
    : 'stranger';
}

/** Registers a reader, unless it is refused. A prefix's first reader starts a new lineage. */
export function withReader(state: PrefixState, caller: Caller, newLine: string): PrefixState {
  const { own, past } = state;
  const others = state.readers.filter((name) => name !== caller.name);
  if (refusalOf(state, caller) !== null) return withHomeSettled({ ...state, readers: others });
  const line = past.home?.line ?? (caller.home === null ? newLine : undefined);
  const home = state.home ?? { home: own, epoch: past.home?.epoch ?? 1, via: [], line };
  const next = withHome({ ...state, readers: [...others, caller.name].sort() }, home);
  return caller.home === null ? next : withNewerHome(next, caller.home);
}

/**
 * Returns the home to report to a reader, with the clusters that its copies would come through in
 * `via`. An empty `via` means that the reader gets no keys, because ours are incomplete, came
 * through that reader, or are from an earlier epoch than it knows.
 */
export function offerTo(state: PrefixState, caller: Caller): Home {
  const { own } = state;
  const { home, epoch, via, isLast, line } = state.home!;
  const path = home === own || isLast ? [own] : via.length === 0 ? [] : [...via, own];
  const isFit = !path.includes(caller.name) && epoch >= (caller.home?.epoch ?? 0);
  return { home, epoch, via: isFit ? path : [], line };
}

// Rules for the reader of a link

/** Applies a source's news about the home. A pending cluster joins the source's lineage. */
export function afterNews(state: PrefixState, link: string, theirs: Home): PrefixState {
  const { own, home, past } = state;
  if (!isPending(home)) return withNewerHome(state, theirs);
  const { line } = theirs;
  const hasLines = line !== undefined && past.home?.line !== undefined;
  const role = (hasLines ? past.home?.line === line : theirs.home === own) ? past.home : undefined;
  const writer = continues(state, link) ? link : undefined;
  const joined = role ?? { home: link, epoch: 0, via: [], line, link: writer };
  return withNewerHome(withHome(state, joined), theirs);
}

/**
 * Applies a source's answer to a new connection, before any key is written. `theirs` is missing if
 * the source has refused the prefix. A link that resumes from its position ignores the answer, and
 * learns of a new home later, along with the changes that preceded it. `isServed` is true if the
 * source sends the prefix's keys over this connection.
 */
export function afterAnswer(
  state: PrefixState,
  link: string,
  theirs: Home | undefined,
  isServed: boolean,
): PrefixState {
  if (isServed && continues(state, link) && !isPending(state.home)) return state;
  const next = theirs === undefined ? state : afterNews(state, link, theirs);
  if (!isServed || sourceLinkOf(next) !== link) return next;
  return withHome(next, { ...next.home!, via: [], link });
}

/**
 * Adopts a home once all its keys have arrived. Apart from FORCE, this is the only way to take over
 * the home role. It never grants the role for an epoch that this cluster has already known, because
 * the cluster may have been the home in that epoch, and have moved the home elsewhere since.
 */
export function afterCopy(state: PrefixState, sent: Home): PrefixState {
  const { home, epoch, via } = sent;
  const known = state.home!;
  const isOwn = home === state.own;
  const lowest = isOwn ? Math.max(known.epoch, lastEpochOf(state)) + 1 : known.epoch;
  if (epoch < lowest) return state;
  const line = known.line ?? sent.line;
  return { ...state, home: { home, epoch, via: isOwn ? [] : via, line } };
}
