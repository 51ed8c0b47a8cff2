/**
 * The Bulk actions page: the keys that match a pattern are counted, the user types their number,
 * and a job on a node processes them. The selection is part of the address, so that other pages can
 * link to it.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import { noResponse, ResponseError } from '../data/api.js';
import { useNow } from '../data/clock.js';
import { about, clock, count } from '../data/format.js';
import { typeName } from '../data/key-kinds.js';
import { usePolled } from '../data/poll.js';
import { goTo, linkTo, usePlace } from '../data/route.js';
import { useRights } from '../data/session.js';
import { reasonIn, scopeText, sumOf } from '../data/shards.js';
import { PageHeader } from '../parts/page-header.js';
import { Stats } from '../parts/stats.js';
import {
  type Action,
  actions,
  hasEnded,
  offeredActions,
  patternText,
} from './many-keys/actions.js';
import { type AllJobs, jobsLike, readJobs } from './many-keys/all-jobs.js';
import { type Chosen, type Counted, countKeys } from './many-keys/counted.js';
import { Form } from './many-keys/form.js';
import { JobList } from './many-keys/job-list.js';

const busyMs = 500;
const idleMs = 3000;

interface Count {
  readonly counted: Counted | null;
  readonly isCounting: boolean;
  readonly trouble: string | null;
}

const nothing: Count = { counted: null, isCounting: false, trouble: null };

function useCount() {
  const [state, setState] = useState(nothing);
  const asked = useRef(new AbortController());
  const forget = () => {
    asked.current.abort();
    setState(nothing);
  };
  const run = async (chosen: Chosen, action: Action | null) => {
    forget();
    asked.current = new AbortController();
    const { signal } = asked.current;
    setState({ ...nothing, isCounting: true });
    try {
      setState({ ...nothing, counted: await countKeys(chosen, action === 'delete', signal) });
    } catch (error) {
      if (signal.aborted) return;
      const trouble = error instanceof ResponseError ? reasonIn(error.message) : noResponse;
      setState({ ...nothing, trouble });
    }
  };
  useEffect(() => () => asked.current.abort(), []);
  return { ...state, run, forget };
}

interface SummaryProps extends Count {
  /** Null before the first response. */
  readonly jobs: AllJobs['jobs'] | null;
  readonly action: Action | null;
}

function Summary({ action, counted, isCounting, jobs }: SummaryProps) {
  const now = useNow();
  if (action === 'import') return null;
  if (isCounting) return <Stats stats={[['Matching keys', 'Counting…']]} />;
  if (counted !== null) {
    const { db, match, type } = counted.chosen;
    return (
      <Stats
        stats={[
          ['Matching keys', count(counted.keys), scopeText(counted.missing).trim()],
          ['Pattern', match],
          ['Type', typeName(type) || null],
          ['Database', db],
          ['Counted', `${about(now - counted.at)} ago`],
        ]}
      />
    );
  }
  const job = jobs?.find((each) => !hasEnded(each)) ?? jobs?.[0];
  // The row stays, so that the form doesn't move while the user types.
  if (jobs === null || job === undefined) return <Stats stats={[['Matching keys', '–']]} />;
  const all = jobsLike(job, jobs);
  const [done, keys] = [sumOf(all, (each) => each.done), sumOf(all, (each) => each.keys)];
  const shards = all.flatMap(({ shard }) => shard ?? []).sort();
  return (
    <Stats
      stats={[
        [hasEnded(job) ? 'Last job' : 'Current job', actions[job.action].offer],
        [`Keys ${actions[job.action].done}`, `${count(done)} of ${count(keys)}`],
        ['Pattern', patternText(job)],
        ['Database', String(job.db)],
        ['Shards', shards.join(', ') || null],
        ['Started', clock(job.startedAt)],
      ]}
    />
  );
}

const description =
  'Keys are counted before anything changes. Keys written after that are skipped.';
const importDescription = (
  <>
    Import a tgcache export, a Redis or Valkey RDB file, or a CSV or JSON file. Specify{' '}
    <code>ttl</code> in seconds or <code>ttlMs</code> in milliseconds.
  </>
);

export function ManyKeys() {
  const { words } = usePlace();
  const given = (name: string, without = '') => words.get(name) ?? without;
  const inAddress: Chosen = { db: given('db', '0'), match: given('match'), type: given('type') };
  const [chosen, setChosen] = useState(inAddress);
  const offered = offeredActions(useRights());
  const [wanted, setAction] = useState<Action | null>(given('action') as Action);
  const action = offered.find((each) => each === wanted) ?? null;
  const [pollMs, setPollMs] = useState(idleMs);
  // Users without permission for a job get no list of them.
  const mayRunJobs = offered.some((each) => each !== 'export' && each !== 'import');
  const { value, refresh } = usePolled(mayRunJobs ? 'v1/jobs' : null, pollMs, readJobs);
  const { run, forget, ...state } = useCount();
  const isBusy = value?.jobs.some((job) => !hasEnded(job)) === true;
  useEffect(() => setPollMs(isBusy ? busyMs : idleMs), [isBusy]);
  const address = String(words);
  useEffect(() => {
    setChosen(inAddress);
    if (inAddress.match === '') forget();
    else void run(inAddress, action);
  }, [address]);
  const count = () => {
    const link = linkTo('many', { ...chosen });
    if (link === linkTo('many', { ...inAddress })) void run(chosen, action);
    else goTo(link, { replace: true });
  };
  return (
    <div class="page">
      <PageHeader
        title="Bulk actions"
        description={action === 'import' ? importDescription : description}
      />
      <Summary {...state} action={action} jobs={value?.jobs ?? null} />
      <div class="jobs">
        <Form
          {...state}
          action={action}
          onAction={(next) => {
            setAction(next);
            const hasCount = state.counted !== null || state.isCounting;
            if (next === 'delete' && hasCount) void run(chosen, next);
          }}
          chosen={chosen}
          onChoose={(next) => {
            setChosen(next);
            forget();
          }}
          onCount={count}
          onBegun={() => {
            forget();
            refresh();
          }}
        />
        {value !== null && <JobList {...value} onChange={refresh} />}
      </div>
    </div>
  );
}
