/** The page Queues and the alert for queues, with three real nodes. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { waitFor } from '../../harness/processes/clusters.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import { needs } from '../../harness/processes/tools.js';
import {
  type ConsolePage,
  expectAccessible,
  findingRow,
  openConsole,
  pictures,
  stat,
} from './console.js';

let nodes: HttpCluster;
let browser: Browser;
let open: ConsolePage;
const workers: RespPipe[] = [];

const evil = '<img src=x onerror="document.title=1">\n';
/** They differ only in the middle. */
const consumers = ['a', 'b'].map((id) => `${'worker-'.repeat(10)}${id}${'.example'.repeat(8)}`);

/** Starts a client that waits at this node until the tests end. */
async function wait(node: string, name: string, ...command: string[]): Promise<void> {
  const worker = await RespPipe.open(nodes.cluster.port(node), 2);
  workers.push(worker);
  await worker.ask([['CLIENT', 'SETNAME', name]]);
  // The reply is the end of the connection.
  void Promise.allSettled([worker.ask([command])]);
}

async function push(jobs: number): Promise<void> {
  await nodes.run('n1', ['RPUSH', 'mail', ...Array<string>(jobs).fill('job')]);
}

beforeAll(async () => {
  [nodes, browser] = await Promise.all([startHttpCluster(['queue-stuck-ms=1000']), startBrowser()]);
  open = await openConsole(browser, nodes.urlOf('n2'), 'nodes');
});
afterAll(async () => {
  for (const worker of workers) worker.close();
  await closePages();
  await nodes?.cluster.destroy();
});

const link = () => open.page.getByRole('navigation').getByRole('link', { name: /^Queues/ });
const rowsOf = (name: string) =>
  open.page.getByRole('region', { name, exact: true }).locator('tbody tr');

it('is not offered without queues', async () => {
  await stat(open.page, 'Status', 'Healthy').waitFor();
  expect(await link().count()).toBe(0);
});

it('names a queue that grows and a group without a living worker', async () => {
  const { page } = open;
  await nodes.run(
    'n1',
    ['RPUSH', 'mail', 'first', 'second'],
    ['BLPOP', 'mail', '0'],
    ...['billing', 'search'].map((name) => ['XGROUP', 'CREATE', 'orders', name, '$', 'MKSTREAM']),
    ...['1', '2', '3'].map((order) => ['XADD', 'orders', '*', 'order', order]),
    ...consumers.map((name) =>
      `XREADGROUP GROUP billing ${name} COUNT 1 STREAMS orders >`.split(' '),
    ),
    'XREADGROUP GROUP search ann STREAMS orders >'.split(' '),
  );
  await wait('n3', 'indexer', ...'XREADGROUP GROUP search ann BLOCK 0 STREAMS orders >'.split(' '));
  await wait('n1', 'painter', 'BLPOP', 'thumbnails', evil, '0');
  await wait('n3', 'painter', 'BLPOP', 'thumbnails', '0');
  await findingRow(page, /Queue “mail”|Group “billing”/)
    .first()
    .waitFor();
  await push(3999);
  await page.reload();
  await link().click();

  await findingRow(page, /Queue “mail” has 4,000 jobs, and no.*Check that your workers/).waitFor();
  await page.getByText('Group “billing” on “orders” has 3 jobs but no active workers.').waitFor();
  await expect
    .poll(() => rowsOf('All queues').allInnerTexts())
    .toEqual([
      expect.stringMatching(/^mail\s+stuck\s+\S+\s+4,000\s+–\s+0\s+0$/),
      expect.stringMatching(/^orders\s+group stuck\s+\S+\s+3\s+[\d.]+ \w+\s+0\s+1$/),
      ...[0, 1].map(() => expect.stringMatching(/^(thumbnails\s+ok[\s0–]+2|<img.*ok[\s0–]+1)$/s)),
    ]);
  await expect
    .poll(() => rowsOf('Consumer groups').allInnerTexts())
    .toEqual([
      expect.stringMatching(/^orders\s+billing\s+stuck\s+\S+\s+1\s+2\s+.+ ago\s+0$/),
      expect.stringMatching(/^orders\s+search\s+ok\s+\S+\s+0\s+3\s+now\s+1$/),
    ]);
  await expectAccessible(page);
  await pictures(page, 'queues');
});

