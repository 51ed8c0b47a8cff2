/** Adds the keys that a cluster evicts during an import to the verdict. Their names are unknown. */

import { parseInfo } from '../../admin/client/info.js';
import type { OnceWriter } from '../../admin/client/once-writer.js';
import type { Verdict } from './verdict.js';

export class Evictions {
  private last: readonly number[] = [];
  private evicted = 0;

  constructor(
    private readonly shards: readonly Pick<OnceWriter, 'ask'>[],
    private readonly verdict: Verdict,
    private readonly advice: string,
  ) {}

  /** Returns how many keys the cluster has evicted before. Throws CommandError if it refuses. */
  async begin(): Promise<number> {
    this.last = await this.read();
    return this.last.reduce((sum, count) => sum + count);
  }

  async check(): Promise<void> {
    const counts = await this.read();
    for (const [at, count] of counts.entries()) {
      // CONFIG RESETSTAT lets the count begin again.
      this.evicted += count < this.last[at]! ? count : count - this.last[at]!;
    }
    this.last = counts;
    if (this.evicted === 0) return;
    const line = `the cluster has evicted ${this.evicted} keys`;
    this.verdict.lose({ kind: 'other', name: 'evictions' }, line, this.advice);
  }

  private async read(): Promise<number[]> {
    const infos = await Promise.all(this.shards.map((shard) => shard.ask(['INFO', 'stats'])));
    return infos.map((info) => Number(parseInfo(String(info)).get('evicted_keys')));
  }
}
