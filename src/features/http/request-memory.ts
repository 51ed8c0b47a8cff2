/**
 * The memory that one HTTP request has reserved in the budget of all clients: for its body, and for
 * the replies that it collects. It is released when the answer has been sent.
 */
import type { Client } from '../../server/clients/client.js';
import { budgetLimits } from '../../server/clients/memory/limits.js';
import { Account, type AccountOwner, type Pool } from '../../server/clients/memory/pool.js';

export class RequestMemory implements AccountOwner {
  private readonly account = new Account(this);
  private bodyBytes = 0;
  private readonly waiting = new Set<() => void>();

  constructor(
    private readonly pool: Pool,
    private readonly caller: { readonly client: Client },
  ) {}

  get isWaitingForNode(): boolean {
    return this.caller.client.isWaitingForNode;
  }

  get isWaiting(): boolean {
    return this.account.wanted > 0;
  }

  /** The part of the reservation that is in use. */
  get bytes(): number {
    return Math.min(this.account.filled, this.account.reserved);
  }

  /**
   * Resolves when there is memory for a body of which `filled` bytes have arrived, or when the
   * request has ended.
   */
  reserveBody(bytes: number, filled: number): Promise<void> {
    this.bodyBytes = filled;
    return new Promise((resolve) => {
      if (this.reserve(bytes, filled, resolve)) resolve();
    });
  }

  /** Returns whether there is memory for these replies. If not, `retry` is called later. */
  reserveReplies(bytes: number, filled: number, retry: () => void): boolean {
    return this.reserve(this.bodyBytes + bytes, this.bodyBytes + filled, retry);
  }

  private reserve(bytes: number, filled: number, later: () => void): boolean {
    if (bytes <= budgetLimits.allowanceBytes || this.caller.client.closed) return true;
    if (!this.isWaiting && this.pool.reserve(this.account, bytes, filled)) return true;
    this.waiting.add(later);
    return false;
  }

  memoryGranted(): void {
    for (const run of this.waiting) run();
    this.waiting.clear();
  }

  release(): void {
    this.bodyBytes = 0;
    this.pool.release(this.account);
    this.memoryGranted();
  }
}
