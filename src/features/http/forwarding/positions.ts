/**
 * Labels positions with their shard. A position is a value that a response contains and a later
 * request sends back, such as an event ID or a scan's cursor. Positions only make sense in the
 * shard that issued them, but a load balancer may send the next request to another shard. So they
 * end with `@` and the first eight digits of the shard's ID.
 */

import { isAlone } from '../../../statemachine/api/shards.js';
import type { Exchange } from '../exchange.js';
import { HttpError } from '../http-error.js';
import { atChosenShard } from './requests.js';

const labelForm = /@[0-9a-f]{8}$/;

const labelOf = ({ id }: { readonly id: string }) => `@${id.slice(0, 8)}`;

/** Returns what this node appends to a position. It is empty until there is a second shard. */
export function ownLabel({ server: { group } }: Exchange): string {
  const { state } = group.state.shards;
  return isAlone(state) ? '' : labelOf(state!);
}

export function withoutLabel(position: string): string {
  return position.replace(labelForm, '');
}

/**
 * Returns the other shard that issued the position, or null if the position is ours or has no
 * label. The name is null if that shard is unknown or has been removed.
 */
function issuerOf({ server }: Exchange, position: string | null) {
  const label = labelForm.exec(position ?? '')?.[0];
  const { state } = server.group.state.shards;
  if (label === undefined || (state !== null && label === labelOf(state))) return null;
  const shard = state?.shards.find((each) => labelOf(each) === label && !each.isRemoved);
  return { name: shard?.name ?? null };
}

/** Throws HttpError with this status if another shard gave out the position. */
export function refuseForeign(exchange: Exchange, position: string | null, status: number): void {
  const issuer = issuerOf(exchange, position);
  if (issuer === null) return;
  const where =
    issuer.name === null ? 'an unknown shard:' : `the shard ${issuer.name}: ask that one, or`;
  throw new HttpError(status, `${position} belongs to ${where} begin again`);
}

/**
 * If another shard issued the position, forwards the request there and returns true. Throws like
 * refuseForeign() if it can't be forwarded.
 */
export async function atIssuer(
  exchange: Exchange,
  position: string | null,
  status: number,
): Promise<boolean> {
  const name = issuerOf(exchange, position)?.name;
  if (name && exchange.shards !== null && !exchange.namesShard)
    return atChosenShard(exchange, name);
  refuseForeign(exchange, position, status);
  return false;
}
