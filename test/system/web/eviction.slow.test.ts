/** The pages Eviction and Commands, with real nodes. */
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import {
  type ConsolePage,
  expectAccessible,
  intercept,
  looks,
  openConsole,
  picture,
  stat,
} from './console.js';

let nodes: HttpCluster;
let browser: Browser;

/** Runs a command at n1, which may be a follower. */
async function command(...words: readonly string[]): Promise<unknown> {
  const body = JSON.stringify(words);
  const answer = await nodes.send('n1', 'POST', '/v1/command', { body });
  const text = answer.body.toString();
  expect(answer.status, text).toBe(200);
  return JSON.parse(text).reply;
}

async function see(place: string, name: string, ready: (page: Page) => Promise<void>) {
  for (const look of looks) {
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'), place, look);
    await ready(page);
    await picture(page, `${name}-${look.width}-${look.theme}`);
    await expectAccessible(page);
    expect(errors).toEqual([]);
    await close();
  }
}

const evil = '<img src=x onerror="document.title=1">\n\u202e';

async function writePages(): Promise<void> {
  await command('FLUSHALL');
  for (let at = 0; at < 60; at++) {
    const key = at === 9 ? evil : `page:${at}`;
    await command('SET', key, 'x'.repeat(2000), 'EX', '5000');
  }
}

