/** What this cluster answers to the request of a link, by the rules of homes (lines.ts). */
import type { Home } from '../../statemachine/api/links.js';
import { offerTo, type Reason, refusalOf } from './lines.js';
import type { LinkRequest, Opened } from './link-messages.js';
import type { Settings } from './link-settings.js';
import { callerOf, standingsIn } from './standings.js';

export type Offer = Required<Pick<Opened, 'served' | 'moved' | 'homes' | 'refused'>>;

export function offerOf(settings: Settings, asked: LinkRequest): Offer {
  const standingOf = standingsIn(settings);
  const [homes, moved] = [new Map<string, Home>(), new Map<string, Home>()];
  const refused = new Map<string, Reason>();
  for (const prefix of asked.linked) {
    const [standing, caller] = [standingOf(prefix), callerOf(asked, prefix)];
    const reason = refusalOf(standing, caller);
    if (reason !== null) refused.set(prefix, reason);
    if (reason !== null || standing.home === null || !standing.readers.includes(caller.name))
      continue;
    const home = offerTo(standing, caller);
    homes.set(prefix, home);
    const isLost = caller.home?.home === caller.name && home.epoch > caller.home.epoch;
    if (isLost && home.home !== caller.name) moved.set(prefix, { ...home, via: [] });
  }
  return {
    served: asked.prefixes.filter((prefix) => (homes.get(prefix)?.via.length ?? 0) > 0),
    moved: Object.fromEntries(moved),
    homes: Object.fromEntries(homes),
    refused: Object.fromEntries(refused),
  };
}

/** Returns whether a connection can go on. Within their lines, homes may move meanwhile. */
export function areAlike(one: Offer, other: Offer): boolean {
  const termsOf = ({ served, homes, refused }: Offer) =>
    JSON.stringify([served, refused, Object.values(homes).map(({ line }) => line)]);
  return termsOf(one) === termsOf(other);
}
