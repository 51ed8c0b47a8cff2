/**
 * Answers commands for other shards before they reach the log, and holds those whose slot is being
 * handed over. This node may lag, so the state machine checks each command again (slot-guard.ts).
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
  // The name of an index has the slot of its keys.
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
  /** Has a 1 for each slot whose commands wait. */
  private held = slotTable([]);
  /** The monotonic time at which each open hand-over was first seen, by its step. */
  private handOvers = new Map<string, number>();
  private readonly tlsAddresses = new Map<string, string>();

  constructor(private readonly parts: Pick<Server, 'group' | 'clock' | 'clientScheduler'>) {}

  /** Call it after each change of the state. */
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
    if (refusal === null || slot < 0) return refuse(refusal);
    if (this.held[slot] === 1 && !client.hasLeft) return this.hold(client);
    // The log may have the answer to an earlier attempt. Otherwise it stores MOVED as the answer.
    if (args.attempt !== null) return null;
    // A client would follow MOVED without its watches. So EXEC fails as if a key had changed.
    const { queued, watchCount } = client.session;
    if (queued !== null && watchCount > 0 && spec.kind !== 'local') return null;
    return { kind: isMoved(refusal) ? 'moved' : 'refused', error: refusal };
  }

  private hold(client: Client): Diversion | null {
    const { clock, clientScheduler } = this.parts;
    const sinceMs = Math.max(...this.handOvers.values());
    if (clock.monotonicMs() - sinceMs > shardLimits.heldCommandMsMax) return refuse(heldTooLong);
    clientScheduler.park(client);
    return wait;
  }

  movedWithTls(error: string): string {
    if (!isMoved(error)) return error;
    return error.replace(/\S+$/, (address) => this.tlsAddresses.get(address) ?? address);
  }
}

/** Returns NO_SLOT if EXEC finds its reply itself: it aborts, or it checks watched keys first. */
function slotOfTransaction({ session }: Client, { attempt }: Args): number {
  const { queued, dirty, isRedirected, watchCount } = session;
  if (queued === null || dirty || watchCount > 0) return NO_SLOT;
  if (isRedirected && attempt === null) return NO_SLOT;
  return Array.from(queued, ({ spec, args }) => slotOfCommand(spec, args)).reduce(
    commonSlot,
    NO_SLOT,
  );
}
