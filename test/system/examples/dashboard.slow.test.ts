/** Has Prometheus evaluate the Grafana dashboard's queries on scrapes of a known workload. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import {
  commandsPerRound,
  held,
  KnownWorkload,
  perRound,
  roundSeconds,
  scrape,
} from '../../cluster/known-workload.js';
import { needs } from '../../harness/processes/tools.js';
import { now } from '../../harness/scenario/index.js';

interface Panel {
  readonly title: string;
  readonly targets: readonly { readonly expr: string }[];
}

const file = new URL('../../../examples/grafana/tgcache.json', import.meta.url);
const panels: readonly Panel[] = JSON.parse(readFileSync(file, 'utf8')).panels;
const rounds = 6;
const sum = (values: readonly number[]) => values.reduce((all, value) => all + value);

/** Asserts that the series of each query add up to the expected value. */
function evaluate(series: object[], expected: Record<string, readonly number[]>) {
  const checks = Object.entries(expected).flatMap(([title, values]) => {
    const { targets } = panels.find((panel) => panel.title === title)!;
    expect(targets, title).toHaveLength(values.length);
    return targets.map(({ expr }, at) => {
      const total = `sum((${expr.replaceAll('$__rate_interval', '1m')}) >= 0)`;
      return {
        expr: `abs(round(1e9 * (${total} - ${values[at]})))`,
        eval_time: `${(rounds - 1) * roundSeconds}s`,
        exp_samples: [{ labels: '{}', value: 0 }],
      };
    });
  });
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-dashboard-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const tests = [{ interval: `${roundSeconds}s`, input_series: series, promql_expr_test: checks }];
  writeFileSync(
    path.join(dir, 'test.yml'),
    stringify({ evaluation_interval: `${roundSeconds}s`, tests }),
  );
  const run = spawnSync('promtool', ['test', 'rules', 'test.yml'], { cwd: dir, encoding: 'utf8' });
  expect(run.status, run.stdout + run.stderr).toBe(0);
}

it('every panel shows the known counts, summed over two shards', async () => {
  needs('promtool');
  const workload = await KnownWorkload.start();
  const scrapes: Map<string, number>[][] = [];
  for (let round = 0; round < rounds; round++) {
    const sinceMs = now();
    scrapes.push(await Promise.all(workload.cluster.nodes.map(scrape)));
    await workload.round(sinceMs);
  }
  // A second shard with the same load would report the same samples under other instances.
  const shards = ['a', 'b'];
  const series = shards.flatMap((shard) =>
    scrapes.at(-1)!.flatMap((newest, node) =>
      [...newest]
        .filter(([, value]) => Number.isFinite(value))
        .map(([name]) => ({
          series: name.replace(/\{|$/, `{instance="${shard}${node}",`).replace(/,$/, '}'),
          values: scrapes.map((nodes) => nodes[node]!.get(name) ?? 0).join(' '),
        })),
    ),
  );
  const rate = (count: number) => (shards.length * count) / roundSeconds;
  const ofAll = (name: string) =>
    shards.length * sum(scrapes.at(-1)!.map((node) => node.get(name)!));
  const scrapesPerRound = 3;
  const expected = {
    Leader: [shards.length],
    Elections: [0],
    'Replication lag': [0],
    'Commands per second': [rate(sum(commandsPerRound) + scrapesPerRound)],
    // Commands take no virtual time, so each of the four groups is in the lowest bucket.
    'Command latency, p99': [4 * 0.99 * 0.000016],
    'Errors per second': [rate(1)],
    'Hit ratio': [perRound.hits / (perRound.hits + perRound.misses)],
    'Memory used by keys and values': [
      ofAll('tgcache_memory_used_bytes'),
      held.maxmemory,
      ofAll('tgcache_memory_allocated_bytes'),
    ],
    'Evictions and expirations per second': [rate(perRound.evicted), rate(perRound.expired)],
    Keys: [shards.length * held.keys],
    Clients: [shards.length * (4 + scrapesPerRound), 0],
    'Event loop delay': [ofAll('tgcache_event_loop_late_seconds')],
    // These are per key, and a key is only in one shard.
    'Queue length': [held.jobs + held.entries],
    'Consumer group lag': [held.lag],
    'Waiting workers': [1],
  };
  expect(Object.keys(expected)).toEqual(panels.map(({ title }) => title));
  evaluate(series, expected);
});

it.each([
  ['no election when a node restarts and reports term 0 while it loads', '7 7 7 0 7 7', 0],
  ['three elections between two scrapes', '7 7 7 7 10 10', 3],
])('counts %s', (_, values, count) => {
  needs('promtool');
  evaluate([{ series: 'tgcache_raft_term{instance="a"}', values }], { Elections: [count] });
});
