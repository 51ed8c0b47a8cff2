/**
 * The replicated state of search indexes. Only their definitions and total size are replicated, as
 * shared settings, and each node builds the indexes itself. As in Redis, a flush deletes the
 * definitions.
 */

import { Level } from '../../../levels.js';
import { slotOf } from '../../bytes/hash-slot.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import type { DatabaseWatcher, WriteSpec } from '../../specs/command-spec.js';
import { noCheck, oneKey, withKeyUses, writeSpec } from '../../specs/spec-helpers.js';
import type { Part } from '../part.js';
import type { SharedSettingsMap } from '../shared-settings.js';

/**
 * The names of the settings for definitions and size. They aren't used below `Level.searchIndexes`.
 */
export const indexPrefix = 'index:';
export const indexBytesSetting = 'search-bytes';

const settingOfIndex = (name: string) => indexPrefix + encodeURIComponent(name);
export const indexNameOf = (setting: string) =>
  decodeURIComponent(setting.slice(indexPrefix.length));

/** With shards, an index belongs to the hash slot of its name, and moves with it. */
export function slotOfIndex(name: string): number {
  return slotOf(latin1Bytes(name), 0, name.length);
}

/** Keys always get at least this fraction of `maxmemory`, however large the indexes are. */
const keysShareMin = 1 / 32;

export class IndexDefinitions implements DatabaseWatcher {
  /** Increases when replace() or flushed() changes a definition. It isn't replicated. */
  version = 0;
  /** The definitions that were deleted since each savepoint. */
  private readonly deleted: (readonly [string, string])[][] = [];

  constructor(private readonly settings: SharedSettingsMap) {}

  /** Returns how much of `maxmemory` is left for keys after the indexes. */
  limitOfKeys(maxmemory: number): number {
    const left = maxmemory - Number(this.settings.get(indexBytesSetting));
    return Math.max(left, Math.ceil(maxmemory * keysShareMin));
  }

  /**
   * A compare-and-swap: replaces an index's definition with `text` if it is currently `expected`,
   * and otherwise returns false. An empty string means that the index doesn't exist.
   */
  replace(name: string, expected: string, text: string): boolean {
    if ((this.settings.get(settingOfIndex(name)) ?? '') !== expected) return false;
    this.settings.set(settingOfIndex(name), text);
    this.version++;
    return true;
  }

  /** Returns the names and definitions of the indexes in some hash slots. */
  inSlots(isWanted: (slot: number) => boolean): readonly (readonly [string, string])[] {
    return this.settings
      .startingWith(indexPrefix)
      .map(([setting, text]) => [indexNameOf(setting), text] as const)
      .filter(([name]) => isWanted(slotOfIndex(name)));
  }

  flushed(database: number | null): void {
    if (database !== null && database !== 0) return;
    for (const definition of this.settings.startingWith(indexPrefix)) {
      this.settings.set(definition[0], '');
      for (const since of this.deleted) since.push(definition);
      this.version++;
    }
  }

  /** SWAPDB changes nothing here, because indexes always belong to database 0. */
  swapped(): void {}

  beginUndoable(): void {
    this.deleted.push([]);
  }

  keepChanges(): void {
    this.deleted.pop();
  }

  undoChanges(): void {
    for (const [name, text] of this.deleted.pop()!) this.settings.set(name, text);
  }
}

/**
 * INDEX-SET takes the arguments of `IndexDefinitions.replace`, and replies with its result. The
 * index name counts as a key, so a shard refuses the command unless it serves that slot. Stored
 * entries may have a fourth argument, which is ignored.
 */
export const indexSetSpec: WriteSpec = {
  ...writeSpec(
    474,
    'index-set',
    -4,
    {
      keys: withKeyUses(oneKey, 'RO'),
      group: 'server',
      flags: ['fast', 'noscript', 'no_multi'],
      since: '7.2.4',
      level: Level.searchIndexes,
      summary: 'Creates or deletes the definition of an index.',
    },
    noCheck,
    ({ parts }, args, reply) => {
      const definitions = parts.get(IndexDefinitions);
      reply.integer(Number(definitions.replace(args.text(1), args.text(2), args.text(3))));
    },
  ),
  container: 'tgcache',
};

export const indexesPart: Part<IndexDefinitions> = {
  commands: [indexSetSpec],
  create: ({ settings }) => new IndexDefinitions(settings),
  databaseWatcher: (definitions) => definitions,
};
