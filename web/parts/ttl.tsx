/** The TTL of a key as text, and as a bar on a logarithmic scale. */
import { useNow } from '../data/clock.js';
import { span } from '../data/format.js';
import { Bar } from './bar.js';

const day = 86_400;
const soonMs = 60_000;

function ttlShare(ms: number): number {
  return Math.min(1, Math.log(1 + ms / 1000) / Math.log(1 + day));
}

/**
 * `until` is the expiry, on the clock of performance.now(). Null if the key does not expire, and
 * undefined if the user may not see it.
 */
export function Ttl({ until }: { until: number | null | undefined }) {
  useNow();
  if (until === undefined) return <span class="ttl never">hidden</span>;
  if (until === null) return <span class="ttl never">no TTL</span>;
  const left = until - performance.now();
  if (left <= 0) return <span class="ttl gone">expired</span>;
  const isSoon = left < soonMs;
  return (
    <span class={isSoon ? 'ttl soon' : 'ttl'}>
      {span(left)}
      <Bar parts={[isSoon ? { share: ttlShare(left), tone: 'wait' } : { share: ttlShare(left) }]} />
    </span>
  );
}
