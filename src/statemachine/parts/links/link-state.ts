/**
 * The shared settings of links. Unlike other settings, commands of the log change them, because the
 * position of a link must change together with the keys that it has copied.
 */
import type { Keyspace } from '../../keyspace/keyspace.js';
import type { SharedSettingsMap } from '../shared-settings.js';
import { Homes } from './homes.js';

/**
 * The settings with the position of each link begin with this. Nodes do not have to look at them
 * again after each change.
 */
export const positionPrefix = 'link-position:';

export class LinkState {
  readonly homes = new Homes();
  /** Number of changes except those of positions. */
  version = 0;

  constructor(
    private readonly settings: SharedSettingsMap,
    private readonly keyspace: Pick<Keyspace, 'shared' | 'exemptProtectedKeys'>,
  ) {
    this.readHomes();
  }

  /** Returns an empty text if there is no such setting. */
  get(name: string): string {
    return this.settings.get(name) ?? '';
  }

  /** An empty value removes the setting. */
  set(name: string, value: string): void {
    this.settings.set(name, value);
    if (name.startsWith(positionPrefix) && value !== '') return;
    this.version++;
    const copied = this.homes.elsewhere.length;
    this.readHomes();
    if (this.homes.elsewhere.length < copied) this.keyspace.exemptProtectedKeys();
  }

  private readHomes(): void {
    const { homes, keyspace } = this;
    homes.use(this.settings);
    keyspace.shared.originals = homes.here.map(({ prefix }) => prefix);
    keyspace.shared.copies = homes.elsewhere.map(({ prefix }) => prefix);
  }
}
