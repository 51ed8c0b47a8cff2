/**
 * The page Near caches: the applications that have one, how many reads it answers, how soon it is
 * notified of changes, and which keys it holds.
 */
import type { ComponentChildren } from 'preact';
import type {
  NearCaches as All,
  NearApplication,
} from '../../src/features/inspection/shapes/near-caches.js';
import { clock, count, plural } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { Bar } from '../parts/bar.js';
import { Empty } from '../parts/empty.js';
import { Icon } from '../parts/icon.js';
import { PageSummary } from '../parts/page-summary.js';
import { Applications } from './near-caches/applications.js';
import { HowTo } from './near-caches/how-to.js';
import { percent, readsOf, round, titleOf, within } from './near-caches/texts.js';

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

function sentence({ applications, silent }: All, { near, perSecond }: Sum): string {
  if (applications.length === 0) {
    return silent.length === 0
      ? 'All reads reach the cluster.'
      : 'No near caches at the nodes that respond.';
  }
  if (perSecond > 0) {
    return `Near caches answer ${percent(near / perSecond)} of all reads.`;
  }
  const keys = applications.reduce((sum, app) => sum + app.keys, 0);
  const who = plural(applications.length, 'application');
  const verb = applications.length === 1 ? 'holds' : 'hold';
  const where = applications.length === 1 ? 'a near cache' : 'near caches';
  return `${who} ${verb} ${plural(keys, 'key')} in ${where}.`;
}

function Reads({ near, perSecond }: Sum) {
  const share = near / perSecond;
  return (
    <section class="reads" aria-label="Where reads are answered">
      <div class="between">
        <span>
          <b>{count(round(near))}</b> reads per second answered by near caches
        </span>
        <span>
          <b>{count(round(perSecond - near))}</b> reach the cluster
        </span>
      </div>
      <Bar
        isThick
        parts={[
          { share, tone: 'accent' },
          { share: 1 - share, tone: 'soft' },
        ]}
      />
    </section>
  );
}

interface NoteProps {
  readonly icon: string;
  readonly isWait: boolean;
  readonly children: ComponentChildren;
}

function Note({ icon, isWait, children }: NoteProps) {
  return (
    <div class={isWait ? 'note wait' : 'note'}>
      <Icon name={icon} />
      <div>
        <p>{children}</p>
      </div>
    </div>
  );
}

function Advice({ app }: { app: NearApplication }) {
  const { fills, reads } = app;
  const saysLittle = reads === null || reads.perSecond < fewReads || reads.nearShare > lowShare;
  if (!fills && saysLittle) return null;
  return (
    <Note icon={fills ? 'again' : 'info'} isWait={fills}>
      <b>
        {titleOf(app)} {fills ? 'is loading.' : 'has a low hit ratio.'}
      </b>{' '}
      {fills
        ? 'It has just started or may have missed a change, so it loads all keys first.'
        : `Its near cache answers only ${percent(reads!.nearShare)} ${readsOf(reads!)}.`}
    </Note>
  );
}

export function NearCaches() {
  const { value, refusal, isLive, asOf } = usePolled<All>('v1/near-caches', everyMs);
  const trouble = isLive ? refusal : 'No node responds.';
  if (value === null) {
    return (
      <div class="page">
        <PageSummary title="Near caches" />
        {trouble !== null && <Empty icon="silent" isBad title="No response" more={trouble} />}
      </div>
    );
  }
  const { applications, silent } = value;
  const isSure = silent.length === 0;
  const sum = sumOf(value);
  return (
    <div class="page">
      <PageSummary
        title={sentence(value, sum)}
        more={`When a key changes, each application that holds it ${
          sum.lagMs === null ? 'is notified immediately' : `is notified within ${within(sum.lagMs)}`
        }.`}
      />
      {sum.perSecond > 0 && <Reads {...sum} />}
      {applications.length === 0 ? <HowTo isSure={isSure} /> : <Applications all={value} />}
      {applications.map((app) => (
        <Advice key={`${app.address} ${app.name}`} app={app} />
      ))}
      {(silent.length > 0 || trouble !== null) && (
        <Note icon="silent" isWait>
          {trouble === null
            ? `${silent.join(', ')} did not respond: applications at these nodes are missing.`
            : `As of ${clock(asOf)}: ${trouble}`}
        </Note>
      )}
    </div>
  );
}
