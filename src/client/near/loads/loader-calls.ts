/** Calls the application's loaders, and records their number, duration and errors. */

import { monotonicMs } from '../../clock.js';
import { TgcacheError } from '../../errors.js';
import { bounded, type Stop } from '../../waiting.js';
import { LoaderNode } from './wait-graph.js';

/**
 * A function that loads the value of a key. Its signal is aborted when no caller waits any more.
 */
export type Loader<T> = (signal: AbortSignal) => Promise<T> | T;

export interface LoaderCounts {
  loads: number;
  loadErrors: number;
  loadMs: number;
}

/** Where the loads of a call get their values. */
export interface LoaderSource<T> {
  /** Represents the loader in the wait-for graph that prevents deadlocks (wait-graph.ts). */
  readonly node: LoaderNode;
  /**
   * Called for each new load. A source that loads keys in batches delays its loader until
   * `prepared` has been called for all of them, so that they can share one call.
   */
  preparing?(load: object): void;
  /** Called when that load needs the loader, waits for another process, or finishes. */
  prepared?(load: object): void;
  /** Rejects as soon as the load is stopped. It calls `onCall` just before the loader. */
  load(key: string, stop: Stop, onCall: () => void): Promise<T | undefined>;
  /** True once an error of its loader was emitted as an event. */
  isReported?: boolean;
}

export function singleSource<T>(loader: Loader<T>, counts: LoaderCounts): LoaderSource<T> {
  const node = new LoaderNode();
  return {
    node,
    load: (_, stop, onCall) => {
      onCall();
      const keyCount = 1;
      return node.run(keyCount, () => callLoader(loader, stop, counts));
    },
  };
}

export async function callLoader<T>(
  loader: Loader<T>,
  stop: Stop,
  counts: LoaderCounts,
): Promise<T> {
  const beganMs = monotonicMs();
  counts.loads++;
  try {
    // A loader that ignores the signal would otherwise keep its lease forever.
    return await bounded(Promise.resolve(loader(stop.signal)), { signal: stop });
  } catch (error) {
    if (!stop.aborted || isLoadTimeout(stop.reason)) counts.loadErrors++;
    throw error;
  } finally {
    counts.loadMs += monotonicMs() - beganMs;
  }
}

export function loadTimeout(key: string, ms: number): TgcacheError {
  return new TgcacheError('LOAD_TIMEOUT', `the loader for ${key} took longer than ${ms} ms`);
}

export function isLoadTimeout(error: unknown): boolean {
  return error instanceof TgcacheError && error.code === 'LOAD_TIMEOUT';
}
