/**
 * Plants faults into a near cache to show that the workload finds them. With `deaf` the cache does
 * not receive the changes of some keys. With `late-proof` it assumes that its values are as new as
 * the arrival of an answer, and not only as the request.
 */

import { elapsedMs } from '../../../../src/client/clock.js';
export type Fault = 'deaf' | 'late-proof';

interface Insides {
  readonly store: {
    take(received: readonly { readonly key: Buffer | null }[]): void;
    readonly feeds: { provenAtMs: number };
  };
}

export function plant(fault: Fault, cache: object): void {
  const { store } = cache as unknown as Insides;
  if (fault === 'deaf') {
    const { take } = store;
    const isReceived = (key: Buffer | null) => key === null || !key.toString().endsWith('0');
    store.take = (received) =>
      take.call(
        store,
        received.filter(({ key }) => isReceived(key)),
      );
    return;
  }
  let provenAtMs = store.feeds.provenAtMs;
  Object.defineProperty(store.feeds, 'provenAtMs', {
    get: () => provenAtMs,
    set: (sentAtMs: number) => {
      provenAtMs = Math.max(sentAtMs, elapsedMs());
    },
  });
}
