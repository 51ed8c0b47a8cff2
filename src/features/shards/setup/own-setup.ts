/** Summarizes this shard's functions and settings, so that shards can detect when theirs differ. */
import { createHash } from 'node:crypto';
import type { SettingPairs } from '../../../group/shared-settings.js';
import { commandLimits, sharedValue } from '../../../group/shared-values.js';
import type { Server } from '../../../server/server.js';
import { settingsTable } from '../../../settings/settings-table.js';
import { commonSettings, comparable } from '../../../settings/shard-settings.js';

/** Shards send this to each other as JSON, so its fields must not be renamed. */
export interface Setup {
  readonly settings: SettingPairs;
  /** The name of each function library (FUNCTION LOAD), with a digest of its code. */
  readonly libraries: SettingPairs;
  /** The per-command limits. */
  readonly limits: SettingPairs;
}

export type SetupParts = Pick<Server, 'group' | 'sharedSettings' | 'settings'>;

/**
 * The settings that all releases report. Never add to this list. A later setting is only reported
 * once it differs from its default, because a release that doesn't know it would see a difference.
 */
const alwaysReported: ReadonlySet<string> = new Set([
  'databases',
  'default-ttl',
  'keep-prefixes',
  'max-ttl',
  'maxmemory-policy',
  'notify-keyspace-events',
]);
const defaults = new Map(settingsTable.map((setting) => [setting.name, setting.default]));

const digestOf = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 32);
/** A cache of digests. It can't go stale, because a library is replaced rather than modified. */
const libraryDigests = new WeakMap<object, string>();

export function ownSetup(parts: SetupParts): Setup {
  return { ...commonSetup(parts), limits: ownLimits(parts) };
}

function commonSetup({ group, sharedSettings, settings }: SetupParts): Omit<Setup, 'limits'> {
  const inForce = (name: string) =>
    (settings.isClusterWide(name) ? sharedValue(sharedSettings, name) : null) ??
    settings.redisValue(name) ??
    '';
  const isReported = (name: string) =>
    alwaysReported.has(name) || inForce(name) !== defaults.get(name);
  return {
    settings: commonSettings
      .filter(isReported)
      .map((name) => [name, comparable(name, inForce(name))]),
    libraries: group.state.scripts.store.allLibraries.map((library) => {
      if (!libraryDigests.has(library)) libraryDigests.set(library, digestOf(library.source));
      return [library.name, libraryDigests.get(library)!];
    }),
  };
}

/**
 * Returns the settings `command-memory-limit` and `command-work-limit`. A new shard copies them and
 * the command-line tools compare them, but changing one only affects its own shard.
 */
function ownLimits({ sharedSettings }: Pick<Server, 'sharedSettings'>): SettingPairs {
  return commandLimits.map((name) => [name, sharedSettings.clusterSetting(name) ?? '0']);
}

/** Returns a digest of the setup. It omits the limits, which each shard has for itself. */
export function setupDigest(parts: SetupParts): string {
  return digestOf(JSON.stringify(commonSetup(parts)));
}
