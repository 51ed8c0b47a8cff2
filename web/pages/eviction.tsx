/** The page Eviction: which keys are evicted next and why, and the memory limit. */
import { useState } from 'preact/hooks';
import type { Eviction as View } from '../../src/features/inspection/shapes/eviction.js';
import { clock } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { useRights } from '../data/session.js';
import { Empty } from '../parts/empty.js';
import { Icon } from '../parts/icon.js';
import { PageSummary } from '../parts/page-summary.js';
import { LimitDialog } from './eviction/limit-dialog.js';
import { NextKeys } from './eviction/next-keys.js';
import { Queues } from './eviction/queues.js';
import { isFull, limitOf, meaning, title } from './eviction/texts.js';

const everyMs = 5000;

export function Eviction() {
  const {
    value: view,
    asOf,
    isLive,
    refusal,
    refresh,
  } = usePolled<View>('v1/eviction?count=0', everyMs);
  const { mayChange } = useRights();
  const [isDialogOpen, setDialogOpen] = useState(false);
  if (view === null) {
    return (
      <div class="page">
        <PageSummary title="Eviction" isLoading={refusal === null} />
        {refusal !== null && <Empty icon="silent" isBad title="No response" more={refusal} />}
      </div>
    );
  }
  const limit = limitOf(view);
  const old = isLive && refusal === null ? '' : ` As of ${clock(asOf)}.`;
  return (
    <div class="page">
      <PageSummary title={title(view, limit)} more={meaning(view, limit) + old}>
        {mayChange('config|set') && (
          <div class="acts">
            <button class="btn" type="button" onClick={() => setDialogOpen(true)}>
              <Icon name="edit" />
              {limit === null ? 'Set a limit' : 'Change the limit'}
            </button>
          </div>
        )}
      </PageSummary>
      {limit !== null && view.policy !== 'noeviction' && (
        <>
          <Queues view={view} limit={limit} />
          <NextKeys key={`${view.policy} ${limit.text}`} isFull={isFull(limit)} />
        </>
      )}
      {isDialogOpen && (
        <LimitDialog view={view} onClose={() => setDialogOpen(false)} onDone={() => refresh()} />
      )}
    </div>
  );
}
