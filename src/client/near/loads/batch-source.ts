/**
 * Serves all loads of one `getManyOrLoad` with a single call to its loader. That call waits until
 * each load has read its key, but never for another process's loader, which could be waiting for
 * this one. If the other loader then fails to deliver a key, that key gets an additional call.
 */

import { nextTick } from '../../timers.js';
import { Stop } from '../../waiting.js';
import { callLoader, type LoaderCounts, type LoaderSource } from './loader-calls.js';
import { LoaderNode } from './wait-graph.js';

/**
 * A function that loads the values of several keys. It leaves out those that have none. Its signal
 * is aborted when no caller waits for any of them. It may ask caches for further keys, as long as
 * no value depends on itself.
 */
export type BatchLoader<T> = (
  keys: string[],
  signal: AbortSignal,
) => Promise<ReadonlyMap<string, T | undefined>> | ReadonlyMap<string, T | undefined>;

interface Request<T> {
  readonly key: string;
  readonly onCall: () => void;
  readonly resolve: (value: T | undefined) => void;
  readonly reject: (error: unknown) => void;
}

class Batch<T> {
  readonly requests = new Set<Request<T>>();
  /** Null until the loader is called. */
  stop: Stop | null = null;
}

export class BatchSource<T> implements LoaderSource<T> {
  readonly node = new LoaderNode();
  private next = new Batch<T>();
  /** The loads that may still join the next batch. */
  private readonly expected = new Set<object>();
  private isScheduled = false;

  constructor(
    private readonly loader: BatchLoader<T>,
    private readonly counts: LoaderCounts,
  ) {}

  preparing(load: object): void {
    this.expected.add(load);
  }

  prepared(load: object): void {
    if (this.expected.delete(load)) this.schedule();
  }

  /** Adds a key to the next batch. */
  load(key: string, stop: Stop, onCall: () => void): Promise<T | undefined> {
    const batch = this.next;
    this.schedule();
    return new Promise((resolve, reject) => {
      const request = { key, onCall, resolve, reject };
      batch.requests.add(request);
      stop.waiters.add((reason) => {
        reject(reason);
        const wasLast = batch.requests.delete(request) && batch.requests.size === 0;
        if (wasLast) batch.stop?.stop(reason);
      });
    });
  }

  private schedule(): void {
    if (this.isScheduled || this.expected.size > 0) return;
    this.isScheduled = true;
    nextTick(() => {
      this.isScheduled = false;
      if (this.expected.size === 0 && this.next.requests.size > 0) void this.run(this.next);
    });
  }

  private async run(batch: Batch<T>): Promise<void> {
    const { requests } = batch;
    const { loader, counts } = this;
    this.next = new Batch();
    const stop = new Stop();
    batch.stop = stop;
    const keys = [...new Set(Array.from(requests, ({ key }) => key))];
    const load = async (signal: AbortSignal) => checkValues(await loader(keys, signal));
    for (const { onCall } of requests) onCall();
    try {
      const values = await this.node.run(keys.length, () => callLoader(load, stop, counts));
      for (const { key, resolve } of requests) resolve(values.get(key));
    } catch (error) {
      for (const { reject } of requests) reject(error);
    }
    requests.clear();
  }
}

/**
 * Throws unless the loader returned a Map with string keys. With numeric keys, for example, no
 * value would be found, and with `missTtl`, the cache would even remember that none exists.
 */
function checkValues<T>(values: ReadonlyMap<string, T>): ReadonlyMap<string, T> {
  if (typeof values?.get !== 'function' || typeof values.keys !== 'function') {
    throw new TypeError('getManyOrLoad(): the loader must return a Map from keys to values');
  }
  for (const key of values.keys()) {
    if (typeof key === 'string') continue;
    throw new TypeError(
      `getManyOrLoad(): the loader's Map has a key of type ${typeof key}: use strings`,
    );
  }
  return values;
}
