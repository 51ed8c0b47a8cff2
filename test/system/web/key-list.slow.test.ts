/** The list of the page Keys: names, folders, old rows, and users who may not see everything. */

import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { withoutLeader } from '../../harness/processes/no-leader.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { type ConsolePage, openConsole, pictures, stat, widths } from './console.js';

const names = (page: Page) => page.locator('.keys-table .key');
const row = (page: Page, name: string) =>
  page.locator('.keys-table tbody tr', { has: page.getByRole('link', { name, exact: true }) });

/** Names that only differ in the middle. */
const long = (id: string) =>
  `tenant:acme-corporation:environment:production:session:${id}-4f1c-9a3e-b2d1:profile:settings`;

/** Returns what can be seen of each name. Null if the browser had to cut it once more. */
const seenNames = (page: Page) =>
  page.evaluate(`[...document.querySelectorAll('.keys-table .key')].map((name) =>
    name.scrollWidth > name.clientWidth
      ? null
      : [...name.children].map((part) => part.matches('.cut') ? '…' : part.textContent).join('')
  )`) as Promise<(string | null)[]>;

describe('the list of keys', () => {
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
  beforeEach(() => run(['FLUSHALL']));

  async function run(...commands: readonly string[][]): Promise<readonly { result: unknown }[]> {
    const answer = await node.http('POST', '/pipeline', { body: JSON.stringify(commands) });
    expect(answer.status).toBe(200);
    return JSON.parse(answer.body.toString());
  }

  async function end({ errors, close }: ConsolePage): Promise<void> {
    expect(errors).toEqual([]);
    await close();
  }

  it('never shows the same text for different keys, in the list and in questions', async () => {
    const ids = ['035e2982', '08d12dfd', '0c2f577f', '11a25bfa'];
    await run(...ids.map((id) => ['SET', long(id), 'x']), ['SET', 'short', 'x']);
    const open = await openConsole(browser, url, 'keys?key=short');
    const { page } = open;
    for (const place of ['keys?key=short', 'keys']) {
      await page.goto(`${url}/#${place}`);
      for (const [pixels, height] of Object.values(widths)) {
        await page.setViewportSize({ width: pixels, height });
        if (place !== 'keys' && pixels < 1000) continue;
        await expect
          .poll(async () => new Set((await seenNames(page)).filter(Boolean)).size)
          .toBe(ids.length + 1);
      }
      await page.setViewportSize({ width: widths.wide[0], height: widths.wide[1] });
    }
    expect(await page.locator('.pane.value').count()).toBe(0);
    for (const id of ids.slice(0, 2)) await page.getByLabel(`Select ${long(id)}`).check();
    await page.getByRole('button', { name: 'Delete…' }).click();
    const asked = page.getByRole('dialog').getByRole('listitem');
    await expect.poll(() => asked.allInnerTexts()).toEqual(ids.slice(0, 2).map(long));
    await pictures(page, 'keys-delete');
    await page.getByRole('button', { name: 'Cancel' }).click();
    await page.getByRole('button', { name: 'Set TTL…' }).click();
    await expect.poll(() => asked.allInnerTexts()).toEqual(ids.slice(0, 2).map(long));
    await end(open);
  });

  it('selects all keys that can be changed together, and leads to the bulk actions', async () => {
    const all = Array.from({ length: 1200 }, (_, at) => [`rate:${at}`, 'x']);
    await run(['MSET', ...all.flat()]);
    const open = await openConsole(browser, url, 'keys?match=rate:*');
    const { page } = open;
    // The list loads more keys after the first ones.
    const selected = async () => {
      await page.getByLabel('Select all').uncheck();
      await page.getByLabel('Select all').check();
      return page.getByText('1,000 selected').count();
    };
    await expect.poll(selected).toBe(1);
    expect(await page.getByRole('button', { name: 'Delete…' }).isEnabled()).toBe(true);
    await page.getByRole('link', { name: 'All 1,200…' }).click();
    await stat(page, 'Matching keys', /^1,200$/).waitFor();
    await end(open);
  });

  it('shows the types, filters by them, and can be sorted on a phone', async () => {
    await run(['SET', 'a', 'x'], ['SET', 'b', 'x'.repeat(500)]);
    const open = await openConsole(browser, url, 'keys', { width: 'phone' });
    const { page } = open;
    await expect.poll(() => page.locator('.c-type').allInnerTexts()).toEqual(['string', 'string']);
    await page.getByLabel('Sort by').selectOption('Largest first');
    await expect.poll(() => names(page).allTextContents()).toEqual(['b', 'a']);
    await page.getByLabel('Type').selectOption('hash');
    await page.getByText('No keys of this type').waitFor();
    await end(open);
  });

  it('says that a result is unknown while there is no leader, and marks old rows', async () => {
    await run(['MSET', 'user:1', 'x', 'user:2', 'x', 'cart:1', 'x']);
    const open = await openConsole(browser, url, 'keys?match=user:*');
    const { page } = open;
    await page.getByText('2 found').waitFor();
    const elect = withoutLeader(node);
    await page
      .locator('.old-note', { hasText: /^Showing data from .*can't reach a leader\.$/ })
      .waitFor();
    await page.getByRole('searchbox').fill('cart');
    await page.getByText("Couldn't load keys.").waitFor();
    await page.getByText('earlier results for user:*').waitFor();
    expect(await page.getByText(/\d found/).count()).toBe(0);
    await pictures(page, 'keys-unknown');
    await page.reload();
    await page.getByRole('heading', { name: "Couldn't load keys" }).waitFor();
    expect(await page.getByText(/No keys/).count()).toBe(0);
    elect();
    await page.getByText('1 found').waitFor();
    await row(page, 'cart:1').waitFor();
    expect(await page.getByText(/Couldn't load|unavailable/).count()).toBe(0);
    await end(open);
  });

  it('shows the keys of a user who may not see TTLs, and does not fill ACL LOG', async () => {
    const other = await startRealNode({ requirepass: 'secret' });
    const headers = { authorization: `Basic ${Buffer.from(':secret').toString('base64')}` };
    const admin = async (...words: string[]) => {
      const answer = await other.http('POST', '/', { headers, body: JSON.stringify(words) });
      return JSON.parse(answer.body.toString()).result;
    };
    await admin('MSET', 'user:1', 'x', 'user:2', 'x');
    await admin('ACL', 'SETUSER', 'ann', 'on', '>pw', '%R~*', '+@read', '-pttl');
    const site = `http://127.0.0.1:${other.httpPort}`;
    const open = await openConsole(browser, site, 'keys?key=user%253A1');
    const { page } = open;
    await page.getByLabel('User').fill('ann');
    await page.getByLabel('Password').fill('pw');
    await page.getByRole('button', { name: 'Log in' }).click();
    await row(page, 'user:1').getByText('hidden').waitFor();
    await page.locator('.value pre.code', { hasText: 'x' }).waitFor();
    // The open key is read every two seconds.
    for (let times = 0; times < 2; times++) await page.waitForResponse(/v1\/key-facts/);
    expect(await admin('ACL', 'LOG')).toEqual([]);
    await end(open);
    await other.stop();
  });

  it('has all its columns in read-only mode, also when it is scrolled', async () => {
    await run(['MSET', ...Array.from({ length: 300 }, (_, at) => [`key:${at}`, 'x']).flat()]);
    const open = await openConsole(browser, url, 'keys');
    const { page } = open;
    await page.getByText('300 found').waitFor();
    await page.getByRole('button', { name: 'default' }).click();
    await page.getByLabel('Read-only mode').check();
    await page.keyboard.press('Escape');
    await page.getByLabel('Select all listed keys').waitFor({ state: 'detached' });
    const [table, last] = await Promise.all(
      ['.keys-table', '.keys-table th:last-child'].map((part) => page.locator(part).boundingBox()),
    );
    expect(last!.x + last!.width).toBeCloseTo(table!.x + table!.width, 0);
    await pictures(page, 'keys-read-only');
    await end(open);
  });

  it('stays at its top when it is sorted, and does not jump to the open key', async () => {
    await run(
      ...Array.from({ length: 90 }, (_, at) => [
        'SET',
        `key:${String(at).padStart(2, '0')}`,
        'x',
        'EX',
        String(9000 - at * 10),
      ]),
    );
    const open = await openConsole(browser, url, 'keys?key=key%253A01');
    const { page } = open;
    await page.getByText('90 found').waitFor();
    const pane = page.locator('.list .pane-body');
    await page.getByRole('columnheader', { name: 'TTL' }).getByRole('button').click();
    await expect.poll(() => names(page).first().textContent()).toBe('key:89');
    await row(page, 'key:89').waitFor();
    expect(await pane.evaluate(({ scrollTop }) => scrollTop)).toBe(0);
    await page.keyboard.press('ArrowDown');
    await page.locator('.value h2', { hasText: 'key:00' }).waitFor();
    await expect.poll(() => pane.evaluate(({ scrollTop }) => scrollTop)).toBeGreaterThan(0);
    await end(open);
  });

  it('shows the memory of folders, and sorts by it', async () => {
    await run(['MSET', 'a:1', 'x', 'a:2', 'x', 'b:1', 'x'.repeat(5000), 'top', 'x'.repeat(3000)]);
    const open = await openConsole(browser, url, 'keys');
    const { page } = open;
    const folders = page.getByRole('treeitem');
    await folders.first().waitFor();
    expect(await folders.allInnerTexts()).toEqual([
      expect.stringMatching(/^a:\s*2\s*\d+ B$/),
      expect.stringMatching(/^b:\s*1\s*4\.\d KiB$/),
    ]);
    await page.locator('.folders .pane-foot', { hasText: /^4 keys, 8\.\d KiB$/ }).waitFor();
    await page.getByRole('button', { name: 'Memory' }).click();
    await expect.poll(() => folders.first().textContent()).toMatch(/^b:/);
    await pictures(page, 'keys-folders');
    await end(open);
  });

  it('shows the value of a key with a very long name', async () => {
    const name = `${'k'.repeat(3000)}:${'z'.repeat(7000)}`;
    await run(['SET', name, 'the value']);
    const open = await openConsole(
      browser,
      url,
      `keys?key=${encodeURIComponent(encodeURIComponent(name))}`,
    );
    const { page } = open;
    const value = page.locator('.value pre.code', { hasText: 'the value' });
    for (const [pixels, height] of Object.values(widths)) {
      await page.setViewportSize({ width: pixels, height });
      await value.waitFor();
      const box = await value.boundingBox();
      expect(box!.y).toBeLessThan(height / 2 + 100);
    }
    await pictures(page, 'keys-long-name');
    await page.getByRole('button', { name: 'Show all 10,001 characters' }).click();
    expect(await page.locator('.value h2').textContent()).toBe(name);
    await page.getByRole('button', { name: 'Delete key' }).click();
    const told = await page.locator('.toast', { hasText: 'Deleted: kkk' }).textContent();
    expect(told!.length).toBeLessThan(200);
    await end(open);
  });
});
