/** The page Log, served by a follower, also while another node is paused. */
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import { type ConsolePage, openConsole, picture, pictures } from './console.js';

describe('the log in the console', () => {
  let nodes: HttpCluster;
  let browser: Browser;
  let opened: ConsolePage;
  let at: string;
  beforeAll(async () => {
    [nodes, browser] = await Promise.all([startHttpCluster(), startBrowser()]);
    [at] = (await nodes.cluster.followers()) as [string];
    opened = await openConsole(browser, nodes.urlOf(at), 'log');
  });
  afterAll(async () => {
    await closePages();
    await nodes?.cluster.destroy();
  });

  const set = (...keys: string[]) => nodes.run(at, ...keys.map((key) => ['SET', key, '1']));
  const row = (text: string | RegExp) =>
    opened.page.locator('.stream > li').filter({ hasText: text });

  it('shows an entry, and the nodes that have it', async () => {
    await set('user:1');
    await row('SET user:1').waitFor();
    const all = /Replicas: n1 stored, n2 stored, n3 stored/;
    await row('SET user:1').getByRole('img', { name: all }).waitFor();
    await opened.page.locator('.mark-line', { hasText: 'committed' }).waitFor();
  });

  it('pauses and resumes updates', async () => {
    const { page } = opened;
    await page.keyboard.press('Space');
    await page.getByText('Paused.').waitFor();
    await set('user:2', 'user:3');
    await page.getByText(/Show \d+ newer entr/).waitFor();
    expect(await row('SET user:3').count()).toBe(0);
    await page.keyboard.press('Space');
    await row('SET user:3').waitFor();
    await row('SET user:3').hover();
    await page.getByText('Paused while you read.').waitFor();
    await page.mouse.move(0, 0);
    await page.getByText('Live updates.').waitFor();
  });

  it('finds entries by key, also new ones', async () => {
    const { page } = opened;
    await page.getByLabel('Filter keys').fill('order:*');
    await page.getByText('No entries match order:*').waitFor();
    await set('order:1', 'user:4');
    await row('SET order:1').waitFor();
    expect(await row('SET user').count()).toBe(0);
  });

  it('opens the entry that changed a key, and an entry by its number', async () => {
    const { page } = opened;
    await set('user:5', 'user:6');
    await page.goto(`${nodes.urlOf(at)}/#keys?key=user:5`);
    await page.getByRole('link', { name: /^entry \d/ }).click();
    const wanted = page.locator('.stream > [aria-current]');
    await wanted.filter({ hasText: 'user:5' }).waitFor();
    const number = page.getByLabel('Entry number');
    await number.fill('1');
    await number.press('Enter');
    await wanted.filter({ hasText: 'The cluster was created with n1, n2 and n3' }).waitFor();
    await number.fill('999999');
    await number.press('Enter');
    await page.getByText("Entry 999,999 doesn't exist yet").waitFor();
    await page.getByRole('link', { name: 'Latest entries' }).click();
    await row('SET user:6').waitFor();
  });

  it('leads to entries that are not shown', async () => {
    const many = Array.from({ length: 60 }, (_, at) => `many:${at}`);
    await set(...many);
    await row('SET many:59').waitFor();
    await row(/\d+ entries (in|before)/)
      .first()
      .getByRole('link')
      .click();
    await row('SET many:19').waitFor();
    await opened.page.getByRole('link', { name: 'Latest entries' }).click();
  });

  it('shows what a paused node lacks', async () => {
    const { page } = opened;
    const { cluster } = nodes;
    const leader = await cluster.leader();
    const paused = cluster.ids.find((id) => id !== leader && id !== at)!;
    cluster.pause(paused);
    await set('lacks:1');
    const lacks = new RegExp(`Replicas: .*${paused} (no response|pending)`);
    await row('SET lacks:1').getByRole('img', { name: lacks }).waitFor();
    await picture(page, 'log-paused');
    cluster.resume(paused);
    await row('SET lacks:1')
      .getByRole('img', { name: `${paused} stored` })
      .waitFor();
  });

  it('is accessible, and has reported no errors', async () => {
    await pictures(opened.page, 'log');
    expect(opened.errors).toEqual([]);
  });
});
