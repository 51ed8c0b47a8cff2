/**
 * The Near caches page: the applications that have one, how many reads it answers, how soon it is
 * notified of changes, and which keys it holds.
 */
import type {
  NearCaches as All,
  NearApplication,
} from '../../src/features/inspection/shapes/near-caches.js';
import { count } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { type FindingRow, findingRow, type Stat } from '../data/summary.js';
import { Findings } from '../parts/findings.js';
import { PageHeader } from '../parts/page-header.js';
import { Stats } from '../parts/stats.js';
import { Applications } from './near-caches/applications.js';
import { HowTo } from './near-caches/how-to.js';
import { percent, round, titleOf, within } from './near-caches/texts.js';

const everyMs = 3000;
/** With at least this many reads per second, a low hit ratio is reported. */
const fewReads = 10;
const lowShare = 0.3;

interface Sum {
  readonly near: number;
  readonly perSecond: number;
  /** Delay of the slowest application. Null if no application reports it. */
  readonly lagMs: number | null;
}

function sumOf({ applications }: All): Sum {
  const all = applications.flatMap(({ reads }) => reads ?? []);
  const lags = all.flatMap(({ lagMs }) => lagMs ?? []);
  return {
    near: all.reduce((sum, { perSecond, nearShare }) => sum + perSecond * nearShare, 0),
    perSecond: all.reduce((sum, { perSecond }) => sum + perSecond, 0),
    lagMs: lags.length === 0 ? null : Math.max(...lags),
  };
}

function statsOf(all: All): readonly Stat[] {
  const { applications } = all;
  const { near, perSecond, lagMs } = sumOf(all);
  const ifRead = (text: string) => (perSecond > 0 ? text : null);
  return [
    ['Applications', count(applications.length)],
    ['Cached keys', count(applications.reduce((sum, app) => sum + app.keys, 0))],
    ['Hit ratio', ifRead(percent(near / perSecond))],
    ['Hits/s', ifRead(count(round(near)))],
    ['Misses/s', ifRead(count(round(perSecond - near)))],
    ['Max invalidation delay', lagMs === null ? null : within(lagMs)],
  ];
}

function findingsOf(app: NearApplication): readonly FindingRow[] {
  const { fills, reads } = app;
  if (fills) {
    const cause = `${titleOf(app)} has just started or may have missed a change.`;
    return [findingRow('info', cause, 'Wait for it to load all keys.')];
  }
  if (reads === null || reads.perSecond < fewReads || reads.nearShare > lowShare) return [];
  const cause = `${titleOf(app)} has a hit ratio of only ${percent(reads.nearShare)}.`;
  const remedy = 'Enlarge its near cache, or use it only for keys that are read repeatedly.';
  return [findingRow('info', cause, remedy)];
}

export function NearCaches() {
  const polled = usePolled<All>('v1/near-caches', everyMs);
  const { value } = polled;
  return (
    <div class="page">
      <PageHeader
        title="Near caches"
        description="Caches inside your applications, which are invalidated whenever a key changes."
        source={polled}
        silent={value?.silent}
      />
      {value?.applications.length === 0 && <HowTo isSure={value.silent.length === 0} />}
      {value !== null && value.applications.length > 0 && (
        <>
          <Stats stats={statsOf(value)} />
          <Findings rows={value.applications.flatMap(findingsOf)} />
          <Applications all={value} />
        </>
      )}
    </div>
  );
}
