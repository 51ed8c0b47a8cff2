/** The Eviction page: which keys are evicted next and why, and the memory limit. */
import { useState } from 'preact/hooks';
import type { Eviction as View } from '../../src/features/inspection/shapes/eviction.js';
import { usePolled } from '../data/poll.js';
import { useRights } from '../data/session.js';
import { Findings } from '../parts/findings.js';
import { Icon } from '../parts/icon.js';
import { PageHeader } from '../parts/page-header.js';
import { Stats } from '../parts/stats.js';
import { LimitDialog } from './eviction/limit-dialog.js';
import { NextKeys } from './eviction/next-keys.js';
import { Queues } from './eviction/queues.js';
import {
  evictionFindings,
  evictionStats,
  isFull,
  limitOf,
  readsRecordedFrom,
} from './eviction/texts.js';
import { LargestPrefixes } from './eviction/unevictable-prefixes.js';

const everyMs = 5000;

function Prefixes({ title, prefixes }: { title: string; prefixes: string }) {
  if (prefixes === '') return null;
  return (
    <div>
      <dt>{title}</dt>
      <dd class="badges">
        {prefixes.split(' ').map((prefix) => (
          <bdi class="type" key={prefix}>
            {prefix}
          </bdi>
        ))}
      </dd>
    </div>
  );
}

export function Eviction() {
  const polled = usePolled<View>('v1/eviction?count=0', everyMs);
  const { value: view, refresh } = polled;
  const { may, mayChange } = useRights();
  const [isDialogOpen, setDialogOpen] = useState(false);
  if (view === null)
    return (
      <div class="page">
        <PageHeader title="Eviction" source={polled} />
      </div>
    );
  const limit = limitOf(view);
  // Counting the prefixes takes a scan, so it's only repeated when the total has changed a lot.
  const magnitude = Math.floor(Math.log2(view.unevictable.keys));
  const rules = [view.policy, view.evictPrefixes, view.kept.prefixes].join('\n');
  return (
    <div class="page">
      <PageHeader title="Eviction" description="All nodes evict the same keys." source={polled}>
        {mayChange('config|set') && (
          <div class="acts">
            <button class="btn" type="button" onClick={() => setDialogOpen(true)}>
              <Icon name="edit" />
              {limit === null ? 'Set limit' : 'Edit limit'}
            </button>
          </div>
        )}
      </PageHeader>
      <Stats stats={evictionStats(view, limit)}>
        {view.policy === 'reloadable-tlru' && (
          <Prefixes title="Evictable prefixes" prefixes={view.evictPrefixes} />
        )}
        <Prefixes title="Protected prefixes" prefixes={view.kept.prefixes} />
      </Stats>
      <Findings rows={evictionFindings(view, limit)} />
      {limit !== null && view.unevictable.keys > 0 && may('scan') && may('type') && (
        <LargestPrefixes key={`${rules} ${magnitude}`} />
      )}
      {limit !== null && view.policy !== 'noeviction' && (
        <>
          {limit.share < readsRecordedFrom && (
            <p class="quiet-text">
              Reads only count once the cache is three quarters full. Until then, even a frequently
              read key can appear as unused below.
            </p>
          )}
          <Queues view={view} limit={limit} />
          <NextKeys key={`${rules} ${limit.text}`} isFull={isFull(limit)} polledAt={polled.asOf} />
        </>
      )}
      {isDialogOpen && (
        <LimitDialog view={view} onClose={() => setDialogOpen(false)} onDone={() => refresh()} />
      )}
    </div>
  );
}
