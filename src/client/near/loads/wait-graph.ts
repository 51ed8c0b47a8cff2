/**
 * A wait-for graph of the loaders in all of this process's caches, which prevents deadlocks. A
 * batch delivers its keys together, so two batches can wait for each other even though no value
 * depends on itself.
 *
 * Before Node.js 24, an AsyncLocalStorage slows down all promises, so it is only enabled while a
 * batch loader is running. If a loader started before then, what it waits for is unknown.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

const context = new AsyncLocalStorage<LoaderNode>();
let runningBatches = 0;
/**
 * Identifies the current period in which `context` is enabled. A loader from an earlier period may
 * have waits that weren't recorded.
 */
let period = 0;

/** The loader of one call of `getOrLoad` or `getManyOrLoad`. */
export class LoaderNode {
  /** The number of this loader's calls that are running now. */
  private runs = 0;
  private period = 0;
  /** The loaders that this one waits for, each with the number of keys. */
  private waits: Map<LoaderNode, number> | null = null;

  /** Returns the running loader that has made the present call, or null if none is known. */
  static current(): LoaderNode | null {
    const node = runningBatches === 0 ? undefined : context.getStore();
    return node !== undefined && node.runs > 0 ? node : null;
  }

  async run<Result>(keyCount: number, call: () => Promise<Result>): Promise<Result> {
    const isBatch = keyCount > 1;
    if (isBatch && runningBatches++ === 0) period++;
    if (this.runs++ === 0) this.period = period;
    try {
      return await (runningBatches > 0 ? context.run(this, call) : call());
    } finally {
      this.runs--;
      if (isBatch && --runningBatches === 0) context.disable();
    }
  }

  /** Returns false if the other loader may be waiting for this one, directly or indirectly. */
  canWaitFor(other: LoaderNode): boolean {
    if (this.waits?.has(other)) return true;
    const reached = new Set([other]);
    for (const node of reached) {
      if (node.runs === 0) continue;
      if (node === this || node.period !== period) return false;
      for (const next of node.waits?.keys() ?? []) reached.add(next);
    }
    return true;
  }

  /** Records that this loader waits for the other until the result settles. */
  waitFor<Result>(other: LoaderNode, result: Promise<Result>): Promise<Result> {
    this.waits ??= new Map();
    const { waits } = this;
    waits.set(other, (waits.get(other) ?? 0) + 1);
    return result.finally(() => {
      const left = waits.get(other)! - 1;
      if (left === 0) waits.delete(other);
      else waits.set(other, left);
    });
  }
}
