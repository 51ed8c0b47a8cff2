/**
 * Converts between the shared settings and the `PrefixState` that the rules in lines.ts work on.
 */

import { homePrefix, homeText, jsonIn, jsonText } from '../../statemachine/api/links.js';
import {
  type Caller,
  isPending,
  type PrefixState,
  sourceLinkOf,
  withHomeSettled,
} from './lines.js';
import type { SettingChange } from './link-changes.js';
import type { LinkRequest } from './link-messages.js';
import {
  homesIn,
  linksIn,
  originsPrefix,
  ownName,
  pastPrefix,
  readersIn,
  type Settings,
} from './link-settings.js';
import type { PrefixStates } from './nesting.js';

/** Returns a function that gives the state of any prefix. `own` is the name of this cluster. */
export function prefixStatesIn(
  settings: Settings,
  own = ownName(settings) ?? '',
): (prefix: string) => PrefixState {
  const [homes, links, readers] = [homesIn(settings), [...linksIn(settings)], readersIn(settings)];
  // Releases up to 0.5.0 stored links without a home, which become pending ones here.
  return (prefix) =>
    withHomeSettled({
      own,
      home: homes.get(prefix) ?? null,
      links: links.flatMap(([name, link]) => (link.prefixes.includes(prefix) ? [name] : [])).sort(),
      readers: readers.flatMap(({ name, prefixes }) =>
        Object.hasOwn(prefixes, prefix) ? [name] : [],
      ),
      past: jsonIn(settings.clusterSetting(pastPrefix + prefix) ?? '') ?? {},
      origins: (jsonIn(settings.clusterSetting(originsPrefix + prefix) ?? '') ??
        undefined) as PrefixState['origins'],
    });
}

export function allPrefixStates(settings: Settings): PrefixStates {
  const prefixStateOf = prefixStatesIn(settings);
  return new Map([...homesIn(settings).keys()].map((prefix) => [prefix, prefixStateOf(prefix)]));
}

/** Returns the settings that store a prefix's state, except for its links and readers. */
export function settingsOf(
  prefix: string,
  { home, past, origins }: PrefixState,
): readonly SettingChange[] {
  const pastText = jsonText(past);
  return [
    [homePrefix + prefix, home === null ? '' : homeText(home)],
    [pastPrefix + prefix, pastText === '{}' ? '' : pastText],
    [originsPrefix + prefix, origins === undefined ? '' : jsonText(origins)],
  ];
}

/** Returns the prefixes whose keys this link currently supplies. */
export function prefixesOf(settings: Settings, link: string): readonly string[] {
  const prefixStateOf = prefixStatesIn(settings);
  const linked = linksIn(settings).get(link)?.prefixes ?? [];
  return linked.filter((prefix) => sourceLinkOf(prefixStateOf(prefix)) === link);
}

/**
 * Extracts what a connecting reader says about one prefix: which home it knows, and whether it
 * wants the keys or only news about the home.
 */
export function callerOf({ reader, homes, prefixes }: LinkRequest, prefix: string): Caller {
  const home = Object.hasOwn(homes, prefix) ? homes[prefix]! : null;
  return {
    name: reader,
    home: isPending(home) ? null : home,
    wantsKeys: prefixes.includes(prefix),
  };
}
