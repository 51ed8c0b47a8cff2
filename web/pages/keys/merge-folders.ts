/** Adds up the folders of all shards. */
import type { Folder, Folders } from '../../../src/features/http/shapes/keys.js';
import { byBytes } from './merge-rows.js';

/** A shard names only its largest folders, so a small one may have further keys among the rest. */
export function mergeFolders(all: readonly Folders[]): Folders {
  if (all.length === 1) return all[0]!;
  const byName = new Map<string, Folder>();
  for (const { name, keys, bytes } of all.flatMap(({ folders }) => folders)) {
    const known = byName.get(name) ?? { keys: 0, bytes: 0 };
    byName.set(name, { name, keys: known.keys + keys, bytes: known.bytes + bytes });
  }
  const sum = (field: 'moreKeys' | 'moreBytes' | 'ownKeys' | 'ownBytes') =>
    all.reduce((total, each) => total + each[field], 0);
  return {
    folders: [...byName.values()].sort((one, other) => byBytes(one.name, other.name)),
    // The shards may have the same further folders or different ones, so this is the least number.
    moreFolders: Math.max(...all.map(({ moreFolders }) => moreFolders)),
    moreKeys: sum('moreKeys'),
    moreBytes: sum('moreBytes'),
    ownKeys: sum('ownKeys'),
    ownBytes: sum('ownBytes'),
  };
}
