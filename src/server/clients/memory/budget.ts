/** The memory of all clients of a node (`maxmemory-clients`), divided between input and output. */
import type { Group, GroupReport } from '../../../group/group.js';
import type { LargeClient } from '../../../group/node-reports.js';
import { limits } from '../../../limits.js';
import type { Clock } from '../../../ports.js';
import { ClientEviction, type EvictableClient, type EvictionParts } from './client-eviction.js';
import { budgetLimits } from './limits.js';
import { Pool } from './pool.js';
import { PushMemory } from './waiting-pushes.js';

/** Each pool keeps this share of the budget, whatever messages and other nodes take. */
const poolShareMin = 1 / 8;
/** Number of clients that are reported as those that hold most. */
const largestMax = 3;

/** A client as the budget sees it. */
interface BudgetedClient extends EvictableClient {
  readonly totalBytes: number;
  checkMemory(): void;
}

export interface BudgetParts extends EvictionParts {
  readonly clock: Pick<Clock, 'endOfIteration' | 'wallMs'>;
  readonly group: Pick<Group, 'isLeader' | 'nodes' | 'forwardedBytes'>;
  readonly report: Pick<GroupReport, 'snapshotInfo'>;
  readonly clients: ReadonlyMap<number, BudgetedClient>;
  readonly activeClients: { values(): Iterable<BudgetedClient> };
  readonly live: { readonly clientsBytesMax: number; readonly inputBytesMax: number };
}

export class ClientsBudget {
  readonly input: Pool;
  /**
   * The input from other shards: requests that this node may pass on again, and all else. A request
   * keeps its memory while it waits for the next node, so one pool for all could deadlock.
   */
  readonly passingOn: Pool;
  readonly ofShards: Pool;
  private readonly inputs: readonly Pool[];
  readonly output: Pool;
  readonly pushes = new PushMemory(() => this.eviction.pushesGrew());
  readonly eviction: ClientEviction;

  constructor(private readonly parts: BudgetParts) {
    const soon = (run: () => void) => parts.clock.endOfIteration(run);
    const inputPool = () =>
      new Pool(budgetLimits.commandTurnChecksMax, soon, (bytes) => this.waitsForSnapshot(bytes));
    [this.input, this.passingOn, this.ofShards] = [inputPool(), inputPool(), inputPool()];
    this.inputs = [this.input, this.passingOn, this.ofShards];
    this.output = new Pool(budgetLimits.backlogTurnChecksMax, soon);
    this.eviction = new ClientEviction(parts, this);
  }

  /** Only a snapshot frees the journal of long entries without taking much memory. */
  private waitsForSnapshot(commandBytes: number): boolean {
    const isLong = commandBytes > limits.movedEntryBytesMax;
    return isLong && this.bytesMax > 0 && this.parts.report.snapshotInfo().isOvertaken;
  }

  /** The size of the budget; 0 if there is none. */
  get bytesMax(): number {
    return this.parts.live.clientsBytesMax;
  }

  /** Like bytesMax, but infinite if there is no budget. */
  get size(): number {
    return this.bytesMax || Number.POSITIVE_INFINITY;
  }

  /** Memory that is used or reserved. */
  get usedBytes(): number {
    const { inputs, output, pushes } = this;
    const pooled = inputs.reduce((sum, { used }) => sum + used, output.used);
    return pooled + pushes.bytes + this.parts.group.forwardedBytes;
  }

  /** Number of clients whose input is not read until there is memory for it. */
  get waitingCount(): number {
    return this.inputs.reduce((sum, pool) => sum + pool.waitingCount, this.output.waitingCount);
  }

  /** The clients that hold most, if that is more than any client may. */
  get largest(): readonly LargeClient[] {
    const large: LargeClient[] = [];
    for (const { id, address, session, totalBytes } of this.parts.activeClients.values()) {
      if (totalBytes <= budgetLimits.allowanceBytes) continue;
      large.push({ id, name: session.name, address, bytes: totalBytes });
    }
    return large.sort((a, b) => b.bytes - a.bytes).slice(0, largestMax);
  }

  /** Returns the size of the unread output that one client may have now. */
  readonly unreadBytesMax = (): number => budgetLimits.unreadBytesMin + this.output.free;

  /** Called periodically. */
  check(): void {
    for (const client of this.parts.clients.values()) client.checkMemory();
    this.eviction.check();
    for (const pool of this.inputs) {
      for (const account of pool.stalled()) {
        if (this.eviction.closeStalled(account)) pool.release(account);
      }
      pool.check();
    }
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
    const all = Math.min(Math.ceil(Math.max(least, input)), this.parts.live.inputBytesMax);
    const quarter = Math.ceil(all / 4);
    this.passingOn.resize(quarter);
    this.ofShards.resize(2 * quarter);
    this.input.resize(Math.max(quarter, all - this.passingOn.used - this.ofShards.used));
    this.output.resize(Math.ceil(Math.max(least, half)));
  }

  /** Messages may take what the input gives up, but unread replies cannot give up theirs. */
  get pushBytesMax(): number {
    return this.size - Math.min(this.output.used, this.size / 2);
  }
}
