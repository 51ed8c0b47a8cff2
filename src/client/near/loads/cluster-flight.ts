/**
 * Implements `singleFlight: 'cluster'`, so that only one process calls the loader for a key. The
 * process that gets the key's lease also gets the ticket to fill it, and the others wait for its
 * value.
 */
import { loadKey } from '../../library-keys.js';
import { bounded, type Stop } from '../../waiting.js';
import { Lease } from '../fills/lease.js';
import type { Lookup, LookupResult } from '../fills/lookup.js';

/** How often a waiting load polls the lease. The feed usually reports a change sooner. */
const retryMs = 500;

/** Runs a lookup. It calls `onWait` whenever it waits for the loader of another process. */
export type Flight = <T>(
  lookup: Lookup<T>,
  stop: Stop,
  onWait: () => void,
) => Promise<LookupResult<T>>;

/** The default, which doesn't wait for other processes' loaders. */
export const processFlight: Flight = (lookup) => lookup.run();

export const clusterFlight: Flight = (lookup, stop, onWait) => {
  const { store, key } = lookup.target;
  return lookup.run({
    lease: new Lease(store.keyspace, key),
    async wait(read) {
      onWait();
      if (read.hasChanged || read.hasKeyChanged(loadKey(key))) return;
      const change = new Promise<void>((resolve) => {
        read.watch.onChange = resolve;
      });
      await bounded(change, { signal: stop, ms: retryMs });
    },
  });
};
