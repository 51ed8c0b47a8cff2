/**
 * Bulk actions: keys are counted, confirmed by their number, and changed by a job. Files are
 * imported, and the page explains what it refuses.
 */

import { readFileSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import * as features from '../../../src/features/features.js';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { withoutLeader } from '../../harness/processes/no-leader.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { expiry, moduleValue, rdb, string } from '../../move/rdb/made-files.js';
import { intercept, openConsole, pictures, stat } from './console.js';

describe('many keys', () => {
  let node: RealNode;
  let browser: Browser;
  let url: string;
  beforeAll(async () => {
    [node, browser] = await Promise.all([startRealNode(), startBrowser()]);
    url = `http://127.0.0.1:${node.httpPort}`;
  });
  afterAll(async () => {
    await closePages();
    await node?.stop();
  });
  beforeEach(async () => {
    await run(['FLUSHALL']);
    const set = Array.from({ length: 1200 }, (_, at) => ['SET', `session:${at}`, 'v', 'EX', '600']);
    await run(...set, ['SET', 'other', 'v'], ['SET', 'session:<b>"\n\u202e', 'v']);
  });

  async function run(...commands: readonly string[][]): Promise<readonly { result: unknown }[]> {
    const { status, body } = await node.http('POST', '/pipeline', {
      body: JSON.stringify(commands),
    });
    expect(status).toBe(200);
    return JSON.parse(body.toString());
  }

  const answer = async (...words: string[]) => (await run(words))[0]!.result;
  const begin = (page: Page, verb: string) => page.getByRole('button', { name: verb, exact: true });

  async function confirm(page: Page, keys: string): Promise<void> {
    await page.getByLabel('Type the number of keys to confirm').fill(keys);
  }

  it('are deleted after their number was typed, except keys that were set later', async () => {
    const { page, errors, close } = await openConsole(browser, url, 'keys?match=session:*');
    await page.getByRole('link', { name: 'Actions…' }).click();
    await stat(page, 'Matching keys', /^1,201$/).waitFor();
    await page.getByText('1,200 expire within 30 minutes').waitFor();
    await page.getByText('Choose an action for these keys.').waitFor();
    const [position] = (await answer('TGCACHE', 'GET', 'session:loading')) as [string];
    await page.getByLabel('Action').selectOption('Delete');
    const button = begin(page, 'Delete 1,201 keys');
    await confirm(page, '1200');
    expect(await button.isDisabled()).toBe(true);
    await answer('SET', 'session:7', 'new');
    await confirm(page, '1,201');
    await button.click();
    const earlier = page.locator('.lines li').first();
    await earlier.getByText('1 skipped (changed after counting)').waitFor();
    await stat(page, 'Keys deleted', '1,200 of 1,200').waitFor();
    expect(await earlier.textContent()).toMatch(/^donesession:\* deleted.*1,200$/);
    expect(await answer('GET', 'session:7')).toBe('new');
    expect(await answer('SET', 'session:loading', 'old', 'IFUNCHANGED', position)).toBeNull();
    expect(await answer('SET', 'unrelated', 'v', 'IFUNCHANGED', position)).toBe('OK');
    expect(await answer('DBSIZE')).toBe(3);
    expect(errors).toEqual([]);
    await close();
  });

  it('show nothing about jobs before the first response', async () => {
    const { page, errors, close } = await openConsole(browser, url);
    await page.getByText('Searched').waitFor();
    let letGo = () => {};
    const held = new Promise<void>((resolve) => {
      letGo = resolve;
    });
    await intercept(page, '**/v1/jobs', async (route) => {
      await held;
      await route.continue();
    });
    await page.goto(`${url}/#many`);
    await page.getByRole('heading', { name: 'Select keys' }).waitFor();
    expect(await page.getByText(/No finished jobs|Last job/).count()).toBe(0);
    letGo();
    await page
      .getByText(/No finished jobs|Last job/)
      .first()
      .waitFor();
    expect(errors).toEqual([]);
    await close();
  });

  it('get a TTL, which can be removed', async () => {
    const { page, errors, close } = await openConsole(browser, url, 'many');
    await page.getByLabel('Pattern', { exact: true }).fill('session:1?');
    await page.getByLabel('Action').selectOption('Set TTL');
    await page.getByLabel('Pattern', { exact: true }).press('Enter');
    await page.getByLabel('TTL', { exact: true }).fill('2 h');
    await confirm(page, '10');
    await begin(page, 'Set TTL on 10 keys').click();
    await page.getByText('session:1? TTL set to 2 hours').waitFor();
    expect(await answer('TTL', 'session:12')).toBeGreaterThan(7000);
    await page.getByLabel('Action').selectOption('Remove TTL');
    await page.getByRole('button', { name: 'Count' }).click();
    await confirm(page, '10');
    await begin(page, 'Remove TTL from 10 keys').click();
    await page.getByText('session:1? TTL removed').waitFor();
    expect(await answer('TTL', 'session:12')).toBe(-1);
    expect(errors).toEqual([]);
    await close();
  });

  it('are exported as they are, and imported again', async () => {
    const { page, errors, close } = await openConsole(browser, url, 'many?match=*b*&action=delete');
    const link = page.getByRole('link', { name: 'Export them first' });
    await link.waitFor();
    expect(await page.getByText('may still store them').count()).toBe(0);
    const [download] = await Promise.all([page.waitForEvent('download'), link.click()]);
    const [line] = readFileSync(await download.path(), 'utf8')
      .trimEnd()
      .split('\n');
    const key = encodeURIComponent('session:<b>"\n\u202e');
    const about = { keyEncoding: 'percent', type: 'string', ttlMs: null };
    expect(JSON.parse(line!)).toEqual({ key, ...about, value: 'v' });
    await answer('DEL', 'session:<b>"\n\u202e');
    await page.getByLabel('Action').selectOption('Import a file');
    await page.getByLabel('File to import').setInputFiles(await download.path());
    await page.locator('.ends').getByText('1', { exact: true }).waitFor();
    expect(await answer('GET', 'session:<b>"\n\u202e')).toBe('v');
    expect(errors).toEqual([]);
    await close();
  });

  it('are exported without those that the user may not dump, which the page says', async () => {
    await run(['SADD', 'some tags', 'new'], ['ACL', 'SETUSER', 'default', '-dump']);
    const { page, errors, close } = await openConsole(
      browser,
      url,
      'many?match=*o*e*&action=export',
    );
    await page.getByText("1 key can't be exported").waitFor();
    const link = page.getByRole('link', { name: 'Export only the strings' });
    const [download] = await Promise.all([page.waitForEvent('download'), link.click()]);
    const lines = readFileSync(await download.path(), 'utf8')
      .trimEnd()
      .split('\n');
    expect(lines.map((line) => JSON.parse(line).key)).toEqual(['other']);
    await run(['ACL', 'SETUSER', 'default', '+@all']);
    expect(errors).toEqual([]);
    await close();
  });

  it('are imported from a CSV file of a spreadsheet', async () => {
    await answer('FLUSHALL');
    const { page, errors, close } = await openConsole(browser, url);
    await page.getByRole('link', { name: 'Import a file' }).click();
    const file = page.getByLabel('File to import');
    const send = (name: string, text: string) =>
      file.setInputFiles({ name, mimeType: 'text/csv', buffer: Buffer.from(text, 'utf16le') });
    await send('users.csv', '\ufeffkey\tvalue\tttlMs\r\nuser:1\tZoë\t\r\nuser:2\tBob\tsoon\r\n');
    const result = page.getByRole('region', { name: 'users.csv' });
    await result.getByText('ttlMs must be a positive whole number').waitFor();
    const refused = result.getByRole('row').filter({ hasText: 'ttlMs' });
    expect(await refused.getByRole('cell').first().textContent()).toBe('3');
    expect((await node.http('GET', '/v1/keys/user%3A1')).body.toString()).toBe('Zoë');
    await pictures(page, 'import');
    await send('empty.csv', 'key,value');
    await page.getByText('The file contains no keys.').waitFor();
    await send('names.csv', 'name,content\r\nuser:1,Zoë');
    await page.getByText('nor a CSV header row').waitFor();
    // The columns have the wrong names, so the reason is the same for each line.
    const wrong = Array.from({ length: 300 }, (_, at) => `user:${at},`);
    await send('columns.csv', ['value,key', ...wrong].join('\n'));
    await page.getByRole('row', { name: '2 and 299 more its key is missing' }).waitFor();
    expect(await page.getByRole('row').count()).toBe(2);
    const dump = rdb([...expiry(1), ...string('old', 'x')], moduleValue('doc'));
    const type = 'application/octet-stream';
    await file.setInputFiles({ name: 'dump.rdb', mimeType: type, buffer: dump });
    await page.getByText('skipped (expired)').waitFor();
    await page.getByRole('row', { name: "2 'doc' is a value from the module" }).waitFor();
    expect(errors).toEqual([]);
    await close();
  });

  it('show how much of a large file was sent, while they are set', async () => {
    const { page, errors, close } = await openConsole(browser, url, 'many?action=import');
    const session = await page.context().newCDPSession(page);
    await session.send('Network.emulateNetworkConditions', {
      offline: false,
      latency: 0,
      downloadThroughput: -1,
      uploadThroughput: 400_000,
    });
    const rows = Array.from({ length: 1000 }, (_, at) => `large:${at},${'x'.repeat(1000)}`);
    const buffer = Buffer.from(['key,value', ...rows].join('\n'));
    const file = { name: 'large.csv', mimeType: 'text/csv', buffer };
    await page.getByLabel('File to import').setInputFiles(file);
    await page.getByText(/^large\.csv: .* of 987 KiB sent, [1-9]\d?%/).waitFor();
    await page.getByRole('region', { name: 'large.csv' }).getByText('1,000').waitFor();
    expect(await page.getByText(/of 987 KiB sent/).count()).toBe(0);
    await session.detach();
    expect(errors).toEqual([]);
    await close();
  });

  it('are changed by a job that waits for a leader and can be stopped', async () => {
    const place = 'many?match=session:*&action=delete';
    const { page, errors, close } = await openConsole(browser, url, place);
    await stat(page, 'Matching keys', /^1,201$/).waitFor();
    await pictures(page, 'many-counted');
    await confirm(page, '1201');
    const elect = loseLeaderOnceBegun();
    await begin(page, 'Delete 1,201 keys').click();
    await page.getByRole('heading', { name: 'Running' }).waitFor();
    await page.getByText('Waiting for a leader.').waitFor();
    await page.getByRole('button', { name: 'Stop' }).click();
    elect();
    await page.locator('.lines li').first().getByText('stopped').waitFor();
    expect(await answer('DBSIZE')).toBeGreaterThan(2);
    expect(errors).toEqual([]);
    await close();
  });

  /** Removes the leader when the job starts, before it can finish. The result elects one. */
  function loseLeaderOnceBegun(): () => void {
    let elect: () => void;
    const { jobs } = node.use(features.inspection);
    const beginJob = jobs.begin.bind(jobs);
    vi.spyOn(jobs, 'begin').mockImplementationOnce((order, worker) => {
      const report = beginJob(order, worker);
      elect = withoutLeader(node);
      return report;
    });
    return () => elect();
  }
});
