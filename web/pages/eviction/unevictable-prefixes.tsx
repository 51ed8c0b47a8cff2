/** The largest prefixes among the keys that can't be evicted. Finding them takes a scan. */
import type { UnevictablePrefixes } from '../../../src/features/inspection/shapes/eviction.js';
import { keyText } from '../../data/bytes.js';
import { clock, plural, size } from '../../data/format.js';
import { usePolled } from '../../data/poll.js';
import { Bar } from '../../parts/bar.js';
import { Empty } from '../../parts/empty.js';
import { Icon } from '../../parts/icon.js';

const everyMs = 300_000;

export function LargestPrefixes() {
  const { value, asOf, refusal, refresh } = usePolled<UnevictablePrefixes>(
    'v1/eviction/unevictable',
    everyMs,
  );
  const largest = value?.prefixes[0]?.bytes ?? 1;
  return (
    <section class="panel" aria-labelledby="unevictable">
      <header>
        <h2 id="unevictable">Keys that can't be evicted</h2>
        <p>largest prefixes{value !== null && `, as of ${clock(asOf)}`}</p>
        <button class="btn end" type="button" onClick={refresh}>
          <Icon name="again" />
          Count again
        </button>
      </header>
      {refusal !== null && <Empty icon="silent" isBad title="Couldn't count keys" more={refusal} />}
      {value === null && refusal === null && <Empty icon="again" title="Counting…" />}
      {value?.prefixes.length === 0 && <Empty icon="leave" title="None that you may read" />}
      <ul class="holds prefixes">
        {value?.prefixes.map(({ prefix, keys, bytes }) => (
          <li key={prefix}>
            {prefix === '' ? (
              <span>Without a prefix</span>
            ) : (
              <bdi class="key">{keyText(prefix)}</bdi>
            )}
            <span>
              {size(bytes)} in {plural(keys, 'key')}
            </span>
            <Bar parts={[{ share: bytes / largest, tone: 'soft' }]} />
          </li>
        ))}
      </ul>
    </section>
  );
}
