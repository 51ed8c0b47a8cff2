/**
 * Divides the memory budget that all of a node's clients share (`maxmemory-clients`) into pools.
 */

import type { Group } from '../../../group/group.js';
import type { GroupReport } from '../../../group/group-report.js';
import type { LargeClient } from '../../../group/node-reports.js';
import { limits } from '../../../limits.js';
import type { Clock } from '../../../ports.js';
import {
  ClientEviction,
  type ClientPool,
  type EvictableClient,
  type EvictionParts,
} from './client-eviction.js';
import { LeaderBacklog, type LeaderBacklogParts } from './leader-backlog.js';
import { budgetLimits } from './limits.js';
import { Pool } from './pool.js';
import { PushMemory } from './waiting-pushes.js';

/** Input and output each keep this share, however much push messages and forwarded writes use. */
const poolShareMin = 1 / 8;
/** How many of the largest clients are reported. */
const largestMax = 3;

/** A client as the budget sees it. */
interface BudgetedClient extends EvictableClient {
  readonly buffers: {
    readonly totalBytes: number;
    readonly isWaitingForMemory: boolean;
    check(): void;
  };
}

export interface BudgetParts extends EvictionParts, LeaderBacklogParts {
  readonly clock: Pick<Clock, 'endOfIteration' | 'wallMs'>;
  readonly group: LeaderBacklogParts['group'] & Pick<Group, 'nodes' | 'forwardedBytes'>;
  readonly report: Pick<GroupReport, 'snapshotInfo'>;
  readonly clients: ReadonlyMap<number, BudgetedClient>;
  readonly activeClients: { values(): Iterable<BudgetedClient> };
  /** The size of the budget, and the part of it that commands in flight may take. */
  readonly live: { readonly clientsBytesMax: number; readonly inputBytesMax: number };
}

export class ClientsBudget {
  readonly input: ClientPool;
  /**
   * Input from other shards has two pools of its own: `passingOn` for requests that this node may
   * forward again, and `ofShards` for the rest. A request holds its memory while it waits for the
   * next node, so a single pool could deadlock.
   */
  readonly passingOn: ClientPool;
  readonly ofShards: ClientPool;
  private readonly inputs: readonly ClientPool[];
  readonly output: ClientPool;
  readonly pushes = new PushMemory(() => this.eviction.pushesGrew());
  readonly eviction: ClientEviction;
  private readonly leaderBacklog: LeaderBacklog;

  constructor(private readonly parts: BudgetParts) {
    const soon = (run: () => void) => parts.clock.endOfIteration(run);
    const inputPool = (): ClientPool =>
      new Pool(budgetLimits.commandTurnChecksMax, soon, (bytes) => this.waitsForLog(bytes));
    [this.input, this.passingOn, this.ofShards] = [inputPool(), inputPool(), inputPool()];
    this.inputs = [this.input, this.passingOn, this.ofShards];
    this.output = new Pool(budgetLimits.backlogTurnChecksMax, soon);
    this.eviction = new ClientEviction(parts, this);
    this.leaderBacklog = new LeaderBacklog(parts, () => {
      for (const pool of this.inputs) pool.grantSoon();
    });
  }

  /**
   * Returns whether a large command must wait, because the log is far ahead of the snapshot being
   * written or of the leader's state. Large entries stay in the journal, the file to which the log
   * is written first, until a snapshot covers them. If too many pile up, they move to LevelDB,
   * which takes a lot of memory.
   */
  private waitsForLog(commandBytes: number): boolean {
    if (commandBytes <= limits.movedEntryBytesMax || this.bytesMax === 0) return false;
    return this.parts.report.snapshotInfo().isOvertaken || this.leaderBacklog.holdsCommand();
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

  /** The clients that hold the most memory, ignoring any that are within their fixed allowance. */
  get largest(): readonly LargeClient[] {
    const large: LargeClient[] = [];
    for (const { id, address, session, buffers } of this.parts.activeClients.values()) {
      const { totalBytes } = buffers;
      if (totalBytes <= budgetLimits.allowanceBytes) continue;
      large.push({ id, name: session.name, address, bytes: totalBytes });
    }
    return large.sort((a, b) => b.bytes - a.bytes).slice(0, largestMax);
  }

  /** Returns how much unread output one client may have: a fixed minimum, plus the free memory. */
  readonly unreadBytesMax = (): number => budgetLimits.unreadBytesMin + this.output.free;

  /** Called periodically. */
  check(): void {
    for (const client of this.parts.clients.values()) client.buffers.check();
    this.eviction.check();
    for (const pool of this.inputs) {
      this.eviction.checkUploads(pool);
      pool.check();
    }
    this.output.check();
  }

  /** Sets the sizes of the pools. Called periodically, and when settings have changed. */
  divide(): void {
    const { group } = this.parts;
    const least = this.size * poolShareMin;
    const half = (this.size - this.pushes.limitedBytes) / 2;
    // The leader holds everything that its followers forward, so they split one pool's size.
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

  /** The limit for queued push messages. They may crowd out input, but not unread replies. */
  get pushBytesMax(): number {
    return this.size - Math.min(this.output.used, this.size / 2);
  }
}
