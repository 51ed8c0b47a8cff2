/**
 * The rules for overlapping prefixes, such as `k:` and `k:a:`. lines.ts gives each prefix its own
 * home, but the home of `k:a:` may itself be copying those keys from the home of `k:`, which is
 * then their *origin*. These rules use origins to prevent keys from having two homes, or from being
 * copied in a ring and having none (see the README). They are pure functions, and
 * test/features/links/explorer/nesting.ts runs them in every order.
 */
import { type Origin, type PrefixState, sourceLinkOf } from './lines.js';

/** What a cluster knows about each of its linked prefixes. */
export type PrefixStates = ReadonlyMap<string, PrefixState>;

const overlap = (one: string, other: string) => one.startsWith(other) || other.startsWith(one);
const isHomeOf = (state?: PrefixState) => !!state && state.home?.home === state.own;

/** Returns the origins that our source has reported. They are void once the home has moved. */
function heardIn(state?: PrefixState): readonly Origin[] {
  const heard = isHomeOf(state) ? undefined : state?.origins;
  return heard !== undefined && heard.of === state?.home?.home ? heard.all : [];
}

/** Returns the other prefixes that overlap this one, and whose home is another cluster. */
function foreignOverlapping(all: PrefixStates, prefix: string): readonly Origin[] {
  return [...all].flatMap(([other, { own, home }]) =>
    other !== prefix && overlap(other, prefix) && home !== null && home.home !== own
      ? [{ prefix: other, home: home.home, keys: other }]
      : [],
  );
}

/** Returns whether this cluster is the home of another prefix that overlaps this one. */
export const isHomeOfOverlapping = (all: PrefixStates, prefix: string): boolean =>
  [...all].some(([other, each]) => other !== prefix && overlap(other, prefix) && isHomeOf(each));

/** Returns the origins to report to a reader of this prefix. */
export function originsFor(all: PrefixStates, prefix: string, reader: string): readonly Origin[] {
  const state = all.get(prefix);
  const found = [
    // Our copy of the reader's own origins may be stale, so don't echo it back.
    ...(state?.home?.home === reader ? [] : heardIn(state)),
    ...foreignOverlapping(all, prefix).flatMap((each) => [each, ...heardIn(all.get(each.prefix))]),
  ]
    .filter(({ keys }) => overlap(keys, prefix))
    .map((each) => (each.keys.length < prefix.length ? { ...each, keys: prefix } : each));
  return [...new Map(found.map((each) => [JSON.stringify(each), each])).values()];
}

/**
 * Stores the origins from the link that supplies the keys, so that they are known while it is down.
 */
export function withOrigins(
  state: PrefixState,
  link: string,
  home: string,
  all: readonly Origin[],
): PrefixState {
  if (sourceLinkOf(state) !== link) return state;
  return { ...state, origins: all.length === 0 ? undefined : { of: home, all } };
}

/**
 * Finds an origin whose home is the reader itself. Such a reader would get its own keys back, so
 * the source sends it no keys under this prefix.
 */
export const ringIn = (origins: readonly Origin[], prefix: string, reader: string) =>
  origins.find((each) => each.home === reader && each.prefix !== prefix);

const comesFrom = ({ keys, prefix, home }: Origin) =>
  `the keys under '${keys}' come from the home of '${prefix}', the cluster '${home}'`;

const ringText = ({ keys, prefix }: Origin) =>
  `the keys under '${keys}' go from here to its source as a part of '${prefix}', so no cluster ` +
  `could write them: use the prefix '${prefix}' in all links of a ring`;

/** Returns why a link for this prefix can't be added, or null. `origins` come from its source. */
export function addRefusal(
  all: PrefixStates,
  own: string,
  prefix: string,
  origins: readonly Origin[],
): string | null {
  const ring = ringIn(origins, prefix, own);
  if (ring !== undefined) return `ERR the link would close a ring, as ${ringText(ring)}`;
  // Refuse if an overlapping prefix has its home elsewhere, and this cluster has no link for it. If
  // it does have a link, this change must be removing that link, because the caller has already
  // checked that the resulting links don't overlap.
  const lost = foreignOverlapping(all, prefix).find(
    (each) => all.get(each.prefix)!.links.length === 0,
  );
  return lost === undefined ? null : `ERR ${comesFrom(lost)}: link '${lost.prefix}' instead`;
}

/** Returns why this cluster must not give the home of a prefix to another one, or null. */
export function moveRefusal(all: PrefixStates, prefix: string): string | null {
  const [origin] = foreignOverlapping(all, prefix);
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
 * Returns the error for a link whose keys have two homes or none, or null. Concurrent commands can
 * cause that, and links that were stored by 0.6.0 or earlier may have been set up that way.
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
  // An origin doesn't compete with us for keys that we don't write, or that came from us anyway.
  const harmless = [
    ...foreignOverlapping(all, prefix),
    ...origins.filter(({ home }) => home === own),
  ];
  const rival = origins.find((each) => !harmless.some(({ keys }) => each.keys.startsWith(keys)));
  if (rival === undefined) return null;
  return (
    `overlapping prefixes have two homes, which both accept writes: '${prefix}' in ` +
    `'${own}', and '${rival.prefix}' in '${rival.home}'. Remove the link in the cluster ` +
    'that is to be the copy, and add it again with the prefix of the other one and REPLACE'
  );
}
