/**
 * Gives the links' log commands access to their shared settings. Unlike other settings, these are
 * changed by commands, because a link's position must change atomically with the keys that it has
 * copied.
 */
import { Level } from '../../../levels.js';
import { encodePrefix } from '../../bytes/prefixes.js';
import type { Keyspace } from '../../keyspace/keyspace.js';
import type { SharedSettingsMap } from '../shared-settings.js';
import { Homes, homePrefix, homeText, linkPrefix } from './homes.js';
import { jsonIn } from './stored-texts.js';

/** A link's position is stored in the setting `link-position:NAME`. */
export const positionPrefix = 'link-position:';

export class LinkState {
  readonly homes = new Homes();
  /**
   * Counts changes to the settings, so that the node knows when to reload them. Updates to
   * positions don't count, because they come with every batch of copied keys.
   */
  version = 0;

  constructor(
    private readonly settings: SharedSettingsMap,
    private readonly keyspace: Pick<Keyspace, 'level' | 'shared' | 'protections'>,
  ) {
    this.readHomes();
  }

  /** Returns an empty string if there is no such setting. */
  get(name: string): string {
    return this.settings.get(name) ?? '';
  }

  set(name: string, value: string): void {
    this.settings.set(name, value);
    if (name.startsWith(positionPrefix) && value !== '') return;
    this.version++;
    const copied = this.homes.elsewhere.length;
    this.readHomes();
    // If we no longer copy some prefix, its keys are now our own.
    if (this.homes.elsewhere.length < copied) this.keyspace.protections.exemptProtectedKeys();
  }

  /**
   * Marks the homes here that have paused links as unconfirmed. Call it when this state starts a
   * new cluster: a home may have moved in the lost part of the log, and a paused link can't tell.
   */
  doubtHomes(): void {
    if (this.keyspace.level < Level.confirmedHomes) return;
    const links = this.settings.startingWith(linkPrefix);
    for (const home of this.homes.here) {
      const prefix = encodePrefix(home.prefix);
      const unconfirmed = links.flatMap(([name, text]) => {
        const link: { isPaused?: boolean; prefixes?: readonly string[] } | null = jsonIn(text);
        return link?.isPaused && link.prefixes?.includes(prefix)
          ? name.slice(linkPrefix.length)
          : [];
      });
      if (unconfirmed.length > 0) this.set(homePrefix + prefix, homeText({ ...home, unconfirmed }));
    }
  }

  private readHomes(): void {
    const { homes, keyspace } = this;
    homes.use(this.settings);
    keyspace.shared.originals = homes.here.map(({ prefix }) => prefix);
    keyspace.shared.copies = homes.elsewhere.map(({ prefix }) => prefix);
  }
}