it('shows that the queue still grows', async () => {
  const trend = rowsOf('All queues').filter({ hasText: /^mail.*\+[\d,]+/ });
  await waitFor('the trend', async () => {
    await push(1);
    return (await trend.count()) > 0 || null;
  });
});

it('fires the alert for them, with the metrics of the leader', async () => {
  needs('promtool');
  const lines = await waitFor('the metrics of the leader', async () => {
    for (const id of ['n1', 'n2', 'n3']) {
      const text = (await nodes.send(id, 'GET', '/metrics')).body.toString();
      const stuck = text.match(/^tgcache_queue_stuck\{.* 1$/gm) ?? [];
      if (text.includes('\ntgcache_raft_leader 1\n') && stuck.length === 2) return text.split('\n');
    }
    return null;
  });
  const series = lines.flatMap((line) => {
    const [, name, value] = /^(tgcache_(?:queue_|raft_leader).*) (\S+)$/.exec(line) ?? [];
    return name === undefined ? [] : [{ series: name, values: `${value}+0x10` }];
  });
  const alert = (who: string, labels: object) => ({
    exp_labels: { severity: 'warning', db: '0', ...labels },
    exp_annotations: {
      summary: `${who} has no active workers or keeps growing`,
      action:
        'Check that your workers are running. ' +
        "The console's Queues page shows which queue is stuck.",
      manual: 'docs/reference/findings-and-alerts.md',
    },
  });
  const alerts = [
    alert('The queue mail', { key: 'mail' }),
    alert('The group billing of orders', { key: 'orders', group: 'billing' }),
  ];
  const rules = fileURLToPath(new URL('../../../examples/prometheus/alerts.yml', import.meta.url));
  const check = { eval_time: '6m', alertname: 'TgcacheQueueStuck', exp_alerts: alerts };
  const test = { interval: '1m', input_series: series, alert_rule_test: [check] };
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-test-'));
  try {
    const file = path.join(dir, 'queues.test.yml');
    writeFileSync(file, JSON.stringify({ rule_files: [rules], tests: [test] }));
    expect(String(execFileSync('promtool', ['test', 'rules', file]))).toContain('SUCCESS');
  } finally {
    rmSync(dir, { recursive: true });
  }
});

it('says who waits for what', async () => {
  const { page } = open;
  await page.getByRole('link', { name: /^Clients/ }).click();
  const rows = rowsOf('Connections');
  await rows.filter({ hasText: /^indexer.*blocked for .+ on orders in group search/ }).waitFor();
  await rows.filter({ hasText: /^painter.*blocked for .+ on thumbnails and <img src=x/ }).waitFor();
  await pictures(page, 'clients-waiting');
});

it('cuts no ID and no name of a consumer where it differs', async () => {
  const { page } = open;
  await page.goto(`${nodes.urlOf('n2')}/#keys?key=orders`);
  const cutCells = () =>
    page.evaluate(`[...document.querySelectorAll('.items-table :is(td:not(.num), .open)')]
      .filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.textContent)`);
  await page.getByText('order: 3').waitFor();
  expect(await cutCells()).toEqual([]);
  await page.getByRole('button', { name: 'Groups' }).click();
  await page.getByRole('button', { name: 'billing' }).click();
  // Each is in the table of consumers, and in that of pending entries.
  for (const id of ['a', 'b']) await page.getByText(`r-${id}.example`).nth(1).waitFor();
  expect(await cutCells()).toEqual([]);
  await pictures(page, 'keys-consumers');
  expect(open.errors).toEqual([]);
});
