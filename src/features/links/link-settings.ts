/**
 * Parses the shared settings in which links keep their state. Prefixes are percent-encoded in them,
 * so `a b:` appears as `a%20b:`.
 *
 * - `link-name` is this cluster's name.
 * - `link:NAME` defines the link from another cluster.
 * - `link-position:NAME` is how far that link has come.
 * - `link-reader:NAME` registers a cluster that copies keys from this one.
 * - `link-home:PREFIX` says which cluster may write the keys.
 * - `link-past:PREFIX` is what is remembered after the prefix's links are removed.
 * - `link-move:PREFIX` is a move of the home that is being prepared.
 * - `link-origins:PREFIX` lists the homes of overlapping prefixes that its keys come from.
 * - `link-version` counts the changes to these settings.
 */

import type { SharedSettings } from '../../group/shared-settings.js';
import {
  type Home,
  homeIn,
  homePrefix,
  jsonIn,
  type LinkPosition,
  linkPrefix,
  ownNameSetting,
  positionPrefix,
} from '../../statemachine/api/links.js';

export const readerPrefix = 'link-reader:';
export const pastPrefix = 'link-past:';
export const originsPrefix = 'link-origins:';
export const movePrefix = 'link-move:';

/** The contents of a `link:NAME` setting. */
export interface LinkDefinition {
  /** The client addresses of some of that cluster's nodes, as HOST:PORT,... */
  readonly servers: string;
  /** An empty string means the default user. */
  readonly user: string;
  readonly password: string;
  readonly tls: boolean;
  readonly prefixes: readonly string[];
  readonly isPaused: boolean;
  /** The rate limit. 0 means no limit. */
  readonly bytesPerSecond: number;
}

/** The contents of a `link-reader:NAME` setting. */
export interface LinkedReader {
  readonly name: string;
  /** For each prefix, the log index since which its changes have been recorded. */
  readonly prefixes: Readonly<Record<string, number>>;
}

/**
 * A move of a home that needs a full copy first, because one of the two clusters has evicted keys.
 * While it is being prepared, evictions under its prefix are copied as deletions.
 */
export interface PreparedMove {
  readonly to: string;
  /** The current home's epoch. The move is void once that changes, including by FORCE. */
  readonly epoch: number;
  /** The number of linked keys that the new home had evicted before the full copy. */
  readonly evicted: number;
}

export type Settings = Pick<SharedSettings, 'clusterSetting' | 'clusterSettings'>;

/** Decodes a setting, whose value holds UTF-8 bytes as one latin1 character each. */
const textOf = (value: string) => Buffer.from(value, 'latin1').toString();

export function definitionText(link: LinkDefinition): string {
  return Buffer.from(JSON.stringify(link)).toString('latin1');
}

/** Parses the settings whose names start with `begin`, and pairs each with the rest of its name. */
function objectsIn<Value>(
  settings: Settings,
  begin: string,
  read: (text: string) => Value | null,
): readonly (readonly [name: string, value: Value])[] {
  return settings.clusterSettings(begin).flatMap(([name, text]) => {
    const value = read(text);
    return value === null ? [] : [[name.slice(begin.length), value] as const];
  });
}

export function ownName(settings: Settings): string | null {
  return settings.clusterSetting(ownNameSetting);
}

export function linksIn(settings: Settings): ReadonlyMap<string, LinkDefinition> {
  return new Map(
    objectsIn(settings, linkPrefix, (text) => jsonIn(textOf(text)) as LinkDefinition | null),
  );
}

export function positionOf(settings: Settings, link: string): LinkPosition | null {
  return jsonIn(settings.clusterSetting(positionPrefix + link) ?? '') as LinkPosition | null;
}

export function readersIn(settings: Settings): readonly LinkedReader[] {
  const read = (text: string) => jsonIn(text) as LinkedReader['prefixes'] | null;
  return objectsIn(settings, readerPrefix, read).map(([name, prefixes]) => ({ name, prefixes }));
}

export function movesIn(settings: Settings): ReadonlyMap<string, PreparedMove> {
  const homes = homesIn(settings);
  const all = objectsIn(settings, movePrefix, (text) => jsonIn(text) as PreparedMove | null);
  return new Map(all.filter(([prefix, { epoch }]) => homes.get(prefix)?.epoch === epoch));
}

export function homesIn(settings: Settings): ReadonlyMap<string, Home> {
  return new Map(objectsIn(settings, homePrefix, homeIn));
}

/** Returns true if this cluster has a complete set of the prefix's keys, even if it is stale. */
export function isWhole(settings: Settings, prefix: string): boolean {
  const known = homesIn(settings).get(prefix);
  if (known?.home === ownName(settings) || known?.isLast === true) return true;
  if (known === undefined || known.epoch === 0) return false;
  return [...linksIn(settings).keys()].some(
    (link) => positionOf(settings, link)?.prefixes.includes(prefix) ?? false,
  );
}
