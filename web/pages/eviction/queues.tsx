/**
 * The queues of the eviction policy, how often their keys are used, and from which queue the next
 * key is evicted.
 */
import type { Eviction, EvictionQueue } from '../../../src/features/inspection/shapes/eviction.js';
import { count, percent, plural } from '../../data/format.js';
import { Bar, type BarPart } from '../../parts/bar.js';
import { Icon } from '../../parts/icon.js';
import type { Limit } from './texts.js';

const mainQueueText =
  'Frequently used keys. They are evicted only after probation has shrunk to its target size.';
const probationText = 'New keys start here. The target size grows if they are evicted too early.';

type Part = BarPart & { readonly dot: string; readonly text: string };

interface QueueProps {
  readonly title: string;
  readonly figure: string;
  readonly parts: readonly Part[];
  readonly children: string;
}

function Queue({ title, figure, parts, children }: QueueProps) {
  const shown = parts.filter(({ share }) => share > 0);
  const label = shown.map(({ text }) => text).join('; ');
  return (
    <section class="queue">
      <h2>
        {title} <span>{figure}</span>
      </h2>
      <Bar parts={shown} label={label || 'empty'} isThick />
      <ul class="bar-key">
        {shown.map(({ text, dot }) => (
          <li key={text}>
            <i class={`dot ${dot}`} />
            {text}
          </li>
        ))}
      </ul>
      <p>{children}</p>
    </section>
  );
}

function usesParts({ uses }: EvictionQueue): readonly Part[] {
  const all = uses.reduce((sum, each) => sum + each, 0) || 1;
  const [none = 0, once = 0, twice = 0, thrice = 0] = uses.map((each) => each / all);
  const part = (share: number, dot: string, tone: string, text: string): Part => {
    return { share, dot, tone, text: `${text}, ${Math.round(share * 100)}%` };
  };
  return [
    part(thrice, 'a', 'accent', 'used 3+ times'),
    part(once + twice, 's', 'soft', 'used once or twice'),
    part(none, '', '', 'not used recently'),
  ];
}

function Out({ perMinute }: { perMinute: number }) {
  return (
    <p class="queue-arrow out">
      <Icon name="right" />
      <b>{count(perMinute)}</b>evicted/min
    </p>
  );
}

const figureOf = ({ keys, bytes }: EvictionQueue, { usedBytes }: Eviction) =>
  `${plural(keys, 'key')}, ${percent(usedBytes === 0 ? 0 : bytes / usedBytes)} of memory`;

function memoryPart({ bytes }: EvictionQueue, { usedBytes }: Eviction): readonly Part[] {
  const share = usedBytes === 0 ? 0 : bytes / usedBytes;
  return [{ share, tone: 'soft', dot: 's', text: `${percent(share)} of memory` }];
}

/** With `tlru-due` and `volatile-ttl`, the key that expires first is evicted first. */
function DueQueues({ view }: { view: Eviction }) {
  const { main, heap } = view.queues;
  return (
    <div class="queues">
      {view.policy === 'tlru-due' && (
        <>
          <Queue
            title="Keys without a TTL"
            figure={plural(main.keys, 'key')}
            parts={memoryPart(main, view)}
          >
            Evicted only when no other keys are left, least recently used first.
          </Queue>
          <p class="queue-arrow">then</p>
        </>
      )}
      <Queue
        title="Keys with a TTL"
        figure={plural(heap.keys, 'key')}
        parts={memoryPart(heap, view)}
      >
        {`Keys that expire soonest are evicted first.${skippedKeysText(view)}`}
      </Queue>
      <Out perMinute={view.lately.evictedPerMinute} />
    </div>
  );
}

/** With LRU only the last use counts, and the newest keys are safe. */
function LruQueues({ view }: { view: Eviction }) {
  const { main, probation } = view.queues;
  return (
    <div class="queues">
      <Queue
        title="New keys"
        figure={plural(probation.keys, 'key')}
        parts={memoryPart(probation, view)}
      >
        Safe from eviction until another 1% of the capacity has been written.
      </Queue>
      <p class="queue-arrow">then</p>
      <Queue title="Main queue" figure={plural(main.keys, 'key')} parts={memoryPart(main, view)}>
        {`Least recently used keys are evicted first.${skippedKeysText(view)}`}
      </Queue>
      <Out perMinute={view.lately.evictedPerMinute} />
    </div>
  );
}

function skippedKeysText({ queues, kept, policy }: Eviction): string {
  // This queue also has the keys that no policy evicts.
  const keys = queues.none.keys - kept.keys;
  const which = policy === 'reloadable-tlru' ? "that aren't reloadable" : 'without a TTL';
  return keys <= 0 ? '' : ` Keys ${which} are never evicted (${count(keys)}).`;
}

function newParts(share: number, newShare: number): readonly Part[] {
  const over = Math.max(0, share - newShare);
  if (over === 0) {
    const text = `within the ${percent(newShare)} target`;
    return [{ share: share / newShare, tone: 'soft', dot: 's', text }];
  }
  return [
    {
      share: newShare / share,
      tone: 'soft',
      dot: 's',
      text: `${percent(newShare)} target`,
    },
    { share: over / share, tone: 'wait', dot: 'w', text: 'over target' },
  ];
}

export function Queues({ view, limit }: { view: Eviction; limit: Limit }) {
  if (view.policy === 'tlru-due' || view.policy === 'volatile-ttl')
    return <DueQueues view={view} />;
  if (view.policy.endsWith('-lru')) return <LruQueues view={view} />;
  const { main, probation } = view.queues;
  const share = limit.isMemory ? probation.bytes / view.maxmemory : probation.keys / view.maxkeys;
  const isNext = view.nextFrom === 'probation';
  return (
    <div class="queues">
      <Queue title="Main queue" figure={figureOf(main, view)} parts={usesParts(main)}>
        {`${mainQueueText}${skippedKeysText(view)}`}
      </Queue>
      <p class="queue-arrow">
        <Icon name="left" />
        used <br />
        twice
      </p>
      <Queue title="Probation" figure={percent(share)} parts={newParts(share, view.probationShare)}>
        {`${probationText} The next eviction comes from ${isNext ? 'here' : 'the main queue'}.`}
      </Queue>
      <Out perMinute={view.lately.evictedPerMinute} />
    </div>
  );
}
