/**
 * Reads every key through the leader until each read was answered once, which reveals lost writes.
 */

import type { ConnectionPool } from './connection.js';
import { SimFailure } from './failure.js';
import type { History } from './history.js';
import type { Operation } from './operations.js';
import { lists, readKey, scores } from './requests.js';
import { ErrorReply, type Reply } from './resp.js';
import type { Scheduler } from './scheduler.js';
import { accounts, counters, deadlines, manyKeys, registers, texts } from './sim-client.js';
import type { SimNode } from './sim-node.js';

export interface LastReaderOptions {
  readonly scheduler: Scheduler;
  readonly history: History;
  readonly pool: ConnectionPool;
  readonly leader: () => SimNode | null;
  readonly evicting: boolean;
  /** True if the TTLs of all keys have ended. */
  readonly expired: boolean;
}

const retryMs = 60;
/**
 * Expired keys are deleted with the next log entry. A leader with slow links needs a while for it.
 */
const lateMsMax = 1000;

export class LastReader {
  private readonly missing: Set<string>;
  private readonly goneAt: number;

  constructor(private readonly options: LastReaderOptions) {
    const keys = [
      ...registers,
      ...deadlines,
      ...counters,
      ...texts,
      ...lists,
      ...scores,
      ...accounts,
    ];
    this.missing = new Set(options.evicting ? manyKeys : keys);
    this.goneAt = options.expired ? options.scheduler.now + lateMsMax : Number.POSITIVE_INFINITY;
    this.ask();
  }

  get done(): boolean {
    return this.missing.size === 0;
  }

  private ask(): void {
    const { scheduler, leader } = this.options;
    const node = leader();
    if (node !== null) {
      for (const key of this.missing) this.read(node, key);
    }
    scheduler.after(retryMs, () => {
      if (!this.done) this.ask();
    });
  }

  private read(node: SimNode, key: string): void {
    const { scheduler, history, pool } = this.options;
    const recorder = {
      now: scheduler.now,
      process: history.nextProcess++,
      add: (operation: Parameters<History['add']>[0]) => operation,
      drop: () => {},
    };
    const { commands, operations, settle } = readKey(recorder, key);
    const [operation] = operations as [Operation];
    const take = (reply: Reply) => {
      // A refused read is sent again.
      if (reply instanceof ErrorReply || !this.missing.has(key)) return;
      const isOverdue = this.options.expired && deadlines.includes(key) && reply !== null;
      if (!isOverdue) this.missing.delete(key);
      else if (scheduler.now > this.goneAt) {
        scheduler.fail(new SimFailure('expiry', `${key} is still there long after its deadline`));
      }
      settle(reply);
      operation.return = scheduler.now;
      history.add(operation);
    };
    pool.send(node, { commands, take });
  }
}
