/** The frame around all pages: the state of the cluster, navigation, and read-only mode. */
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import { openConsole, pictures, stat } from './console.js';

describe('the console', () => {
  let nodes: HttpCluster;
  let browser: Browser;
  beforeAll(async () => {
    [nodes, browser] = await Promise.all([startHttpCluster(), startBrowser()]);
  });
  afterAll(async () => {
    await closePages();
    await nodes?.cluster.destroy();
  });

  it('shows the leader on every page', async () => {
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'));
    const isShown = async () => page.getByText(`Leader: ${await nodes.cluster.leader()}`).count();
    await expect.poll(isShown).toBe(1);
    expect(await page.locator('.peers .peer').allInnerTexts()).toEqual(['n1', 'n2', 'n3']);
    expect(await page.locator('.strip').textContent()).not.toMatch(/term/i);
    await pictures(page, 'shell');
    expect(errors).toEqual([]);
    await close();
  });

  it('uses the name of each page as its title', async () => {
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'));
    const titles = {
      keys: 'Keys',
      many: 'Bulk actions',
      changes: 'Changes',
      busiest: 'Busiest keys',
      queues: 'Queues',
      search: 'Search',
      eviction: 'Eviction',
      near: 'Near caches',
      nodes: 'Nodes',
      shards: 'Shards',
      log: 'Raft log',
      charts: 'Charts',
      clients: 'Clients',
      commands: 'Commands',
    };
    for (const [place, name] of Object.entries(titles)) {
      await page.goto(`${nodes.urlOf('n1')}/#${place}`);
      await page.getByRole('heading', { level: 1, name, exact: true }).waitFor();
    }
    expect(errors).toEqual([]);
    await close();
  });

  it("labels JSON documents and the library's internal keys", async () => {
    await nodes.run('n1', ['JSON.SET', 'app:doc', '$', '1'], ['SET', 'app:\0fills', 'x']);
    const { page, close } = await openConsole(browser, nodes.urlOf('n1'), 'keys?match=app:*');
    await expect
      .poll(() => page.locator('.keys-table .type').allTextContents())
      .toEqual(['internal', 'string', 'JSON']);
    await close();
  });

  it('opens a page with two keys, and on a phone with a menu', async () => {
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'));
    await page.getByRole('heading', { name: 'Keys', exact: true }).waitFor();
    await page.keyboard.press('g');
    await page.keyboard.press('c');
    await stat(page, 'Failures tolerated', /^1$/).waitFor();
    await page.setViewportSize({ width: 390, height: 844 });
    await page.getByRole('button', { name: 'More' }).click();
    await page.getByRole('link', { name: 'Bulk actions' }).click();
    await page.getByRole('heading', { name: 'Select keys' }).waitFor();
    // On a phone, the list of pages closes.
    await page.getByRole('link', { name: 'Busiest keys' }).waitFor({ state: 'hidden' });
    expect(errors).toEqual([]);
    await close();
  });

  it('offers the page Eviction without a limit, but leaves out empty pages', async () => {
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'));
    const link = page.getByRole('link', { name: 'Eviction' });
    await page.getByRole('link', { name: 'Busiest keys' }).waitFor();
    expect(await page.getByRole('link', { name: 'Near caches' }).count()).toBe(0);
    await link.waitFor();
    expect(errors).toEqual([]);
    await close();
  });

  it('changes nothing in read-only mode, not even an edited text', async () => {
    const url = nodes.urlOf('n1');
    const path = '/v1/keys/looked-at';
    expect((await nodes.send('n1', 'PUT', path, { body: 'before' })).status).toBe(204);
    const { page, errors, close } = await openConsole(browser, url, 'keys?key=looked-at');
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.locator('textarea.editor').fill('after');
    await page.getByRole('button', { name: 'default' }).click();
    await page.getByLabel('Read-only mode').check();
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('Read-only mode is on.').waitFor();
    expect(await page.locator('textarea.editor').inputValue()).toBe('after');
    expect((await nodes.send('n1', 'GET', path)).body.toString()).toBe('before');
    expect(errors).toEqual([]);
    await close();
  });
});
