/**
 * Keeps one outgoing connection to a peer open. When it closes, the link redials, trying each of
 * the peer's addresses in turn. The first retry is immediate, and later ones use exponential
 * backoff. That way, a restart is noticed quickly, but a peer that refuses this node isn't dialed
 * constantly.
 */
import type { Clock } from '../ports.js';
import type { PeerConnection } from './peer-connection.js';

export interface PeerLinkOptions {
  readonly clock: Clock;
  readonly reconnectMinMs: number;
  readonly reconnectMaxMs: number;
  /** Returns a number in [0, 1) for jitter, so that nodes don't all redial at the same time. */
  readonly random: () => number;
  readonly dial: (address: string) => PeerConnection;
}

export class PeerLink {
  #addresses: readonly string[];
  /** The index of the address that is dialed now or was dialed last. */
  #at = 0;
  readonly #options: PeerLinkOptions;
  #connection: PeerConnection | null = null;
  #openedAtMs: number | null = null;
  /** Attempts since the last connection that stayed open for a while. */
  #tries = 0;
  #cancelWait: (() => void) | null = null;
  #closed = false;

  /** The addresses are tried in order, so put the most likely one first. */
  constructor(addresses: readonly string[], options: PeerLinkOptions) {
    this.#addresses = addresses;
    this.#options = options;
  }

  get address(): string {
    return this.#addresses[this.#at]!;
  }

  /**
   * Returns whether this link can stay in use now that the peer has these addresses. It can if they
   * are unchanged, or if it's connected to one of them, in which case it adopts the new list.
   */
  tryUpdateAddresses(addresses: readonly string[]): boolean {
    if (addresses.join() === this.#addresses.join()) return true;
    const at = addresses.indexOf(this.address);
    if (this.#openedAtMs === null || at < 0) return false;
    this.#addresses = addresses;
    this.#at = at;
    return true;
  }

  dial(): void {
    this.#cancelWait = null;
    if (!this.#closed) this.#connection = this.#options.dial(this.address);
  }

  owns(connection: PeerConnection): boolean {
    return this.#connection === connection;
  }

  opened(): void {
    this.#openedAtMs = this.#options.clock.monotonicMs();
  }

  /** Called when the connection of this link was closed. */
  ended(): void {
    this.#connection = null;
    if (this.#closed) return;
    if (this.#openedAtMs === null) this.#at = (this.#at + 1) % this.#addresses.length;
    const delayMs = this.#delayMs();
    this.#openedAtMs = null;
    this.#cancelWait = this.#options.clock.after(delayMs, () => this.dial());
  }

  /** Closes the connection and cancels a pending attempt. */
  close(reason: string): void {
    this.#closed = true;
    this.#cancelWait?.();
    this.#connection?.frames.close(reason);
  }

  #delayMs(): number {
    const { clock, reconnectMinMs, reconnectMaxMs, random } = this.#options;
    // A peer that accepts the hello and then closes the connection must not be dialed in a tight
    // loop.
    const held = this.#openedAtMs !== null && clock.monotonicMs() - this.#openedAtMs;
    if (held !== false && held >= reconnectMaxMs) this.#tries = 0;
    const tries = this.#tries++;
    if (tries === 0) return 0;
    const delayMs = Math.min(reconnectMaxMs, reconnectMinMs * 2 ** Math.min(tries - 1, 30));
    return delayMs * (0.5 + random() / 2);
  }
}
