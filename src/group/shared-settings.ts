/** The interface to the settings that all nodes share through the log. */

import type { Refusal } from './group.js';

export type SettingPairs = readonly (readonly [string, string])[];

/**
 * The result of changing shared settings. It is null if the change was applied, and 'unknown' if
 * leadership was lost after it was logged. It is 'outdated' if the settings that it was based on
 * have changed, or if the client's permissions may have.
 */
export type SettingOutcome = Refusal | 'unknown' | 'outdated' | null;

/** The names of the shared settings that hold users begin with this. */
export const userPrefix = 'user:';

/** The shared setting that lists the users who are locked out, as JSON. Only shards have it. */
export const blockedUsersSetting = 'blocked-users';

/** Makes changeSettings() a compare-and-swap, as its `fromKnown` argument. */
export const ifUnchanged = true;

/** Receives the names of the settings that changed, or null if the whole state was replaced. */
export type SettingsWatcher = (changed: ReadonlySet<string> | null) => void;

/** Settings that all nodes share and that are stored in the log. They include the users. */
export interface SharedSettings {
  /**
   * Changes all pairs at once and resolves when they are applied. An empty value removes a setting.
   * Without pairs, it resolves when everything that was logged before is applied. With `fromKnown`,
   * the change is applied only if the settings still have the values that are known here now.
   */
  changeSettings(pairs: SettingPairs, fromKnown?: boolean): Promise<SettingOutcome>;
  clusterSetting(name: string): string | null;
  /** Returns all settings whose names begin with `prefix`. */
  clusterSettings(prefix: string): readonly (readonly [string, string])[];
  /** Registers a callback for shared settings that were applied here or came with a snapshot. */
  onSettings(run: SettingsWatcher): void;
  /**
   * How current the settings of this node are after its start: 'loading' while it reads its disk,
   * 'recovered' when it has the state that it had when it stopped, and 'current' when it has also
   * received the state from a leader.
   */
  readonly settingsKnown: 'loading' | 'recovered' | 'current';
}