describe('in the console', () => {
  let open: ConsolePage;
  beforeAll(async () => {
    [nodes, browser] = await Promise.all([startHttpCluster(), startBrowser()]);
  });
  afterAll(async () => {
    await closePages();
    await nodes?.cluster.destroy();
  });

  describe('the page Eviction', () => {
    beforeAll(async () => {
      await writePages();
      open = await openConsole(browser, nodes.urlOf('n2'), 'eviction');
    });
    afterAll(async () => {
      expect(open.errors).toEqual([]);
      await open.close();
    });

    it('says that nothing is evicted without a limit, and sets one for all nodes', async () => {
      const { page } = open;
      await page.getByText('No limit is set, so no keys are evicted.').waitFor();
      await page.getByRole('button', { name: 'Set limit' }).click();
      const field = page.getByLabel('Maximum memory per node');
      await field.fill('much');
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByText('Enter a size').waitFor();
      await field.fill('1 MB');
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByText('The limit is 1.0 MiB on all nodes.').waitFor();
      await stat(page, 'Memory used', 'of 1.0 MiB').waitFor();
      await stat(page, 'Limit used', /^1\d(\.\d)?%$/).waitFor();
      expect(await command('CONFIG', 'GET', 'maxmemory')).toEqual(['maxmemory', '1048576']);
    });

    it("shows what can't be evicted, and makes a prefix evictable", async () => {
      const { page } = open;
      await stat(page, "Can't be evicted", '(60 keys)').waitFor();
      const prefixes = page.getByRole('region', { name: "Keys that can't be evicted" });
      await expect
        .poll(() => prefixes.getByRole('listitem').allInnerTexts())
        .toEqual([
          expect.stringMatching(/^page:\s.* in 59 keys/),
          expect.stringMatching(/^<img src=x onerror="document\.\s.* in 1 key/),
        ]);
      await command('CONFIG', 'SET', 'maxmemory', '140kb');
      await page.getByText(/Keys that can't be evicted take up 8\d.*% of the limit/).waitFor();
      await see('eviction', 'unevictable', (other) => other.getByText('in 59 keys').waitFor());
      await page.getByRole('button', { name: 'Edit limit' }).click();
      await page.getByLabel('Evictable prefixes').fill('page: <img');
      await page.getByRole('button', { name: 'Save' }).click();
      await stat(page, 'Can be evicted', '(60 keys)').waitFor();
      await prefixes.waitFor({ state: 'detached' });
      await command('CONFIG', 'SET', 'maxmemory', '1mb');
    });

    it('lists the next keys with the reasons, and shows their names as text', async () => {
      const { page } = open;
      // Only keys that were evictable from the start are on probation.
      await writePages();
      await command('GET', 'page:1');
      await command('CONFIG', 'SET', 'maxmemory', '120kb');
      await stat(page, 'Limit used', /^(99|1\d\d)(\.\d)?%$/).waitFor();
      await page.getByRole('button', { name: 'Refresh' }).click();
      await page.locator('.why-table tbody tr').first().waitFor();
      await expect
        .poll(() => page.locator('.why-table .c-key').allInnerTexts())
        .toContain('<img src=x onerror="document.title=1">\\n\\u202e');
      expect(await page.locator('main img').count()).toBe(0);
      const first = page.locator('.why-table tbody tr').first();
      expect(await first.textContent()).toMatch(/^1page:.*No use recorded since it was written/);
      await first.locator('a').click();
      await expect.poll(() => page.url()).toMatch(/#keys\?key=page/);
    });

    it('passes the accessibility checks', async () => {
      await see('eviction', 'eviction', async (page) => {
        await page.locator('.why-table tbody tr').first().waitFor();
      });
    });
  });

  describe('the page Commands', () => {
    let page: Page;
    beforeAll(async () => {
      await command('CONFIG', 'SET', 'maxmemory', '0');
      open = await openConsole(browser, nodes.urlOf('n3'), 'commands');
      ({ page } = open);
    });
    afterAll(async () => {
      expect(open.errors).toEqual([]);
      await open.close();
    });
    const input = () =>
      page.getByLabel(/^.*Command( in database \d+)?$/).and(page.locator('input'));
    const last = () => page.locator('.replies > div').last();
    const answer = async (line: string) => {
      await input().fill(line);
      await input().press('Enter');
      await expect.poll(() => last().locator('.got').textContent()).not.toBe('…');
      return last().locator('.got').textContent();
    };

    it('prints replies as redis-cli does, whatever they hold', async () => {
      expect(await answer(`SET "a <b>b</b>" '<img src=x>'`)).toBe('OK');
      expect(await answer('GET "a <b>b</b>"')).toBe('"<img src=x>"');
      expect(await answer('SET raw "\\x00\\xff\\n"')).toBe('OK');
      expect(await answer('GET raw')).toBe('"\\x00\\xff\\n"');
      expect(await answer('INCR n')).toBe('(integer) 1');
      expect(await answer('GET none')).toBe('(nil)');
      expect(await answer('MGET n none')).toBe('"1"(nil)');
      expect(await answer('INFO server')).toMatch(/^# Server\nredis_version/);
      expect(await page.locator('.replies :is(img, b)').count()).toBe(0);
    });

    it('shows errors, and suggests another page', async () => {
      expect(await answer('INCR raw')).toMatch(
        /ERR value is not an integer[\s\S]*The command failed\./,
      );
      expect(await answer('SUBSCRIBE x')).toMatch(/connection[\s\S]*use the Changes page/);
      await input().fill('GET "a');
      await input().press('Enter');
      await page.getByText('Missing closing quote (").').waitFor();
    });

    it('completes names and keys, marks the argument, and recalls earlier lines', async () => {
      await input().fill('strl');
      await input().press('Tab');
      await expect.poll(() => input().inputValue()).toBe('strlen ');
      await page.locator('.args b', { hasText: 'key' }).waitFor();
      await input().pressSequentially('page:5');
      await input().press('Tab');
      await expect.poll(() => input().inputValue()).toMatch(/^strlen page:5\d? $/);
      await input().press('Escape');
      await answer('AUTH nobody secret');
      await answer('ECHO 2');
      await input().press('ArrowUp');
      expect(await input().inputValue()).toBe('ECHO 2');
      await input().press('ArrowUp');
      expect(await input().inputValue()).toBe('SUBSCRIBE x');
      await input().press('Escape');
      const kept = await page.evaluate('JSON.stringify(sessionStorage) + document.body.innerText');
      expect(kept).not.toContain('secret');
    });

    it('selects another database, and asks before it deletes all keys', async () => {
      await answer('SELECT 2');
      await page.getByLabel('Command in database 2').waitFor();
      await answer('SET only here');
      await input().fill('FLUSHDB');
      await input().press('Enter');
      await page.getByText('This deletes the only key in database 2.').waitFor();
      await page.keyboard.press('Enter');
      await page.getByText('Cancelled.').waitFor();
      expect(await answer('DBSIZE')).toBe('(integer) 1');
      await input().fill('FLUSHDB');
      await input().press('Enter');
      await page.getByRole('button', { name: 'Delete 1 key' }).click();
      await expect.poll(() => last().locator('.got').textContent()).toBe('OK');
      expect(await answer('DBSIZE')).toBe('(integer) 0');
      await answer('SELECT 0');
    });

    it('changes nothing in read-only mode', async () => {
      await page.getByRole('button', { name: 'default' }).click();
      await page.getByLabel('Read-only mode').check();
      await page.keyboard.press('Escape');
      expect(await answer('SET n 5')).toMatch(/SET is blocked in read-only mode/);
      expect(await answer('GET n')).toBe('"1"');
    });

    it('reports an unknown result, and reads the key', async () => {
      await page.getByRole('button', { name: 'default' }).click();
      await page.getByLabel('Read-only mode').uncheck();
      await page.keyboard.press('Escape');
      const error = 'UNCERTAIN leadership was lost after the command was logged';
      const lost = { status: 504, json: { error } };
      await intercept(page, '**/v1/command?*', (route) => route.fulfill(lost), { times: 1 });
      expect(await answer('SET n 7')).toMatch(
        /UNCERTAIN[\s\S]*Result unknown: the command may or may not be applied/,
      );
      await page.getByRole('button', { name: 'Check key' }).click();
      await expect.poll(() => last().locator('.got').textContent()).toBe('"1"');
    });

    it('passes the accessibility checks', async () => {
      await see('commands', 'commands', async (other) => {
        const line = other.locator('.prompt input');
        await line.fill('SCAN 0 MATCH page:1* COUNT 100');
        await line.press('Enter');
        await other.locator('.replies li li').first().waitFor();
        await line.fill('SET page:1 ');
        await other.locator('.args b').waitFor();
      });
    });
  });
});
