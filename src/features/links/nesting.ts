/**
 * The rules for prefixes that overlap, such as `k:` and `k:a:` (README.md). Each prefix has a home
 * of its own in lines.ts, but that cluster may itself get the keys under the other prefix. The
 * rules are pure, and test/features/links/explorer/nesting.ts runs them in every order.
 */
import { type Origin, type PrefixState, sourceLinkOf } from './lines.js';

/** What a cluster knows about each of its linked prefixes. */
export type PrefixStates = ReadonlyMap<string, PrefixState>;

const overlap = (one: string, other: string) => one.startsWith(other) || other.startsWith(one);
const isHomeOf = (state?: PrefixState) => !!state && state.home?.home === state.own;

/** Returns the origins that the source has named. They count only while the home stays. */
function heardIn(state?: PrefixState): readonly Origin[] {
  const heard = isHomeOf(state) ? undefined : state?.origins;
  return heard !== undefined && heard.of === state?.home?.home ? heard.all : [];
}

/** Returns the other prefixes that overlap this one, and whose home is another cluster. */
function foreignAround(all: PrefixStates, prefix: string): readonly Origin[] {
  return [...all].flatMap(([other, { own, home }]) =>
    other !== prefix && overlap(other, prefix) && home !== null && home.home !== own
      ? [{ prefix: other, home: home.home, keys: other }]
      : [],
  );
}

/** Returns whether this cluster is the home of another prefix that overlaps this one. */
export const isHomeAround = (all: PrefixStates, prefix: string): boolean =>
  [...all].some(([other, each]) => other !== prefix && overlap(other, prefix) && isHomeOf(each));

/** Returns the origins that a reader of the prefix learns from this cluster. */
export function originsFor(all: PrefixStates, prefix: string, reader: string): readonly Origin[] {
  const state = all.get(prefix);
  const found = [
    // The home itself knows better than what it once said.
    ...(state?.home?.home === reader ? [] : heardIn(state)),
    ...foreignAround(all, prefix).flatMap((each) => [each, ...heardIn(all.get(each.prefix))]),
  ]
    .filter(({ keys }) => overlap(keys, prefix))
    .map((each) => (each.keys.length < prefix.length ? { ...each, keys: prefix } : each));
  return [...new Map(found.map((each) => [JSON.stringify(each), each])).values()];
}

/** Keeps the origins that the link of the keys has named, for the time when it is down. */
export function withOrigins(
  state: PrefixState,
  link: string,
  home: string,
  all: readonly Origin[],
): PrefixState {
  if (sourceLinkOf(state) !== link) return state;
  return { ...state, origins: all.length === 0 ? undefined : { of: home, all } };
}

/** Returns the origin by which a reader would get its own keys back. It gets none then. */
export const ringIn = (origins: readonly Origin[], prefix: string, reader: string) =>
  origins.find((each) => each.home === reader && each.prefix !== prefix);

const comesFrom = ({ keys, prefix, home }: Origin) =>
  `the keys under '${keys}' come from the home of '${prefix}', the cluster '${home}'`;

const ringText = ({ keys, prefix }: Origin) =>
  `the keys under '${keys}' go from here to its source as a part of '${prefix}', so no cluster ` +
  `could write them: use the prefix '${prefix}' in all links of a ring`;

/** Returns why a prefix gets no new link, or null. `origins` are those that its source names. */
export function addRefusal(
  all: PrefixStates,
  own: string,
  prefix: string,
  origins: readonly Origin[],
): string | null {
  const ring = ringIn(origins, prefix, own);
  if (ring !== undefined) return `ERR the link would close a ring, as ${ringText(ring)}`;
  // Two links of one cluster never overlap, so a prefix with a link is one that is being dropped.
  const lost = foreignAround(all, prefix).find((each) => all.get(each.prefix)!.links.length === 0);
  return lost === undefined ? null : `ERR ${comesFrom(lost)}: link '${lost.prefix}' instead`;
}

/** Returns why this cluster must not give the home of a prefix to another one, or null. */
export function moveRefusal(all: PrefixStates, prefix: string): string | null {
  const [origin] = foreignAround(all, prefix);
  if (origin === undefined) return null;
  return (
    `ERR ${comesFrom(origin)}, which would still accept writes: first make this cluster the ` +
    `home of '${origin.prefix}'`
  );
}

/** Returns why this cluster must not take the home of a prefix by force, or null. */
export function forceRefusal(all: PrefixStates, prefix: string): string | null {
  const origin = heardIn(all.get(prefix)).at(-1);
  if (origin === undefined) return null;
  return (
    `ERR ${comesFrom(origin)}, which would still accept writes: move the home of ` +
    `'${origin.prefix}' instead, or remove this link to write an independent copy here`
  );
}

/**
 * Returns the error of a link whose keys have two homes or none, or null. Commands that did not
 * know of each other can lead there, and so could those of releases up to 0.6.0.
 */
export function nestingError(
  all: PrefixStates,
  prefix: string,
  origins: readonly Origin[],
): string | null {
  const state = all.get(prefix);
  if (state === undefined) return null;
  const { own } = state;
  if (!isHomeOf(state)) {
    const ring = ringIn(origins, prefix, own);
    return ring === undefined ? null : `remove this link, which closes a ring: ${ringText(ring)}`;
  }
  // Keys have no rival if this cluster does not write them, or if they came from here.
  const harmless = [...foreignAround(all, prefix), ...origins.filter(({ home }) => home === own)];
  const rival = origins.find((each) => !harmless.some(({ keys }) => each.keys.startsWith(keys)));
  if (rival === undefined) return null;
  return (
    `overlapping prefixes have two homes, which both accept writes: '${prefix}' in ` +
    `'${own}', and '${rival.prefix}' in '${rival.home}'. Remove the link in the cluster ` +
    'that is to be the copy, and add it again with the prefix of the other one and REPLACE'
  );
}
