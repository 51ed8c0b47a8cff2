/** Texts for the page Busiest keys. */
import type { BusiestKeyPage } from '../../../src/features/inspection/shapes/busiest-keys.js';
import { keyTitle } from '../../data/bytes.js';
import { joined, percent, rate } from '../../data/format.js';

/** A key with fewer reads and writes per second is not busy. */
const busyPerSecond = 0.1;

export function withoutIdle(page: BusiestKeyPage): BusiestKeyPage {
  const keys = page.keys.filter(
    ({ readsPerSecond, writesPerSecond }) => readsPerSecond + writesPerSecond >= busyPerSecond,
  );
  return { ...page, keys };
}

export function titleOf({ keys, readsPerSecond, writesPerSecond }: BusiestKeyPage): string {
  const [busiest] = keys;
  if (busiest !== undefined) {
    const { key, share } = busiest;
    return `${keyTitle(key)} is used most: ${percent(share)} of all reads and writes`;
  }
  const isIdle = readsPerSecond + writesPerSecond < busyPerSecond;
  return isIdle ? 'No key is busy' : 'No key is used much more than others';
}

export function meaningOf({ readsPerSecond, writesPerSecond, silent }: BusiestKeyPage): string {
  const missing = silent.length === 0 ? '' : ` Uses at ${joined(silent)} are missing.`;
  return (
    `All keys: ${rate(readsPerSecond)} reads and ${rate(writesPerSecond)} writes per second, on ` +
    `average over about a minute. Reads from near caches do not reach the nodes.${missing}`
  );
}
