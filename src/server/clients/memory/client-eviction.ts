/**
 * Disconnects clients as a last resort, when their unread output or stalled uploads exceed the
 * budget. The largest go first.
 */

import type { Clock } from '../../../ports.js';
import { budgetLimits } from './limits.js';
import type { AccountOwner, Pool } from './pool.js';

export interface Uploader {
  readonly id: number;
  readonly address: string;
  readonly session: { readonly noEvict: boolean; readonly name: string };
  close(): void;
}

/** The owner of an account in one of the budget's pools. */
export interface EvictableOwner extends AccountOwner {
  /** The client if the node is waiting for it to send the rest of its command. Otherwise null. */
  readonly uploader: Uploader | null;
}

export type ClientPool = Pool<EvictableOwner>;

export interface EvictableClient extends Uploader {
  readonly lastActiveMs: number;
  readonly buffers: { readonly isWaitingForMemory: boolean };
  readonly memory: { readonly streamedBytes: number; readonly unreadChecks: number };
  readonly replies: { readonly pushBytes: number };
}

export interface EvictionParts {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly clients: ReadonlyMap<number, EvictableClient>;
  readonly stats: { evictedClients: number };
  readonly onWarning: (fields: Record<string, unknown>, text: string) => void;
}

interface Budget {
  readonly size: number;
  readonly pushBytesMax: number;
  readonly pushes: { readonly limitedBytes: number };
}

export class ClientEviction {
  /**
   * The number of checks since queued push messages exceeded their limit, or null if they haven't.
   * It resets when they drop to half of the limit, or when evicting non-reading clients was enough.
   */
  private excessChecks: number | null = null;
  /** The largest backlog of a `CLIENT NO-EVICT` client. It doesn't count against the others. */
  private exemptBytes = 0;
  /** The lowest total size of the queued messages since they exceeded their limit. */
  private leastBytes = 0;

  constructor(
    private readonly parts: EvictionParts,
    private readonly budget: Budget,
  ) {}

  /** True while publishers must wait, to give subscribers time to catch up. */
  get holdsPublishers(): boolean {
    return this.excessChecks !== null && this.excessChecks < budgetLimits.catchUpChecksMax;
  }

  private get pushBytes(): number {
    return this.budget.pushes.limitedBytes - this.exemptBytes;
  }

  private get hasTooManyPushes(): boolean {
    return this.pushBytes > this.budget.pushBytesMax;
  }

  pushesGrew(): void {
    if (this.excessChecks !== null || !this.hasTooManyPushes) return;
    this.excessChecks = 0;
    this.leastBytes = this.pushBytes;
  }

  /** Call periodically, after the clients were measured. */
  check(): void {
    let streamedBytes = 0;
    this.exemptBytes = 0;
    for (const { memory, replies, session } of this.parts.clients.values()) {
      streamedBytes += memory.streamedBytes;
      if (session.noEvict) this.exemptBytes = Math.max(this.exemptBytes, replies.pushBytes);
    }
    if (streamedBytes > this.budget.size) this.checkReplies();
    this.checkPushes();
  }

  private checkPushes(): void {
    this.pushesGrew();
    if (this.excessChecks === null) return;
    const gain = this.leastBytes - this.pushBytes;
    if (gain < this.budget.size * budgetLimits.catchUpShareMin) this.excessChecks++;
    this.leastBytes = Math.min(this.leastBytes, this.pushBytes);
    if (this.hasTooManyPushes) {
      // Unlike PUBLISH, messages from scripts, from other nodes and about keys can't be held back,
      // so evict sooner if the backlog is far over the budget.
      const isFarAbove = this.pushBytes > 2 * this.budget.size;
      this.evictSubscribers(
        isFarAbove ? budgetLimits.urgentChecksMin : budgetLimits.stalledChecksMin,
      );
      if (!this.holdsPublishers) this.evictSubscribers(0);
      else if (!this.hasTooManyPushes) this.excessChecks = null;
    }
    if (this.pushBytes <= this.budget.pushBytesMax / 2) this.excessChecks = null;
  }

  /** Evicts clients that haven't read for this many checks, until the messages fit their limit. */
  private evictSubscribers(checks: number): void {
    for (const client of this.largestBy(checks, ({ replies }) => replies.pushBytes)) {
      if (!this.hasTooManyPushes) return;
      this.evict(client, client.replies.pushBytes, 'messages');
    }
  }

  /**
   * Evicts clients whose streamed replies hold too much memory, in collected results and in copies
   * of values that have since changed. Only clients that are neither reading nor writing are
   * evicted, and any one client may exceed the budget.
   */
  private checkReplies(): void {
    const idleSinceMs = this.parts.clock.wallMs() - budgetLimits.silentMsMin;
    const idle = this.largestBy(budgetLimits.silentChecksMin, (client) => {
      const isSilent = client.lastActiveMs < idleSinceMs && !client.buffers.isWaitingForMemory;
      return isSilent ? client.memory.streamedBytes : 0;
    });
    let bytesOfOthers = idle.reduce((sum, { memory }) => sum + memory.streamedBytes, 0);
    for (const client of idle) {
      bytesOfOthers -= client.memory.streamedBytes;
      if (bytesOfOthers <= this.budget.size) return;
      this.evict(client, client.memory.streamedBytes, 'replies');
    }
  }

  /**
   * Returns the evictable clients that haven't read for `checks` checks, and for which `bytesOf` is
   * above the minimum that every client is allowed, largest first.
   */
  private largestBy(checks: number, bytesOf: (client: EvictableClient) => number) {
    return [...this.parts.clients.values()]
      .filter(({ session, memory }) => !session.noEvict && memory.unreadChecks >= checks)
      .filter((client) => bytesOf(client) > budgetLimits.unreadBytesMin)
      .sort((a, b) => bytesOf(b) - bytesOf(a));
  }

  /**
   * Evicts clients whose stalled uploads keep others waiting, the largest first. It stops once they
   * hold at most a quarter of the pool, because it is then mostly active senders that fill it.
   */
  checkUploads(pool: ClientPool): void {
    if (!pool.isContended) return;
    const stalled = [...pool.reservations].filter(
      ({ wanted, idleChecks }) => wanted === 0 && idleChecks > budgetLimits.stalledSenderChecksMax,
    );
    let stalledBytes = stalled.reduce((sum, { filled }) => sum + filled, 0);
    for (const account of stalled.sort((a, b) => b.filled - a.filled)) {
      if (!pool.isClogged || stalledBytes <= pool.capacity / 4) return;
      const { filled } = account;
      const { uploader } = account.owner;
      stalledBytes -= filled;
      if (uploader === null || uploader.session.noEvict) continue;
      const cause = `stopped after ${filled} bytes of a command or transaction`;
      this.close(uploader, filled, cause, 'send');
      pool.release(account);
    }
  }

  private evict(client: EvictableClient, bytes: number, what: string): void {
    this.close(client, bytes, `not read ${bytes} bytes of ${what}`, 'read');
  }

  private close(client: Uploader, bytes: number, cause: string, verb: string): void {
    const { id, address, session } = client;
    this.parts.stats.evictedClients++;
    this.parts.onWarning(
      { client: id, address, clientName: session.name, bytes },
      `closed the client ${address}: it has ${cause}, and total client memory exceeds ` +
        `maxmemory-clients (${this.budget.size} bytes). Make the client ${verb} faster, or ` +
        'raise the setting',
    );
    client.close();
  }
}
