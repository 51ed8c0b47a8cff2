/**
 * The commands and settings that a shard refuses, because they assume that one cluster has all
 * keys.
 */
import type { Args } from '../../resp/args.js';
import type { LiveSettings } from '../../server/live-settings.js';
import type { SpecBase } from '../../statemachine/api/specs.js';

const noLinks = 'ERR shards cannot have links, because the keys of a prefix are in all of them';
const noReplicas =
  "ERR a server cannot replicate a shard, whose keys may move away: use 'tgcache-node export'";
const noSentinel = 'ERR Sentinel names one master, and shards have several: use a cluster client';

const settingError = (setting: string) =>
  `ERR shards do not work with '${setting}', because clients must see who has which slots`;
const [standalone, allMasters] = ['cluster-enabled no', 'cluster-masters all'];

/**
 * Returns the error for a keyless command that shards don't support, or null if they support it.
 */
export function unsupported({ container, name }: SpecBase, args: Args): string | null {
  if (container === 'sentinel') return noSentinel;
  if (container === 'tgcache') {
    if (name === 'link-read' || (name === 'link' && !args.is(2, 'LIST'))) return noLinks;
    // TGCACHE EDITS streams changes to a server that replicates from this cluster.
    return name === 'edits' ? noReplicas : null;
  }
  for (let at = 2; container === 'config' && name === 'set' && at + 1 < args.count; at += 2) {
    const setting = `${args.text(at)} ${args.text(at + 1)}`.toLowerCase();
    if (setting === standalone || setting === allMasters) return settingError(setting);
  }
  return null;
}

/** Returns why a node with these settings cannot be part of a shard, or null. */
export function unsupportedSetting({ isStandalone, spreadsMasters }: LiveSettings): string | null {
  if (isStandalone) return settingError(standalone);
  return spreadsMasters ? settingError(allMasters) : null;
}
