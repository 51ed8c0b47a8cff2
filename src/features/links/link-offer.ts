/**
 * Computes a source's offer, which is its answer to the `TGCACHE LINK-READ OPEN` with which a
 * reader begins: the prefixes that it will send, those that it refuses, and their homes. The rules
 * are in lines.ts.
 */

import type { Home } from '../../statemachine/api/links.js';
import { linkLimits } from './limits.js';
import { offerTo, type Reason, refusalOf } from './lines.js';
import { type LinkRequest, type Opened, originsIn } from './link-messages.js';
import type { Settings } from './link-settings.js';
import { originsFor, ringIn } from './nesting.js';
import { allPrefixStates, callerOf, prefixStatesIn } from './prefix-states.js';

export type Offer = Pick<Opened, 'served' | 'homes' | 'refused' | 'origins'>;

export function originsOf(
  settings: Settings,
  prefixes: readonly string[],
  reader: string,
): Offer['origins'] {
  const all = allPrefixStates(settings);
  const found = prefixes.map(
    (prefix) =>
      [prefix, originsFor(all, prefix, reader).slice(0, linkLimits.linkPrefixesMax)] as const,
  );
  return Object.fromEntries(found.filter(([, origins]) => origins.length > 0));
}

export function offerOf(settings: Settings, asked: LinkRequest): Offer {
  const prefixStateOf = prefixStatesIn(settings);
  const homes = new Map<string, Home>();
  const refused = new Map<string, Reason>();
  const origins = originsOf(settings, asked.linked, asked.reader);
  for (const prefix of asked.linked) {
    const [state, caller] = [prefixStateOf(prefix), callerOf(asked, prefix)];
    const reason = refusalOf(state, caller);
    if (reason !== null) refused.set(prefix, reason);
    if (reason !== null || state.home === null || !state.readers.includes(caller.name)) continue;
    const home = offerTo(state, caller);
    const isRing = ringIn(originsIn({ origins }, prefix), prefix, caller.name) !== undefined;
    homes.set(prefix, isRing ? { ...home, via: [] } : home);
  }
  return {
    served: asked.prefixes.filter((prefix) => (homes.get(prefix)?.via.length ?? 0) > 0),
    homes: Object.fromEntries(homes),
    refused: Object.fromEntries(refused),
    origins,
  };
}

/**
 * Returns true if a connection can continue under the new offer. Homes may move within their
 * lineage.
 */
export function areAlike(one: Offer, other: Offer): boolean {
  const termsOf = ({ served, homes, refused, origins }: Offer) =>
    JSON.stringify([
      served,
      refused,
      origins,
      Object.values(homes).map(({ line }) => line),
      // A reader stores origins together with their home, so it must reconnect if such a home
      // moves.
      Object.keys(origins).map((prefix) => homes[prefix]?.home),
    ]);
  return termsOf(one) === termsOf(other);
}
