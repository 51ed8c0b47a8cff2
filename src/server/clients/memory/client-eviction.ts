/** Closes clients whose unread output or stalled input exceeds the budget, the largest first. */

import type { Clock } from '../../../ports.js';
import type { ClientMemory } from './client-memory.js';
import { budgetLimits } from './limits.js';
import type { Account, Uploader } from './pool.js';

export interface EvictableClient extends Uploader {
  readonly lastActiveMs: number;
  readonly isWaitingForMemory: boolean;
  readonly memory: Pick<ClientMemory, 'streamedBytes' | 'unreadChecks'>;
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
   * Number of checks since the messages have exceeded their limit. It is null again when they take
   * only half of it, or when closing the clients that do not read was enough.
   */
  private excessChecks: number | null = null;
  /** The most that waits for a client that must not be closed. Others do not pay for that. */
  private exemptBytes = 0;
  /** The least size of the messages since they have exceeded their limit. */
  private leastBytes = 0;

  constructor(
    private readonly parts: EvictionParts,
    private readonly budget: Budget,
  ) {}

  /** True while subscribers get time to catch up. */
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
      // Messages of scripts, of other nodes and about keys do not wait as PUBLISH does.
      const isFarAbove = this.pushBytes > 2 * this.budget.size;
      this.evictSubscribers(
        isFarAbove ? budgetLimits.urgentChecksMin : budgetLimits.stalledChecksMin,
      );
      if (!this.holdsPublishers) this.evictSubscribers(0);
      else if (!this.hasTooManyPushes) this.excessChecks = null;
    }
    if (this.pushBytes <= this.budget.pushBytesMax / 2) this.excessChecks = null;
  }

  /** Closes clients that have read nothing for this number of checks, as far as necessary. */
  private evictSubscribers(checks: number): void {
    for (const client of this.largestBy(checks, ({ replies }) => replies.pushBytes)) {
      if (!this.hasTooManyPushes) return;
      this.evict(client, client.replies.pushBytes, 'messages');
    }
  }

  /**
   * Streamed replies keep their results, and values that have changed since their commands. Only
   * clients that neither read nor write are closed for that, and one may hold more than the budget.
   */
  private checkReplies(): void {
    const idleSinceMs = this.parts.clock.wallMs() - budgetLimits.silentMsMin;
    const idle = this.largestBy(budgetLimits.silentChecksMin, (client) => {
      const isSilent = client.lastActiveMs < idleSinceMs && !client.isWaitingForMemory;
      return isSilent ? client.memory.streamedBytes : 0;
    });
    let bytesOfOthers = idle.reduce((sum, { memory }) => sum + memory.streamedBytes, 0);
    for (const client of idle) {
      bytesOfOthers -= client.memory.streamedBytes;
      if (bytesOfOthers <= this.budget.size) return;
      this.evict(client, client.memory.streamedBytes, 'replies');
    }
  }

  /** Returns the clients that may be closed and hold more than any may, the largest first. */
  private largestBy(checks: number, bytesOf: (client: EvictableClient) => number) {
    return [...this.parts.clients.values()]
      .filter(({ session, memory }) => !session.noEvict && memory.unreadChecks >= checks)
      .filter((client) => bytesOf(client) > budgetLimits.unreadBytesMin)
      .sort((a, b) => bytesOf(b) - bytesOf(a));
  }

  /** Returns false if the client of this account must not be closed. */
  closeStalled({ owner: { uploader }, filled }: Account): boolean {
    if (uploader === null || uploader.session.noEvict) return false;
    this.close(
      uploader,
      filled,
      `stopped after ${filled} bytes of a command or transaction`,
      'send',
    );
    return true;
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
