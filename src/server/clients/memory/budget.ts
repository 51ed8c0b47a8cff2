/**
 * The memory of all clients of a node (`maxmemory-clients`). Divides it between input and output,
 * and closes clients if output that cannot wait exceeds it.
 */
import type { Group } from '../../../group/group.js';
import type { LargeClient } from '../../../group/node-reports.js';
import type { Clock } from '../../../ports.js';
import type { ClientMemory } from './client-memory.js';
import { budgetLimits } from './limits.js';
import { Pool } from './pool.js';
import { PushMemory } from './waiting-pushes.js';

/** Each pool keeps this share of the budget, whatever messages and other nodes take. */
const poolShareMin = 1 / 8;
/** Number of clients that are reported as those that hold most. */
const largestMax = 3;

/** A client as the budget sees it. */
export interface BudgetedClient {
  readonly id: number;
  readonly address: string;
  readonly lastActiveMs: number;
  readonly totalBytes: number;
  readonly memory: Pick<ClientMemory, 'streamedBytes'>;
  readonly isWaitingForMemory: boolean;
  readonly replies: { readonly pushBytes: number };
  readonly session: { readonly noEvict: boolean; readonly name: string };
  checkMemory(): void;
  close(): void;
}

export interface BudgetParts {
  readonly clock: Pick<Clock, 'endOfIteration' | 'nextIteration' | 'wallMs'>;
  readonly group: Pick<Group, 'isLeader' | 'nodes' | 'forwardedBytes'>;
  readonly clients: ReadonlyMap<number, BudgetedClient>;
  readonly live: { readonly clientsBytesMax: number };
  readonly stats: { evictedClients: number };
  readonly onWarning: (fields: Record<string, unknown>, text: string) => void;
}

export class ClientsBudget {
  readonly input: Pool;
  readonly output: Pool;
  readonly pushes = new PushMemory(() => this.pushesGrew());
  private isEvictionDue = false;

  constructor(private readonly parts: BudgetParts) {
    const soon = (run: () => void) => parts.clock.endOfIteration(run);
    this.input = new Pool(budgetLimits.commandIdleChecksMax, soon);
    this.output = new Pool(budgetLimits.backlogIdleChecksMax, soon);
  }

  /** The size of the budget; 0 if there is none. */
  get bytesMax(): number {
    return this.parts.live.clientsBytesMax;
  }

  private get size(): number {
    return this.bytesMax || Number.POSITIVE_INFINITY;
  }

  /** Memory that is used or reserved. */
  get usedBytes(): number {
    const { input, output, pushes } = this;
    return input.used + output.used + pushes.bytes + this.parts.group.forwardedBytes;
  }

  /** Number of clients whose input is not read until there is memory for it. */
  get waitingCount(): number {
    return this.input.waitingCount + this.output.waitingCount;
  }

  /** The clients that hold most, if that is more than any client may. */
  get largest(): readonly LargeClient[] {
    const large: LargeClient[] = [];
    for (const { id, address, session, totalBytes } of this.parts.clients.values()) {
      if (totalBytes <= budgetLimits.allowanceBytes) continue;
      large.push({ id, name: session.name, address, bytes: totalBytes });
    }
    return large.sort((a, b) => b.bytes - a.bytes).slice(0, largestMax);
  }

  /** Returns the size of the unread output that one client may have now. */
  readonly unreadBytesMax = (): number => budgetLimits.unreadBytesMin + this.output.free;

  /** Called periodically. */
  check(): void {
    let streamedBytes = 0;
    for (const client of this.parts.clients.values()) {
      client.checkMemory();
      streamedBytes += client.memory.streamedBytes;
    }
    if (streamedBytes > this.size) this.evictForOldValues();
    this.evictForPushes();
    this.input.check();
    this.output.check();
  }

  /** Sets the sizes of the pools. Called periodically, and when settings have changed. */
  divide(): void {
    const { group } = this.parts;
    const least = this.size * poolShareMin;
    const half = (this.size - this.pushes.limitedBytes) / 2;
    // The leader holds what all followers forward, so they share the size of one pool.
    const input = group.isLeader
      ? half - group.forwardedBytes
      : half / Math.max(1, group.nodes().length - 1);
    this.input.resize(Math.ceil(Math.max(least, input)));
    this.output.resize(Math.ceil(Math.max(least, half)));
  }

  /** Messages may take what the input gives up, but unread replies cannot give up theirs. */
  private get hasTooManyPushes(): boolean {
    return this.pushes.limitedBytes > this.size - Math.min(this.output.used, this.size / 2);
  }

  /** Clients first get the chance to receive the messages of this iteration. */
  private pushesGrew(): void {
    if (this.isEvictionDue || !this.hasTooManyPushes) return;
    this.isEvictionDue = true;
    this.parts.clock.nextIteration(() => {
      this.isEvictionDue = false;
      this.evictForPushes();
    });
  }

  private evictForPushes(): void {
    if (!this.hasTooManyPushes) return;
    for (const client of this.largestBy(({ replies }) => replies.pushBytes)) {
      if (!this.hasTooManyPushes) return;
      this.evict(client, client.replies.pushBytes, 'messages');
    }
  }

  /**
   * Streamed replies keep the values that have changed since their commands. Only clients that
   * neither read nor write are closed for that, and one of them may hold more than the budget.
   */
  private evictForOldValues(): void {
    const idleSinceMs = this.parts.clock.wallMs() - budgetLimits.oldValuesIdleMs;
    const idle = this.largestBy(({ lastActiveMs, isWaitingForMemory, memory }) =>
      lastActiveMs < idleSinceMs && !isWaitingForMemory ? memory.streamedBytes : 0,
    );
    let bytesOfOthers = idle.reduce((sum, { memory }) => sum + memory.streamedBytes, 0);
    for (const client of idle) {
      bytesOfOthers -= client.memory.streamedBytes;
      if (bytesOfOthers <= this.size) return;
      this.evict(client, client.memory.streamedBytes, 'replies');
    }
  }

  /** Returns the clients that may be closed and hold more than any may, the largest first. */
  private largestBy(bytesOf: (client: BudgetedClient) => number): BudgetedClient[] {
    return [...this.parts.clients.values()]
      .filter((client) => !client.session.noEvict && bytesOf(client) > budgetLimits.unreadBytesMin)
      .sort((a, b) => bytesOf(b) - bytesOf(a));
  }

  private evict(client: BudgetedClient, bytes: number, what: string): void {
    const { id, address, session } = client;
    this.parts.stats.evictedClients++;
    this.parts.onWarning(
      { client: id, address, clientName: session.name, bytes },
      `closed the client ${address}: it has not read ${bytes} bytes of ${what}, and all clients ` +
        `together need more than maxmemory-clients (${this.bytesMax} bytes). Let it read faster, ` +
        'or raise that setting',
    );
    client.close();
  }
}
