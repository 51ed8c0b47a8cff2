/** What clients do: the pages Changes, Near caches and Busiest keys, with three nodes. */
import net from 'node:net';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import { Client, encode } from '../../harness/scenario/client.js';
import { openConsole, pictures, stat } from './console.js';

const similar = (id: string) =>
  `shop:${'customer-data-'.repeat(9)}${id}${'-current-version'.repeat(8)}`;

describe('in the console', () => {
  let nodes: HttpCluster;
  let browser: Browser;
  beforeAll(async () => {
    [nodes, browser] = await Promise.all([startHttpCluster(), startBrowser()]);
  });
  afterAll(async () => {
    await closePages();
    await nodes?.cluster.destroy();
  });

  /** Runs commands at n2, the node that no test stops. */
  const run = (...commands: readonly (readonly string[])[]) => nodes.run('n2', ...commands);

  /** Waits until the page receives new changes. */
  const isFollowed = (page: Page) => page.getByText('Live updates.').waitFor();

  const rowsOf = async (page: Page) => {
    const rows = await page.locator('.changes-table tbody tr').all();
    const texts = await Promise.all(rows.map((row) => row.locator('td').allTextContents()));
    return texts.map(([, what, key, now]) => `${what} ${key}: ${now}`);
  };

  it('shows new changes, with the filters of the user', async () => {
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'), 'changes');
    await page.getByText('Waiting for changes').waitFor();
    await isFollowed(page);
    const tags = '<img src=x onerror=alert(1)>';
    await run(['SET', 'user:1', 'Ann', 'EX', '3600'], ['SET', tags, 'x'], ['DEL', 'user:1']);
    await expect
      .poll(() => rowsOf(page))
      .toEqual(['deleted user:1: was 3 B', `set ${tags}: 1 B, no TTL`, 'set user:1: 3 B, TTL 1h']);
    await page.getByRole('button', { name: 'Removed' }).click();
    await page.getByText('was 3 B').waitFor();
    await expect.poll(() => rowsOf(page)).toEqual(['deleted user:1: was 3 B']);
    await page.getByRole('button', { name: 'All' }).click();
    const asked = page.waitForRequest(/v1\/changes\?.*match=job/);
    await page.getByLabel('Filter keys').fill('job:*');
    await asked;
    await isFollowed(page);
    await run(['SET', 'user:2', 'x'], ['SET', 'job:7', 'x']);
    await page.getByRole('link', { name: /job:\s*7/ }).click();
    await page.waitForURL(/#keys\?.*job/);
    expect(errors).toEqual([]);
    await close();
  });

  it('pauses the list while the user reads, and counts newer changes', async () => {
    const { page, errors, close } = await openConsole(
      browser,
      nodes.urlOf('n1'),
      'changes?match=hold:*',
    );
    await isFollowed(page);
    await run(['SET', 'hold:0', 'x']);
    await page.getByText('hold:0').waitFor();
    await page.keyboard.press('Space');
    await page.getByText('Paused.').waitFor();
    await run(['MSET', 'hold:1', 'x', 'hold:2', 'x']);
    await page.getByRole('button', { name: 'Show 2 newer changes' }).click();
    expect((await rowsOf(page)).length).toBe(3);
    await page.getByRole('button', { name: 'Resume' }).click();
    await page.getByText('Live updates.').waitFor();
    await page.locator('.changes-table tbody tr').first().hover();
    await page.getByText('Paused while you read.').waitFor();
    await run(['SET', 'hold:3', 'x']);
    await page.getByText('Show 1 newer change').waitFor();
    await page.mouse.move(0, 0);
    await page.getByText('hold:3').waitFor();
    expect(errors).toEqual([]);
    await close();
  });

  it('shows applications with near caches, and the keys in them', async () => {
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'), 'near');
    await page.getByText("import { nearCache } from 'tgcache-client'").waitFor();
    const names = ['catalog', 'checkout', 'checkout'];
    const clients = await Promise.all(
      names.map(async (name, at) => {
        const client = await Client.on(
          net.connect(nodes.cluster.nodes[at]!.clientPort, '127.0.0.1'),
        );
        client.send(encode('HELLO', '3', 'SETNAME', name) + encode('CLIENT', 'TRACKING', 'ON'));
        for (const key of ['price:1', `cart:${at}`]) client.send(encode('GET', key));
        await client.until(() => client.received.endsWith('_\r\n_\r\n'));
        return client;
      }),
    );
    await stat(page, 'Applications', /^2$/).waitFor();
    await stat(page, 'Cached keys', /^6$/).waitFor();
    await page.getByRole('link', { name: 'checkout' }).click();
    await run(['SET', 'price:1', 'x']);
    await page.locator('.fact-list').getByText('price:1').first().waitFor();
    await expect
      .poll(() => page.locator('.near-table tr[aria-selected=true] td').allInnerTexts())
      .toEqual([
        expect.stringContaining('2 instances'),
        expect.stringContaining('cart:'),
        expect.stringMatching(/^2/),
        expect.stringMatching(/^2/),
        'n2, n3',
      ]);
    // The hit ratio of an application is calculated from two reports.
    const [reporter] = clients;
    let reads = 0;
    await expect
      .poll(() => {
        reads += 100;
        const figures = ['READS', `${reads}`, 'HITS', `${reads * 0.9}`, 'LAG', '3'];
        reporter!.send(encode('TGCACHE', 'NEAR', ...figures));
        return stat(page, 'Hit ratio').allTextContents();
      })
      .toEqual(['90%']);
    await stat(page, 'Max invalidation delay', /^3 ms$/).waitFor();
    await page.getByRole('link', { name: 'catalog' }).press('Enter');
    await page.locator('.facts').getByText('3 ms').waitFor();
    await pictures(page, 'near-caches');
    for (const client of clients) client.close();
    expect(errors).toEqual([]);
    await close();
  });

  it('looks right, wide and on a phone, light and dark', async () => {
    await run(
      ['SET', 'user:1042:profile', 'x'.repeat(318), 'EX', '3600'],
      ['SET', 'user:1041:code', '123456', 'PX', '5'],
      ['SET', 'user:1046:prefs', 'x'.repeat(612)],
      ['EXPIRE', 'user:1042:profile', '7200'],
      ['RENAME', 'user:1046:prefs', 'user:1047:prefs'],
      ['DEL', 'user:1047:prefs'],
    );
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n2'), 'changes');
    await page.getByText('expired').first().waitFor();
    await pictures(page, 'changes');
    expect(errors).toEqual([]);
    await close();
  });

  async function shopWorker(): Promise<Client> {
    const worker = await Client.on(
      net.connect(nodes.cluster.port(await nodes.cluster.ready()), '127.0.0.1'),
    );
    await worker.ask(encode('CLIENT', 'SETNAME', 'shop-worker'), 5);
    return worker;
  }

  it('says who deleted a key', async () => {
    const worker = await shopWorker();
    await worker.ask(encode('SET', 'cart:7', 'x'), 5);
    await worker.ask(encode('DEL', 'cart:7'), 4);
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n2'), 'changes');
    await page.getByRole('link', { name: 'Key history' }).click();
    await page.getByRole('searchbox', { name: 'Key name' }).and(page.locator(':focus')).waitFor();
    await page.keyboard.type('cart:7');
    await stat(page, 'Last event', 'deleted').waitFor();
    await stat(page, 'Client', 'shop-worker').waitFor();
    await stat(page, 'Command', 'DEL').waitFor();
    const newest = page.getByRole('row').filter({ hasText: 'shop-worker' }).first();
    expect(await newest.textContent()).toContain('default');
    await pictures(page, 'key-history');
    await page.getByLabel('Key name').fill('never:was');
    await page.getByRole('heading', { name: 'This key has never been set' }).waitFor();
    worker.close();
    expect(errors).toEqual([]);
    await close();
  });

  it('says that a key has expired, when a search does not find it', async () => {
    const worker = await shopWorker();
    await worker.ask(encode('SET', 'other', 'x'), 5);
    await worker.ask(encode('SET', 'code:1', 'x', 'PX', '5'), 5);
    const place = 'keys?match=code:1';
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n2'), place);
    await page.getByRole('link', { name: 'Key history' }).click();
    await stat(page, 'Last event', 'expired').waitFor();
    await page.getByRole('row', { name: /created shop-worker SET/ }).waitFor();
    worker.close();
    expect(errors).toEqual([]);
    await close();
  });

  /** Each name as the user sees it, without the parts that are left out. */
  const seenNames = (page: Page, places = '.c-key .key') =>
    page
      .locator(places)
      .evaluateAll((names) =>
        names.map((name) =>
          [...name.children]
            .map((part) => (part.className === 'cut' ? '…' : part.textContent))
            .join(''),
        ),
      );

  it('shows the busiest keys after one click, and opens them', async () => {
    await run(['SET', 'user:1', 'x'], ['SET', 'cart:7', 'x']);
    await run(...Array.from({ length: 300 }, () => ['GET', 'user:1']));
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'));
    await page.getByRole('link', { name: 'Busiest keys' }).click();
    await page
      .locator('.busy-table tbody tr')
      .first()
      .filter({ hasText: /^user:1.*\d%$/ })
      .waitFor();
    const cells = await page
      .locator('.busy-table tbody tr')
      .first()
      .locator('td')
      .allTextContents();
    expect(cells[0]).toBe('user:1');
    expect(cells[1]).toMatch(/\d/);
    expect(cells[2]).toMatch(/^(< )?0\./);
    await pictures(page, 'busiest-keys');
    // Keys of earlier tests, such as user:1042:profile, may still be listed.
    await page.getByRole('link', { name: /^user:\s*1$/ }).click();
    await page.getByRole('heading', { name: 'user:1' }).waitFor();
    expect(errors).toEqual([]);
    await close();
  });

  it('shows where long names differ, on each page that lists keys', async () => {
    const names = ['17', '18', '29'].map(similar);
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'), 'changes');
    await page.getByText('Live updates.').waitFor();
    // A key that is used only once is not busy.
    const often = Array.from({ length: 20 }, () => names).flat();
    await run(...names.map((name) => ['SET', name, 'x']), [
      'CONFIG',
      'SET',
      'maxmemory',
      '10mb',
      'evict-prefixes',
      'shop:',
    ]);
    await run(...often.map((name) => ['GET', name]));
    for (const place of ['changes', 'busiest', 'eviction', 'keys?match=shop:*']) {
      await page.goto(`${nodes.urlOf('n1')}/#${place}`);
      const distinct = async () => {
        const seen = (await seenNames(page)).filter((name) => name.startsWith('shop:'));
        return [seen.length, new Set(seen).size, seen.every((name) => name.includes('…'))];
      };
      await expect.poll(distinct, { message: place }).toEqual([3, 3, true]);
    }
    await run(...names.map((name) => ['SET', `${name.replace('shop:', 'mall-')}:x`, 'x']));
    await page.reload();
    const folders = async () => {
      const seen = await seenNames(page, '.tree .key');
      // Little of a name fits there.
      const long = seen.filter((name) => name.startsWith('m'));
      return [long.length, new Set(long).size, long.every((name) => name.includes('…'))];
    };
    await expect.poll(folders).toEqual([3, 3, true]);

    expect(errors).toEqual([]);
    await close();
  });

  it('continues at another node when its own is killed', async () => {
    const place = 'changes?match=seq:*';
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'), place);
    await isFollowed(page);
    await run(['SET', 'seq:1', 'x']);
    await page.getByText('seq:1').waitFor();
    await nodes.cluster.kill('n1');
    // The result of a write that is sent to the old leader would be unknown.
    await nodes.cluster.leader();
    await run(['SET', 'seq:2', 'x']);
    await page.getByText('seq:2').waitFor();
    await run(['SET', 'seq:3', 'x']);
    await page.getByText('seq:3').waitFor();
    const rows = [3, 2, 1].map((nth) => `set seq:${nth}: 1 B, no TTL`);
    expect(await rowsOf(page)).toEqual(rows);
    expect(errors).toEqual([]);
    await close();
  });
});
