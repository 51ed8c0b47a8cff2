/**
 * `npm run bench -- hits`: hit ratios against Redis' policies at equal capacity, in percentage
 * points, and the log bytes that recency costs.
 */
import { median } from '../lib/load/load-result.js';
import { Progress } from '../lib/results/progress.js';
import { type Cell, measureCells } from './cells.js';
import { benchLive } from './live.js';
import { OwnReplay } from './own-replay.js';
import { RedisModel, redisPolicies } from './redis-model.js';
import { runSideTraffic, sideTraffic } from './side-traffic.js';
import { capacityShares } from './trace.js';
import { findWorkloads } from './workloads.js';
import { type Found, runWrittenFirst, writtenFirst } from './written-first.js';

export interface HitsOptions {
  readonly only?: string;
  /** The directory that contains the third-party traces. */
  readonly traces?: string;
  readonly policy: string;
  readonly rate: string;
  /** Minutes; 0: no sample over RESP. */
  readonly live: string;
}

/** What the project aims at, against allkeys-lru. */
const aims = { mean: 3, belowShare: 0.05, worst: -3.5, logBytesPerGet: 0.3 } as const;
const percent = (ratio: number) => (ratio * 100).toFixed(2);
const signed = (points: number) => `${points < 0 ? '' : '+'}${points.toFixed(2)}`;
const mean = (values: readonly number[]) =>
  values.reduce((sum, value) => sum + value, 0) / values.length;

export async function benchHits({
  only,
  traces,
  policy,
  rate,
  live,
}: HitsOptions): Promise<readonly Cell[]> {
  const { found, missing } = findWorkloads(traces);
  if (missing.length > 0) {
    console.error(
      `Skipping ${missing.join(', ')}. To include them, download them as described in ` +
        'bench/hits/README.md and pass --traces.',
    );
  }
  const hasRun = [benchWrittenFirst, benchSideTraffic]
    .map((bench) => bench(only ?? '', policy, Number(rate)))
    .includes(true);
  const names = found.map(({ name }) => name);
  const chosen = names.filter((name) => name.includes(only ?? ''));
  if (chosen.length === 0) {
    if (hasRun) return [];
    throw new Error(`no workload has '${only}' in its name`);
  }
  const progress = new Progress(process.stderr);
  progress.expect(chosen.length);
  const cells: Cell[] = [];
  const heads = ['capacity', policy, ...redisPolicies, 'points', 'log B/GET'];
  console.log(`${'hits in %'.padEnd(24)}${heads.map((head) => head.padStart(14)).join('')}`);
  const options = { policy, traces, requestsPerSecond: Number(rate) };
  await measureCells(chosen, options, (measured) => {
    cells.push(...measured);
    progress.clear();
    for (const cell of measured) console.log(row(cell));
    progress.step(measured[0]!.workload);
  });
  progress.end();
  summarize(cells);
  if (Number(live) > 0) await benchLive(found, Number(live));
  return cells;
}

/** Prints the table of data that is written first. Returns false if none of it is chosen. */
function benchWrittenFirst(only: string, policy: string, requestsPerSecond: number): boolean {
  const chosen = writtenFirst.filter(({ name }) => `written first: ${name}`.includes(only));
  if (chosen.length === 0) return false;
  const policies = [...new Set([policy, 'allkeys-lru'])];
  const print = (name: string, texts: readonly string[]) =>
    console.log(`${name.padEnd(24)}${texts.map((text) => text.padStart(26)).join('')}`);
  const describe = ({ data, worstTurnover, loaded }: Found) =>
    [data, worstTurnover, loaded]
      .map((each) => (Number.isNaN(each) ? '-' : percent(each)).padStart(7))
      .join('');
  console.log(
    'Found in % from the third turnover on: all, in the worst turnover, and of loaded keys',
  );
  print('written first', [...policies, 'Redis, allkeys-lru']);
  for (const workload of chosen) {
    const own = policies.map((policy) =>
      runWrittenFirst(
        workload,
        (trace, capacity) => new OwnReplay(trace, { capacity, policy, requestsPerSecond }),
      ),
    );
    const redis = runWrittenFirst(
      workload,
      (trace, capacity) => new RedisModel(trace, capacity, 'allkeys-lru'),
    );
    print(workload.name, [...own, redis].map(describe));
  }
  return true;
}

/** Prints the table of pages alongside other traffic. Returns false if none of it is chosen. */
function benchSideTraffic(only: string, policy: string, requestsPerSecond: number): boolean {
  const chosen = sideTraffic.filter(({ name }) => `side traffic: ${name}`.includes(only));
  if (chosen.length === 0) return false;
  const print = (name: string, texts: readonly string[]) =>
    console.log(`${name.padEnd(24)}${texts.map((text) => text.padStart(16)).join('')}`);
  console.log("Page hits in %, and probation's share of the capacity");
  print('side traffic', [policy, 'probation', 'allkeys-lru']);
  for (const workload of chosen) {
    const own = runSideTraffic(workload, { policy, requestsPerSecond });
    const lru = runSideTraffic(workload, { policy: 'allkeys-lru', requestsPerSecond });
    print(workload.name, [own.hits, own.probationShare, lru.hits].map(percent));
  }
  return true;
}

const gain = ({ own, redis }: Cell, over: (typeof redisPolicies)[number]) =>
  (own - redis[over]) * 100;

function row(cell: Cell): string {
  const numbers = [
    `${cell.share * 100}%`,
    percent(cell.own),
    ...redisPolicies.map((policy) => percent(cell.redis[policy])),
    signed(gain(cell, 'allkeys-lru')),
    cell.logBytesPerGet.toFixed(3),
  ];
  return `${cell.workload.padEnd(24)}${numbers.map((text) => text.padStart(14)).join('')}`;
}

function summarize(cells: readonly Cell[]): void {
  for (const policy of redisPolicies) {
    const gains = cells.map((cell) => gain(cell, policy));
    const below = gains.filter((points) => points < -1).length / gains.length;
    const wanted =
      policy === 'allkeys-lru' ? ` (aims ${signed(aims.mean)}, 5%, ${aims.worst})` : '';
    console.log(
      `over ${policy}: mean ${signed(mean(gains))} points, ${percent(below)}% of ${gains.length} ` +
        `cells below -1, worst ${signed(Math.min(...gains))}${wanted}`,
    );
  }
  for (const share of capacityShares) {
    const gains = cells.filter((c) => c.share === share).map((c) => gain(c, 'allkeys-lru'));
    console.log(`  at ${share * 100}% over allkeys-lru: mean ${signed(mean(gains))}`);
  }
  const bytes = cells.map((cell) => cell.logBytesPerGet);
  console.log(
    `log bytes per GET: mean ${mean(bytes).toFixed(3)}, median ${median(bytes).toFixed(3)}, ` +
      `most ${Math.max(...bytes).toFixed(3)} (aim ${aims.logBytesPerGet} for the mean)`,
  );
}
