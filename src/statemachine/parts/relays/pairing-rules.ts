/** Decides whose proofs a prefix accepts. src/relay/README.md explains the rules. */
import { agreedLimits } from '../../../agreed-limits.js';
import { relayErrors } from '../../../errors.js';
import {
  describeDatabase,
  hasRelay,
  isTentative,
  type Pairing,
  type RelayDeadline,
} from '../../keyspace/state/relay-deadlines.js';
import { unproven } from './deadline-rules.js';

/** What a relay says about its database. */
export interface Identity extends Pick<Pairing, 'id' | 'name' | 'server' | 'watches'> {
  readonly address: string;
}

/** The prefix's new state, and the error for the relay if its report doesn't count. */
interface Verdict {
  readonly deadline: RelayDeadline;
  readonly error: string | null;
}

export const unpairedError = `${relayErrors.unpaired} the prefix isn't paired with a database`;

function newPairing({ id, name, address, server, watches }: Identity): Pairing {
  const addresses = [address];
  return { id, name, addresses, server, watches, lapsesAtMs: null, newUntilMs: 0, rival: null };
}

/** A new address is accepted if it leads to the very server that an accepted one does. */
function accepts(pairing: Pairing, { id, address, server }: Identity): boolean {
  return pairing.id === id && (pairing.addresses.includes(address) || pairing.server === server);
}

/** Updates a pairing with what a relay for the same database has said. */
function updated(pairing: Pairing, { name, address, server, watches }: Identity): Pairing {
  const addresses = pairing.addresses.includes(address)
    ? pairing.addresses
    : [...pairing.addresses, address].slice(-agreedLimits.relayAddressesMax);
  const staysUnknown = pairing.watches === 'unknown' && watches === 'none';
  return { ...pairing, name, addresses, server, watches: staysUnknown ? 'unknown' : watches };
}

/** A tentative pairing whose relay has stopped doesn't stand in the way of a corrected one. */
function isAbandoned(deadline: RelayDeadline, nowMs: number): boolean {
  return isTentative(deadline) && deadline.pairing!.rival === null && !hasRelay(deadline, nowMs);
}

export function judgeReport(deadline: RelayDeadline, relay: Identity, nowMs: number): Verdict {
  const { pairing } = deadline;
  if (pairing === undefined) {
    const watches = relay.watches === 'none' ? 'unknown' : relay.watches;
    const newUntilMs = nowMs + agreedLimits.relayContestMs;
    const first = { ...newPairing({ ...relay, watches }), newUntilMs };
    return { deadline: { ...deadline, pairing: first }, error: null };
  }
  if (accepts(pairing, relay)) {
    // The relay has to look at the keys again well before the lapse, which would expose them.
    const leftMs = (pairing.lapsesAtMs ?? Number.POSITIVE_INFINITY) - nowMs;
    if (leftMs <= agreedLimits.relayLapseMs / 2) return { deadline, error: unpairedError };
    return { deadline: { ...deadline, pairing: updated(pairing, relay) }, error: null };
  }
  if (isAbandoned(deadline, nowMs)) return { deadline, error: unpairedError };
  const error = `${relayErrors.mispaired} ${describeDatabase(pairing)}`;
  if (!isTentative(deadline) && nowMs >= pairing.newUntilMs) return { deadline, error };
  const rival = describeDatabase(newPairing(relay));
  return { deadline: unproven({ ...deadline, pairing: { ...pairing, rival } }), error };
}

/** Pairs a prefix that has nothing to lose, unless another relay was quicker. */
export function pairTentatively(
  old: RelayDeadline | undefined,
  place: Pick<RelayDeadline, 'database' | 'prefix'>,
  relay: Identity,
  nowMs: number,
): RelayDeadline {
  const lapsesAtMs = nowMs + agreedLimits.relayLapseMs;
  if (old !== undefined && isTentative(old) && accepts(old.pairing!, relay))
    return { ...old, pairing: { ...old.pairing!, lapsesAtMs } };
  if (old !== undefined && !isAbandoned(old, nowMs)) return old;
  const pairing = { ...newPairing(relay), lapsesAtMs };
  return { ...unproven({ ...place, pairing }), reportedMs: nowMs };
}

/** Applies an operator's choice. Unless that only changes the addresses, the values are hidden. */
export function pairByChoice(
  old: RelayDeadline | undefined,
  place: Pick<RelayDeadline, 'database' | 'prefix'>,
  relay: Identity,
): { readonly deadline: RelayDeadline; readonly isNew: boolean } {
  if (old?.pairing?.id !== relay.id || old.pairing.rival !== null || isTentative(old))
    return { deadline: unproven({ ...place, pairing: newPairing(relay) }), isNew: true };
  // The database has moved to another server, so the one at the old addresses must not vouch.
  const hasMoved = old.pairing.server !== relay.server;
  const known = hasMoved ? { ...old.pairing, addresses: [] } : old.pairing;
  // The command doesn't know how the relays were started, so it leaves `watches` to them.
  const pairing = { ...updated(known, relay), watches: old.pairing.watches, newUntilMs: 0 };
  return { deadline: { ...old, pairing }, isNew: false };
}

/** Returns true if the proofs of the paired database may move the deadline. */
export function mayRenew({ pairing }: RelayDeadline): boolean {
  return pairing === undefined || (pairing.rival === null && pairing.watches !== 'none');
}

/** Returns the state after a proof. A tentative pairing no longer lapses, but is still new. */
export function proven(deadline: RelayDeadline, untilMs: number, nowMs: number): RelayDeadline {
  if (!isTentative(deadline)) return { ...deadline, untilMs };
  const newUntilMs = nowMs + agreedLimits.relayContestMs;
  return { ...deadline, untilMs, pairing: { ...deadline.pairing!, lapsesAtMs: null, newUntilMs } };
}
