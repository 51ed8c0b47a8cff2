/**
 * The shared settings of links as objects. `link-name` is the name of this cluster, `link:NAME`
 * describes the link from another one, `link-position:NAME` how far it has come, `link-reader:NAME`
 * a cluster that copies keys from here, `link-home:PREFIX` where keys are written,
 * `link-past:PREFIX` what is remembered of removed links, `link-move:PREFIX` a move that is being
 * prepared, `link-origins:PREFIX` the homes of overlapping prefixes from which its keys come, and
 * `link-version` counts their changes. Prefixes are texts of encodePrefix().
 */

import type { SharedSettings } from '../../group/group.js';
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

/** A link that brings keys from another cluster. */
export interface LinkDefinition {
  /** Client addresses of some of its nodes, as HOST:PORT,... */
  readonly servers: string;
  /** An empty text means the default user. */
  readonly user: string;
  readonly password: string;
  readonly tls: boolean;
  readonly prefixes: readonly string[];
  readonly isPaused: boolean;
  /** Maximum speed; 0 means no limit. */
  readonly bytesPerSecond: number;
}

/** A cluster that copies keys from this one. */
export interface LinkedReader {
  readonly name: string;
  /** Since which log index the changes under each prefix are recorded. */
  readonly prefixes: Readonly<Record<string, number>>;
}

/**
 * A move of a home for which all keys are copied again, because one of the clusters has evicted
 * some. While it is prepared, evictions under its prefix are copied as deletions.
 */
export interface PreparedMove {
  readonly to: string;
  /** The epoch of the present home. The move is over when that changes, also by force. */
  readonly epoch: number;
  /** Number of linked keys that the new home had evicted before that copy. */
  readonly evicted: number;
}

export type Settings = Pick<SharedSettings, 'clusterSetting' | 'clusterSettings'>;

/** Settings are latin1, with one character per byte of UTF-8. */
const textOf = (value: string) => Buffer.from(value, 'latin1').toString();

export function definitionText(link: LinkDefinition): string {
  return Buffer.from(JSON.stringify(link)).toString('latin1');
}

/** Returns the settings that begin with this as objects, each after the rest of its name. */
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

/** Returns whether all keys under the prefix are here, as of some moment. */
export function isWhole(settings: Settings, prefix: string): boolean {
  const known = homesIn(settings).get(prefix);
  if (known?.home === ownName(settings) || known?.isLast === true) return true;
  if (known === undefined || known.epoch === 0) return false;
  return [...linksIn(settings).keys()].some(
    (link) => positionOf(settings, link)?.prefixes.includes(prefix) ?? false,
  );
}
