/** The jobs of all nodes: the progress of running jobs, and the results of earlier ones. */
import type { Job } from '../../../src/features/inspection/shapes/jobs.js';
import { change } from '../../data/api.js';
import { clock, count, plural, span } from '../../data/format.js';
import { reportOutcome } from '../../data/notes.js';
import { linkTo } from '../../data/route.js';
import { session, useRights } from '../../data/session.js';
import { useStore } from '../../data/store.js';
import { Bar } from '../../parts/bar.js';
import { Icon } from '../../parts/icon.js';
import { MissingShards } from '../../parts/missing-shards.js';
import {
  didText,
  doingText,
  donePart,
  hasEnded,
  leftOf,
  patternText,
  type ShardJob,
} from './actions.js';
import type { AllJobs } from './all-jobs.js';
import { forgetJob } from './lost-jobs.js';

const idOf = ({ shard, id }: ShardJob) => (shard === null ? id : `${shard}-${id}`);
const whereOf = ({ shard }: ShardJob) => (shard === null ? '' : ` in shard ${shard}`);

function Results({ job }: { job: Job }) {
  const { already, done, notKnown, refused, spared } = job;
  const gone = job.action === 'persist' ? 'already deleted or without a TTL' : 'already deleted';
  const rows = [
    ['text-ok', 'done', donePart(job), done],
    ['quiet-text', 'info', gone, already],
    ['quiet-text', 'edit', 'skipped (changed after counting)', spared],
    ['quiet-text', 'lock', 'skipped (no permission)', refused],
    ['text-unknown', 'not-known', 'unknown (leader changed, will be rechecked)', notKnown],
  ] as const;
  return (
    <div class="ends">
      {rows
        .filter(([, icon, , keys]) => keys > 0 || icon === 'done' || icon === 'info')
        .map(([tone, icon, text, keys]) => (
          <>
            <span class={tone}>
              <Icon name={icon} />
            </span>
            <span>{text}</span>
            <b>{count(keys)}</b>
          </>
        ))}
    </div>
  );
}

function paceOf(job: Job): string {
  if (job.state === 'waits') return 'Waiting for a leader.';
  const perSecond = (job.done / Math.max(1, job.tookMs)) * 1000;
  if (job.state === 'counts' || perSecond < 1) return 'Scanning keys…';
  return `${count(perSecond)} per second, ${span((leftOf(job) / perSecond) * 1000)} left`;
}

function RunningJob({ job, onChange }: { job: ShardJob; onChange: () => void }) {
  const { mayChange } = useRights();
  const now = useStore(session);
  const isOwn = now.kind === 'in' && now.me.user === job.user;
  const handled = job.done + job.already;
  const share = handled / Math.max(1, job.keys);
  const stop = async () => {
    const outcome = await change('POST', `v1/jobs/${encodeURIComponent(job.id)}/stop`, {
      shard: job.shard,
    });
    reportOutcome(outcome, { about: 'stop job', done: 'Changes that were already made are kept.' });
    onChange();
  };
  return (
    <section class="panel" aria-labelledby={idOf(job)}>
      <header>
        <h2 id={idOf(job)}>Running{whereOf(job)}</h2>
        <p>
          started by {job.user} at {clock(job.startedAt).slice(0, 5)} on {job.node}
        </p>
        {mayChange(isOwn ? 'scan' : 'client|kill') && (
          <button class="btn end" type="button" onClick={() => void stop()}>
            <Icon name="hold" />
            Stop
          </button>
        )}
      </header>
      <div class="in">
        <p>
          {doingText(job)} <code>{patternText(job)}</code>
        </p>
        <Bar
          isThick
          label={`${Math.floor(share * 100)} percent`}
          parts={[
            { share, tone: 'accent' },
            { share: job.notKnown / Math.max(1, job.keys), tone: 'unknown' },
          ]}
        />
        <div class="between">
          <b>
            {count(handled)} of {count(job.keys)}
          </b>
          <span class="quiet-text">{paceOf(job)}</span>
        </div>
        <Results job={job} />
        <p class="hint">The job keeps running if you close this page.</p>
      </div>
    </section>
  );
}

const endings: Readonly<Record<string, readonly [tone: string, icon: string, text: string]>> = {
  done: ['ok', 'done', 'done'],
  stopped: ['', 'hold', 'stopped'],
  denied: ['bad', 'lock', 'denied'],
  failed: ['bad', 'not-done', 'failed'],
};

function EndedJob({ job }: { job: ShardJob }) {
  const isDenied = job.state === 'done' && job.done === 0 && job.refused > 0;
  const [tone, icon, text] = endings[isDenied ? 'denied' : job.state]!;
  const left = leftOf(job);
  return (
    <li>
      <span class={`pill ${tone}`}>
        <Icon name={icon} />
        {text}
      </span>
      <span>
        <code>{patternText(job)}</code> {job.done === 0 ? 'no keys changed' : didText(job)}
        {whereOf(job)}
        {job.state !== 'done' && left > 0 && `, ${count(left)} left`}
        {job.spared > 0 && `, ${count(job.spared)} skipped (changed after counting)`}
        {job.refused > 0 && `, ${count(job.refused)} skipped (no permission)`}
        {job.notKnown > 0 && `, ${count(job.notKnown)} with an unknown outcome`}
        {job.why !== null && `: ${job.why}`}
      </span>
      <b>{count(job.done)}</b>
    </li>
  );
}

function LostJob({ job, onChange }: { job: ShardJob; onChange: () => void }) {
  const { action, db, type, node, done, keys } = job;
  const match = patternText(job);
  const dismiss = () => {
    forgetJob(job);
    onChange();
  };
  return (
    <section class="panel" aria-labelledby={idOf(job)}>
      <header>
        <h2 id={idOf(job)}>Result unknown{whereOf(job)}</h2>
        <button class="btn end" type="button" onClick={dismiss}>
          Dismiss
        </button>
      </header>
      <div class="in">
        <p>
          {doingText(job)} <code>{match}</code>
        </p>
        <p class="text-unknown" role="alert">
          <Icon name="not-known" /> {node} no longer reports this job, and jobs don't survive a
          restart. Some keys may remain{action === 'delete' ? '' : ' unchanged'}: it was last seen
          at {count(done)} of {plural(keys, 'key')}.
        </p>
        <p>
          {/* The job's ID makes this a new address, even if the same keys are selected. */}
          <a href={linkTo('many', { db: String(db), match, type, job: job.id })}>
            Count the matching keys
          </a>
        </p>
      </div>
    </section>
  );
}

export function JobList({
  jobs,
  lost,
  silent,
  missing,
  onChange,
}: AllJobs & { onChange: () => void }) {
  const ended = jobs.filter(hasEnded);
  return (
    <div class="stack">
      <MissingShards what="jobs" missing={missing} />
      {lost.map((job) => (
        <LostJob key={idOf(job)} job={job} onChange={onChange} />
      ))}
      {jobs
        .filter((job) => !hasEnded(job))
        .map((job) => (
          <RunningJob key={idOf(job)} job={job} onChange={onChange} />
        ))}
      <section class="panel" aria-labelledby="before">
        <header>
          <h2 id="before">Job history</h2>
          {silent.length > 0 && <p>No response from {silent.join(', ')}</p>}
        </header>
        {ended.length === 0 ? (
          <div class="in">
            <p class="hint">No finished jobs.</p>
          </div>
        ) : (
          <ul class="lines">
            {ended.map((job) => (
              <EndedJob key={idOf(job)} job={job} />
            ))}
          </ul>
        )}
      </section>
    </div>
  );
}
