/** How shared settings are converted to and from the log, for CONFIG SET and for edits alike. */
import type { Group } from '../group/group.js';
import type { GroupReport } from '../group/group-report.js';
import type { SettingPairs, SharedSettings } from '../group/shared-settings.js';
import { keepPrefixes, sharedValue, storedPairs } from '../group/shared-values.js';
import { bytesOfSetting, type SettingsAccess } from '../settings/settings-access.js';
import { decodePrefix, encodePrefix, startsWith } from '../statemachine/api/links.js';
import type { Acl } from './acl/acl.js';
import {
  keyEventsSetting,
  loggedKeyEvents,
  sharedKeyEvents,
} from './commands/key-events-setting.js';

export const passwordSetting = 'requirepass';

export interface ConversionParts {
  readonly acl: Acl;
  readonly report: GroupReport;
  readonly sharedSettings: SharedSettings;
}

interface Conversion {
  /** Returns what the log stores for a normalized value. */
  toLog(parts: ConversionParts, value: string): SettingPairs;
  /** Returns the cluster's value, or null if each node uses its own or the log only has a hash. */
  inForce(parts: ConversionParts): string | null;
  /** Returns false if an edit of the nodes' configuration must leave the log's value alone. */
  followsEdits(parts: ConversionParts): boolean;
}

const usual = (name: string): Conversion => ({
  toLog: (_parts, value) => storedPairs(name, value),
  inForce: ({ sharedSettings }) => sharedValue(sharedSettings, name),
  followsEdits: () => true,
});

/** The shared settings that aren't simply stored under their names. */
const conversions = new Map<string, Conversion>([
  [
    'maxmemory',
    {
      toLog: ({ report }, value) => report.memory.settingsFor(value),
      inForce: ({ report, sharedSettings }) =>
        report.memory.isAuto ? 'auto' : sharedValue(sharedSettings, 'maxmemory'),
      followsEdits: () => true,
    },
  ],
  [
    passwordSetting,
    {
      toLog: ({ acl }, value) => acl.settingsForPassword(bytesOfSetting(value)),
      inForce: () => null,
      followsEdits: ({ acl }) => !acl.hasPasswordFromSetUser,
    },
  ],
  [
    keyEventsSetting,
    {
      toLog: (_parts, value) => sharedKeyEvents(value),
      inForce: ({ sharedSettings }) => loggedKeyEvents(sharedSettings),
      // Until a client sets it, each node simply uses its own value.
      followsEdits: ({ sharedSettings }) => loggedKeyEvents(sharedSettings) !== null,
    },
  ],
]);

/** Returns whether CONFIG SET stores the setting in the log, so that it applies to all nodes. */
export function isShared(settings: SettingsAccess, name: string): boolean {
  return conversions.has(name) || settings.isClusterWide(name);
}

export function conversionOf(name: string): Conversion {
  return conversions.get(name) ?? usual(name);
}

/** Returns a relayed prefix that the new `keep-prefixes` overlaps, which would stop its relays. */
export function overlappedByKept(group: Group, values: ReadonlyMap<string, string>): string | null {
  const kept = (values.get(keepPrefixes) ?? '').split(' ').filter(Boolean).map(decodePrefix);
  if (kept.length === 0) return null;
  const relayed = group.keyspace().relayed.all.map(({ prefix }) => Buffer.from(prefix, 'latin1'));
  const isUnder = (one: Uint8Array, other: Uint8Array) => startsWith(one, 0, one.length, other);
  const found = relayed.find((one) =>
    kept.some((each) => isUnder(one, each) || isUnder(each, one)),
  );
  return found === undefined ? null : encodePrefix(found);
}
