/**
 * The homes of linked prefixes. Keys under a prefix may only be written in one cluster, its home.
 * Others have copies, which a link writes (link-commands.ts). The homes are shared settings, so
 * each node refuses the same writes when it applies them.
 */
import { decodePrefix, startsWith } from '../../bytes/prefixes.js';
import type { SharedSettingsMap } from '../shared-settings.js';
import { isName, jsonIn, jsonText } from './stored-texts.js';

/** The setting with the name of this cluster among those that are linked. */
export const ownNameSetting = 'link-name';
/** The settings with the home of each prefix begin with this. Their names end with the prefix. */
export const homePrefix = 'link-home:';
/**
 * The settings that describe the links begin with this. Their values are JSON, of which only the
 * field `servers` is used here.
 */
export const linkPrefix = 'link:';

/** The setting that counts the changes of links and homes. Each of them depends on the last. */
export const versionSetting = 'link-version';

export const nextVersion = (version: string) => String(Number(version) + 1);

export interface Home {
  /** The name of the cluster in which the keys may be written. */
  readonly home: string;
  /**
   * Increases when the home moves. The highest one of a line counts. It is 0 while a link has not
   * learned the home, and `home` is its source then.
   */
  readonly epoch: number;
  /** The history to which the epoch belongs. Homes from before `Level.homeLineages` have none. */
  readonly line?: string | undefined;
  /** The link that wrote the keys last, while `via` does not say so. */
  readonly link?: string | undefined;
  /** True until a link that was added without REPLACE has found no key that it would replace. */
  readonly keepsKeys?: true | undefined;
  /** The clusters through which the copies come, from the home to the one before this. */
  readonly via: readonly string[];
  /**
   * True in the last home, until its copies come from the next one: it still has all keys, and
   * passes them on.
   */
  readonly isLast?: true;
  /**
   * In a cluster that has taken over: the log index at which it had all changes of the last home.
   */
  readonly since?: number;
}

const isCount = (found: unknown) => Number.isSafeInteger(found) && (found as number) >= 0;

export function isHome(found: unknown): found is Home {
  if (typeof found !== 'object' || found === null) return false;
  const { home, epoch, via, isLast, since } = found as Record<keyof Home, unknown>;
  if (!isName(home) || !isCount(epoch) || !Array.isArray(via) || !via.every(isName)) return false;
  return (isLast === undefined || isLast === true) && (since === undefined || isCount(since));
}

/** Returns the home that a setting describes, or null if it describes none. */
export function homeIn(value: string): Home | null {
  const found = jsonIn(value);
  return isHome(found) ? found : null;
}

export function homeText({ home, epoch, via, isLast, since, line, link, keepsKeys }: Home): string {
  return jsonText({ home, epoch, via, isLast, since, line, link, keepsKeys });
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
  /** The prefixes whose keys other clusters copy from this one. */
  here: readonly LinkedPrefix[] = [];
  /** The prefixes whose keys only another cluster may write. */
  elsewhere: readonly LinkedPrefix[] = [];

  /** Reads the settings again. Call it when one of them has changed. */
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
  }

  /** Returns whether clients of this cluster may write the key, although its prefix is linked. */
  isHere(bytes: Uint8Array, start: number, end: number): boolean {
    return isUnder(this.here, bytes, start, end);
  }

  /** Returns whether the key is a copy, which only a link writes. */
  isElsewhere(bytes: Uint8Array, start: number, end: number): boolean {
    return isUnder(this.elsewhere, bytes, start, end);
  }
}
