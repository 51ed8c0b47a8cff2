/**
 * Tracks the homes of linked prefixes. Clients may only write a prefix's keys in one cluster, its
 * *home*. Other clusters have copies, which only a link writes (link-commands.ts). Homes are stored
 * as shared settings, so every node refuses the same writes when it applies the log.
 * src/features/links/README.md explains epochs and lineages.
 */
import { decodePrefix, startsWith } from '../../bytes/prefixes.js';
import type { SharedSettingsMap } from '../shared-settings.js';
import { isName, jsonIn, jsonText } from './stored-texts.js';

/** The setting that holds the name by which linked clusters know this one. */
export const ownNameSetting = 'link-name';
/** A prefix's home is stored in the setting `link-home:PREFIX`. */
export const homePrefix = 'link-home:';
/**
 * A link is defined by the setting `link:NAME`. Its value is JSON, of which the state machine only
 * uses the `servers` field.
 */
export const linkPrefix = 'link:';

/**
 * The setting that counts changes to links and homes. Each change must name the version it is based
 * on.
 */
export const versionSetting = 'link-version';

export const nextVersion = (version: string) => String(Number(version) + 1);

export interface Home {
  /** The name of the cluster in which the keys may be written. */
  readonly home: string;
  /**
   * Increases whenever the home moves, and the highest epoch in a lineage wins. It is 0 until a new
   * link has learned the home, and `home` is then the link's source.
   */
  readonly epoch: number;
  /** The lineage that the epoch belongs to. Homes from before `Level.homeLineages` have none. */
  readonly line?: string | undefined;
  /**
   * The link that last wrote the keys. A link is named after its source, so that is normally the
   * last name in `via`, and this field is absent. It is needed while `via` is empty, such as after
   * news of a move.
   */
  readonly link?: string | undefined;
  /**
   * Set for a link added without REPLACE, until a scan has confirmed that it won't overwrite any
   * keys.
   */
  readonly keepsKeys?: true | undefined;
  /**
   * The clusters that our copies come through, starting with the home and ending with our source.
   */
  readonly via: readonly string[];
  /**
   * Set in the previous home until it starts copying from the new one. It still has all the keys,
   * so it keeps sending them to its readers.
   */
  readonly isLast?: true;
  /**
   * Set in a cluster that has taken over: the log index at which it had all the previous home's
   * changes.
   */
  readonly since?: number;
  /**
   * Set in a restored home: the links that have yet to confirm that the home hasn't moved since the
   * backup. Until they have, clients can't write the keys.
   */
  readonly unconfirmed?: readonly string[] | undefined;
}

const isCount = (found: unknown) => Number.isSafeInteger(found) && (found as number) >= 0;

export function isHome(found: unknown): found is Home {
  if (typeof found !== 'object' || found === null) return false;
  const { home, epoch, via, isLast, since } = found as Record<keyof Home, unknown>;
  if (!isName(home) || !isCount(epoch) || !Array.isArray(via) || !via.every(isName)) return false;
  return (isLast === undefined || isLast === true) && (since === undefined || isCount(since));
}

/** Parses a home setting. Returns null if it isn't valid. */
export function homeIn(value: string): Home | null {
  const found = jsonIn(value);
  return isHome(found) ? found : null;
}

export function homeText(found: Home): string {
  const { home, epoch, via, isLast, since, line, link, keepsKeys, unconfirmed } = found;
  return jsonText({ home, epoch, via, isLast, since, line, link, keepsKeys, unconfirmed });
}

export interface LinkedPrefix extends Home {
  readonly prefix: Uint8Array;
  /** The addresses of the home, or null if this cluster has no link from it. */
  readonly servers: string | null;
}

function isUnder(
  prefixes: readonly LinkedPrefix[],
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  for (const { prefix } of prefixes) if (startsWith(bytes, start, end, prefix)) return true;
  return false;
}

export class Homes {
  /** The linked prefixes whose home is this cluster. */
  here: readonly LinkedPrefix[] = [];
  /** The prefixes whose keys only another cluster may write. */
  elsewhere: readonly LinkedPrefix[] = [];
  /** The prefixes in `here` that are waiting for a link to confirm their home. */
  unconfirmed: readonly LinkedPrefix[] = [];

  /** Reloads the homes from the settings. Call this whenever one of them has changed. */
  use(settings: SharedSettingsMap): void {
    const ownName = settings.get(ownNameSetting) ?? '';
    const links = new Map(
      settings.startingWith(linkPrefix).map(([name, text]) => [name, jsonIn(text)]),
    );
    const linked = settings.startingWith(homePrefix).flatMap(([name, value]) => {
      const home = homeIn(value);
      if (home === null) return [];
      const link = links.get(linkPrefix + home.home) ?? null;
      const servers = (link as { servers?: string } | null)?.servers ?? null;
      return [{ ...home, prefix: decodePrefix(name.slice(homePrefix.length)), servers }];
    });
    this.here = linked.filter(({ home }) => home === ownName);
    this.elsewhere = linked.filter(({ home }) => home !== ownName);
    this.unconfirmed = this.here.filter(({ unconfirmed }) => Array.isArray(unconfirmed));
  }

  isHere(bytes: Uint8Array, start: number, end: number): boolean {
    return isUnder(this.here, bytes, start, end);
  }

  /** Returns whether the key is a copy, which only a link writes. */
  isElsewhere(bytes: Uint8Array, start: number, end: number): boolean {
    return isUnder(this.elsewhere, bytes, start, end);
  }
}
