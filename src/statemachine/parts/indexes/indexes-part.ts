/**
 * What the state knows of search: the definitions of indexes and their size are shared settings.
 * As in Redis, a flush deletes the definitions. Each node derives the indexes themselves.
 */
import type { DatabaseWatcher } from '../../specs/command-spec.js';
import type { Part } from '../part.js';
import type { SharedSettingsMap } from '../shared-settings.js';

/** No node logs these settings below `indexesLevel`. */
export const indexPrefix = 'index:';
export const indexBytesSetting = 'search-bytes';

/** The keys keep this share of maxmemory, however large the indexes are. */
const keysShareMin = 1 / 32;

export class IndexDefinitions implements DatabaseWatcher {
  /** Increases when this part changes the settings. It is no part of the state. */
  version = 0;
  /** The definitions that the running script has deleted; null if no script has begun to write. */
  private deleted: (readonly [string, string])[] | null = null;

  constructor(private readonly settings: SharedSettingsMap) {}

  /** Returns what the indexes leave of maxmemory. */
  limitOfKeys(maxmemory: number): number {
    const left = maxmemory - Number(this.settings.get(indexBytesSetting));
    return Math.max(left, Math.ceil(maxmemory * keysShareMin));
  }

  flushed(database: number | null): void {
    if (database !== null && database !== 0) return;
    for (const definition of this.settings.startingWith(indexPrefix)) {
      this.settings.set(definition[0], '');
      this.deleted?.push(definition);
      this.version++;
    }
  }

  /** The indexes stay with database 0. */
  swapped(): void {}

  beginUndoable(): void {
    this.deleted = [];
  }

  keepChanges(): void {
    this.deleted = null;
  }

  undoChanges(): void {
    for (const [name, text] of this.deleted!) this.settings.set(name, text);
    this.deleted = null;
  }
}

export const indexesPart: Part<IndexDefinitions> = {
  commands: [],
  create: ({ settings }) => new IndexDefinitions(settings),
  databaseWatcher: (definitions) => definitions,
};
