/** The functions and settings of this shard, in a form in which shards compare them. */
import { createHash } from 'node:crypto';
import type { SettingPairs } from '../../../group/group.js';
import { commandLimits, evictableQueues, sharedValue } from '../../../group/shared-values.js';
import { Level } from '../../../levels.js';
import type { Server } from '../../../server/server.js';
import { commonSettings, comparable } from '../../../settings/shard-settings.js';

/** Shards send it to each other, so its fields keep their names. */
export interface Setup {
  readonly settings: SettingPairs;
  /** The name of each library, with a digest of its code. */
  readonly libraries: SettingPairs;
  /** The limits of one command. Known from 0.9.0 on. */
  readonly limits?: SettingPairs;
}

export type SetupParts = Pick<Server, 'group' | 'sharedSettings' | 'settings'>;

const digestOf = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 32);
/** A library never changes, but is replaced. */
const libraryDigests = new WeakMap<object, string>();

export function ownSetup(parts: SetupParts): Setup {
  return { ...commonSetup(parts), limits: ownLimits(parts) };
}

function commonSetup({ group, sharedSettings, settings }: SetupParts): Setup {
  const inForce = (name: string) =>
    (settings.isClusterWide(name) ? sharedValue(sharedSettings, name) : null) ??
    settings.redisValue(name) ??
    '';
  // A shard that runs 0.12.0 would report an empty value as a difference from its own settings.
  const isKnown = (name: string) =>
    name !== evictableQueues || group.level >= Level.evictableQueues || inForce(name) !== '';
  return {
    settings: commonSettings.filter(isKnown).map((name) => [name, comparable(name, inForce(name))]),
    libraries: group.state.scripts.store.allLibraries.map((library) => {
      if (!libraryDigests.has(library)) libraryDigests.set(library, digestOf(library.source));
      return [library.name, libraryDigests.get(library)!];
    }),
  };
}

/** A new shard copies these, and the tools compare them. But a change stays in its shard. */
export function ownLimits({ sharedSettings }: Pick<Server, 'sharedSettings'>): SettingPairs {
  return commandLimits.map((name) => [name, sharedSettings.clusterSetting(name) ?? '0']);
}

/** It leaves out the limits and an empty `evictable-queues`, to match older releases' digests. */
export function setupDigest(parts: SetupParts): string {
  const setup = commonSetup(parts);
  const settings = setup.settings.filter(
    ([name, value]) => name !== evictableQueues || value !== '',
  );
  return digestOf(JSON.stringify({ ...setup, settings }));
}
