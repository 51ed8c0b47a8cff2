/**
 * The page Bulk actions: the keys that match a pattern are counted, the user types their number,
 * and a job on a node processes them. The selection is part of the address, so that other pages can
 * link to it.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import { ResponseError } from '../data/api.js';
import { useNow } from '../data/clock.js';
import { about, clock, count, plural } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { goTo, linkTo, usePlace } from '../data/route.js';
import { useRights } from '../data/session.js';
import { scopeText, shardsText, sumOf } from '../data/shards.js';
import { PageSummary } from '../parts/page-summary.js';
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
      const trouble =
        error instanceof ResponseError ? error.message : 'No node responds. Count again.';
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
  if (action === 'import') {
    const more = (
      <>
        From an export, an RDB file of Redis or Valkey, or any file with keys and values.{' '}
        <code>ttl</code> is in seconds, <code>ttlMs</code> in milliseconds.
      </>
    );
    return <PageSummary title="Import keys" more={more} />;
  }
  if (isCounting)
    return <PageSummary title="Counting…" more="All keys of the database are searched." />;
  if (counted !== null) {
    const { db, match, type } = counted.chosen;
    const words = (
      <>
        Counted {about(now - counted.at)} ago for <code>{match}</code>
        {type !== '' && `, only the type ${type},`} in database {db}
        {scopeText(counted.missing)}.
        {action !== 'export' && ' Keys that are set later are not changed.'}
      </>
    );
    const isNone = counted.keys === 0;
    const title = isNone
      ? `No keys match${scopeText(counted.missing)}.`
      : `${plural(counted.keys, 'key')} counted. Nothing is changed yet.`;
    return <PageSummary title={title} more={words} />;
  }
  if (jobs === null) return <PageSummary title="Bulk actions" />;
  const job = jobs.find((each) => !hasEnded(each)) ?? jobs[0];
  if (job === undefined) {
    return (
      <PageSummary
        title="No job has run yet."
        more="Keys are counted before anything is changed. Keys that are set later are not changed."
      />
    );
  }
  const all = jobsLike(job, jobs);
  const [done, keys] = [sumOf(all, (each) => each.done), sumOf(all, (each) => each.keys)];
  const title = `${count(done)} of ${plural(keys, 'key')} ${actions[job.action].done}.`;
  const shards = all.flatMap(({ shard }) => shard ?? []).sort();
  const why = all.find((each) => each.why !== null)?.why ?? null;
  const which = hasEnded(job)
    ? `The last job, at ${clock(job.startedAt)}, processed`
    : 'A job processes';
  const more = (
    <>
      {which} <code>{patternText(job)}</code> in database {job.db}
      {shards.length > 0 && ` of ${shardsText(shards)}`}.{why !== null && ` It failed: ${why}`}
    </>
  );
  return <PageSummary title={title} more={more} />;
}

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
