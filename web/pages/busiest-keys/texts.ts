/** Chooses what the Busiest keys page shows. */
import type { BusiestKeyPage } from '../../../src/features/inspection/shapes/busiest-keys.js';

/** A key with fewer reads and writes per second is not busy. */
const busyPerSecond = 0.1;

export function withoutIdle(page: BusiestKeyPage): BusiestKeyPage {
  const keys = page.keys.filter(
    ({ readsPerSecond, writesPerSecond }) => readsPerSecond + writesPerSecond >= busyPerSecond,
  );
  return { ...page, keys };
}

/** Returns the message for an empty list. */
export function emptyTitle({ readsPerSecond, writesPerSecond }: BusiestKeyPage): string {
  const isIdle = readsPerSecond + writesPerSecond < busyPerSecond;
  return isIdle ? 'No recent traffic' : 'No hot keys';
}
