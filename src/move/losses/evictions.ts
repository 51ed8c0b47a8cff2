/**
 * Counts the keys that the cluster evicts during an import, and records them as a loss in the
 * ledger. Only their number is known, not their names.
 */

import { parseInfo } from '../../admin/client/info.js';
import type { OnceWriter } from '../../admin/client/once-writer.js';
import type { LossLedger } from './loss-ledger.js';

export class Evictions {
  /** Each shard's eviction count when it was last read. */
  private last: readonly number[] = [];
  private evicted = 0;

  constructor(
    private readonly shards: readonly Pick<OnceWriter, 'ask'>[],
    private readonly ledger: LossLedger,
    private readonly advice: string,
  ) {}

  /** Starts counting, and returns the evictions so far. Throws CommandError if INFO is refused. */
  async begin(): Promise<number> {
    this.last = await this.read();
    return this.last.reduce((sum, count) => sum + count);
  }

  async check(): Promise<void> {
    const counts = await this.read();
    for (const [at, count] of counts.entries()) {
      // A lower count means that CONFIG RESETSTAT has reset it to zero.
      this.evicted += count < this.last[at]! ? count : count - this.last[at]!;
    }
    this.last = counts;
    if (this.evicted === 0) return;
    const line = `the cluster has evicted ${this.evicted} keys`;
    this.ledger.lose({ kind: 'other', name: 'evictions' }, line, this.advice);
  }

  private async read(): Promise<number[]> {
    const infos = await Promise.all(this.shards.map((shard) => shard.ask(['INFO', 'stats'])));
    return infos.map((info) => Number(parseInfo(String(info)).get('evicted_keys')));
  }
}
