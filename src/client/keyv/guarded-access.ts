/**
 * Implements `guardFills`. Keyv doesn't say which `get` a `set` belongs to, or whether it belongs
 * to one at all. So a `set` uses the ticket from its key's oldest *open* miss, which is a `get`
 * that found nothing and hasn't been followed by a `set` yet. That is safe whichever miss it
 * belongs to, because an invalidation after any of those misses also revokes the oldest ticket.
 */

import { monotonicMs } from '../clock.js';
import { checkName } from '../names.js';
import { Lookup } from '../near/fills/lookup.js';
import type { Ticket } from '../near/fills/ticket.js';
import { noRequest } from '../no-request.js';
import { clearTimeout, setTimeout, type Timer } from '../timers.js';
import type { Access, PlainAccess } from './access.js';
import { hasValue, isEquivalent } from './envelope.js';
import { Misses, missMsMax } from './misses.js';

/** Limits on tickets, and on keys with open misses. At a limit, the oldest tenth is dropped. */
export const openMax = { tickets: 10_000, keys: 100_000 };
/** How long a ticket is kept if no `set` uses it. */
const ticketMsMax = 60_000;

/** A ticket that is waiting for a `set`, with the lookup that issued it and its expiry timer. */
interface Held {
  readonly lookup: Lookup<string>;
  readonly ticket: Ticket<string>;
  readonly expiry: Timer;
}

export class GuardedAccess implements Access {
  private readonly misses = new Map<string, Misses>();
  private readonly tickets = new Map<string, Held>();
  /** Until this time, any `set` may belong to a miss that was dropped because of `openMax.keys`. */
  private overflowUntilMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly plain: PlainAccess) {}

  async get(key: string): Promise<string | undefined> {
    const { store, counts, staleWhileDisconnected } = this.plain.inner;
    const fresh = store.fresh(key);
    const text = (fresh ?? staleWhileDisconnected(key))?.value as string | undefined;
    if (hasValue(text)) {
      if (fresh !== undefined) counts.hits++;
      return text;
    }
    checkName(key, 'key');
    counts.misses++;
    const misses = this.misses.get(key);
    // The feed doesn't report the deletion of an absent key, so ask the cluster whether an old
    // ticket is still valid.
    if (misses?.areOld) await this.tickets.get(key)?.ticket.confirm();
    if (misses !== undefined && this.tickets.get(key)?.ticket.checkRevoked() !== false) {
      await misses.expireOrDrain();
      if (misses.count === 0 && this.misses.get(key) === misses) this.forget(key);
    }
    return this.lookUp(key);
  }

  async set(key: string, text: string, ttlMs: number | null): Promise<void> {
    const misses = this.misses.get(key);
    const hasOverflow = monotonicMs() < this.overflowUntilMs;
    if (misses === undefined || misses.count === 0) {
      await (hasOverflow ? this.deleteIfDifferent(key, text) : this.plain.set(key, text, ttlMs));
      return;
    }
    if (hasOverflow) this.dropTicket(key);
    const held = this.takeTicket(key);
    misses.answer();
    if (misses.count === 0) this.forget(key);
    if (held !== undefined) {
      const fill = this.fill(key, held, text, ttlMs);
      // Other `set` calls for the same misses have no ticket, so they wait for this fill.
      misses.fill = Promise.allSettled([fill]);
      if (await fill) return;
    } else await misses.fill;
    // A `set` this long after the miss is probably the application changing the value, rather than
    // storing what it loaded. So delete the key even if it is absent, which keeps other processes'
    // running loads from storing an older value.
    if (misses.ageMs >= ticketMsMax) await this.delete(key);
    else if (!(await this.deleteIfDifferent(key, text))) misses.wasRefused = true;
  }

  close(): void {
    for (const key of this.misses.keys()) this.forget(key);
  }

  private async lookUp(key: string): Promise<string | undefined> {
    const { store, settings } = this.plain.inner;
    const lookup = new Lookup(
      { store, key, settings: settings.loads },
      { accepts: ({ value }) => hasValue(value) },
    );
    const result = await lookup.run();
    if (result.kind === 'ticket' && !this.misses.has(key)) this.hold(key, lookup, result.ticket);
    else void lookup.close();
    if (result.kind === 'value') return result.value;
    this.missesOf(key).add();
    return undefined;
  }

  /** Returns true if the text was stored. */
  private async fill(
    key: string,
    { lookup, ticket }: Held,
    text: string,
    ttlMs: number | null,
  ): Promise<boolean> {
    const { store, writes } = this.plain.inner;
    try {
      const bytes = writes.encode(text);
      return (await ticket.fill({ value: store.decode(key, bytes), bytes, ttlMs })) === 'stored';
    } finally {
      void lookup.close();
    }
  }

  /**
   * A refused `set` may have been a real write, so this deletes the key if it has a different
   * value. Returns true if it already has this value. Deleting an equal value or a missing key
   * would let processes undo each other's fills forever.
   */
  private async deleteIfDifferent(key: string, text: string): Promise<boolean> {
    const { store, settings } = this.plain.inner;
    // Without an answer the key may have any value. The deletion then reports the outage.
    const found = await store.reachability.ask(() => store.read(key, settings.loads));
    if (found !== null && found.value === undefined) return false;
    if (hasValue(found?.value) && isEquivalent(found.value, text)) return true;
    await this.delete(key);
    return false;
  }

  private delete(key: string): Promise<void> {
    return this.plain.awaitUnlessDown(this.plain.cache.delete(key));
  }

  private missesOf(key: string): Misses {
    const misses = this.misses.get(key) ?? new Misses();
    // Keep the map ordered by latest miss, so that a busy key isn't dropped in an overflow.
    this.misses.delete(key);
    for (const old of surplusOf(this.misses, openMax.keys)) {
      if (!this.misses.get(old)!.areOld) this.overflowUntilMs = monotonicMs() + missMsMax;
      this.forget(old);
    }
    this.misses.set(key, misses);
    return misses;
  }

  private hold(key: string, lookup: Lookup<string>, ticket: Ticket<string>): void {
    for (const old of surplusOf(this.tickets, openMax.tickets)) this.dropTicket(old);
    const expire = () => setTimeout(() => this.dropTicket(key), ticketMsMax).unref();
    this.tickets.set(key, { lookup, ticket, expiry: noRequest.runInAsyncScope(expire) });
  }

  private takeTicket(key: string): Held | undefined {
    const held = this.tickets.get(key);
    this.tickets.delete(key);
    clearTimeout(held?.expiry);
    return held;
  }

  private dropTicket(key: string): void {
    void this.takeTicket(key)?.lookup.close();
  }

  private forget(key: string): void {
    this.misses.delete(key);
    this.dropTicket(key);
  }
}

function surplusOf(map: ReadonlyMap<string, unknown>, max: number): readonly string[] {
  return map.size < max ? [] : [...map.keys()].slice(0, max / 10);
}
