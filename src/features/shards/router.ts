/**
 * Redirects commands for other shards' slots before they reach the log, and makes commands wait
 * while their slot is being handed over. This node's view may be stale, so the state machine checks
 * each command again (slot-guard.ts).
 */

import type { Args } from '../../resp/args.js';
import type { Client } from '../../server/clients/client.js';
import type { ClientCommand } from '../../server/clients/session.js';
import type { Diversion, ShardRouter } from '../../server/extension.js';
import type { LocalSpec } from '../../server/local-spec.js';
import type { Server } from '../../server/server.js';
import {
  commonSlot,
  mapRefusalOf,
  NO_SLOT,
  refusalOfSlot,
  type ShardState,
  slotOfKeys,
  slotTable,
  unite,
} from '../../statemachine/api/shards.js';
import { oneKey, type SpecBase } from '../../statemachine/api/specs.js';
import { shardLimits } from './limits.js';
import { unsupported } from './unsupported.js';

const heldTooLong =
  'CLUSTERDOWN Hash slot not served: it is being moved, and one of the two shards does not answer';

const isMoved = (error: string): boolean => error.startsWith('MOVED ');

export function slotOfCommand(spec: SpecBase & { readonly kind?: string }, args: Args): number {
  // Search commands are routed by the index name, which hashes to the same slot as the index's
  // keys.
  if (spec.name === 'ft.cursor') return slotOfKeys({ keys: oneKey }, args.from(1));
  if (spec.group === 'search' && args.count > 1) return slotOfKeys({ keys: oneKey }, args);
  const channels = spec.kind === 'local' ? (spec as LocalSpec).shardChannels : undefined;
  if (channels === undefined) return slotOfKeys(spec, args);
  return spec.name === 'sunsubscribe' ? NO_SLOT : slotOfKeys({ keys: channels }, args);
}

export const wait: Diversion = { kind: 'wait' };

export function refuse(error: string | null): Diversion | null {
  return error === null ? null : { kind: 'refused', error };
}

export class Router implements ShardRouter {
  mapRefusal: string | null = null;
  /** One byte per slot, which is 1 if commands for that slot must wait. */
  private held = slotTable([]);
  /** The monotonic time at which each handover in progress was first seen, by step. */
  private handOvers = new Map<string, number>();
  private readonly tlsAddresses = new Map<string, string>();

  constructor(private readonly parts: Pick<Server, 'group' | 'clock' | 'clientScheduler'>) {}

  /** Updates the routing tables. Call this after every change to the shard's state. */
  use(state: ShardState): void {
    const { giving, taking, shards } = state;
    this.mapRefusal = mapRefusalOf(state);
    const ready = Object.values(taking).filter(({ phase }) => phase === 'ready');
    const steps = giving?.isGiven ? [giving, ...ready] : ready;
    this.held = slotTable(unite(...steps.map(({ slots }) => slots)));
    const nowMs = this.parts.clock.monotonicMs();
    const names = steps.map(({ step, slots }) => `${step} ${slots[0]}`);
    this.handOvers = new Map(names.map((name) => [name, this.handOvers.get(name) ?? nowMs]));
    this.tlsAddresses.clear();
    for (const { host, port, tls } of shards.flatMap(({ nodes }) => nodes)) {
      if (tls !== null) this.tlsAddresses.set(`${host}:${port}`, `${tls.host}:${tls.port}`);
    }
    this.parts.clientScheduler.wakeSoon();
  }

  route(client: Client, spec: ClientCommand, args: Args): Diversion | null {
    const { shard } = this.parts.group.keyspace().slots;
    if (shard === null) return null;
    const slot = spec.name === 'exec' ? slotOfTransaction(client, args) : slotOfCommand(spec, args);
    if (slot === NO_SLOT) return refuse(unsupported(spec, args));
    const refusal = refusalOfSlot(shard, slot);
    // At this point, a negative slot means that the keys are in several slots (CROSSSLOT).
    if (refusal === null || slot < 0) return refuse(refusal);
    if (this.held[slot] === 1 && !client.hasEndedInput) return this.hold(client);
    // A command that may be a retry (`TGCACHE ONCE`) goes through the log even though its slot
    // isn't served here, because this shard may have stored the reply to an earlier attempt. If
    // there is no such reply, applying the command returns MOVED, and stores that as the reply.
    if (args.attempt !== null) return null;
    // A client that followed MOVED would lose its WATCHes. So the command is queued anyway, and
    // EXEC fails as if a watched key had changed.
    const { queued, watchCount } = client.session;
    if (queued !== null && watchCount > 0 && spec.kind !== 'local') return null;
    return { kind: isMoved(refusal) ? 'moved' : 'refused', error: refusal };
  }

  private hold(client: Client): Diversion | null {
    const { clock, clientScheduler } = this.parts;
    const sinceMs = Math.max(...this.handOvers.values());
    if (clock.monotonicMs() - sinceMs > shardLimits.heldCommandMsMax)
      return { kind: 'refused', error: heldTooLong, isLasting: true };
    clientScheduler.park(client);
    return wait;
  }

  movedWithTls(error: string): string {
    if (!isMoved(error)) return error;
    return error.replace(/\S+$/, (address) => this.tlsAddresses.get(address) ?? address);
  }
}

/**
 * Returns the slot of the queued commands, or NO_SLOT if EXEC must not be redirected. That is the
 * case if it will abort anyway, or if the client has watched keys, because a client that followed
 * MOVED would resend the transaction without its WATCHes.
 */
function slotOfTransaction({ session }: Client, exec: Args): number {
  const { queued, dirty, isRedirected, watchCount } = session;
  if (queued === null || dirty || watchCount > 0) return NO_SLOT;
  if (isRedirected && exec.attempt === null) return NO_SLOT;
  return session
    .commandsOfExec(exec)
    .map(({ spec, args }) => slotOfCommand(spec, args))
    .reduce(commonSlot, NO_SLOT);
}
