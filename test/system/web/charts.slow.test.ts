/** The pages Charts and Clients, with real nodes and active clients. */
import net from 'node:net';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import { Client, encode } from '../../harness/scenario/client.js';
import { expectAccessible, looks, openConsole, picture } from './console.js';

const tagged = '<b>"catalog"</b>';

/** Returns the colour and the number of points of the first line. */
async function firstLine(
  page: Page,
): Promise<{ readonly colour: string; readonly points: number }> {
  const [colour, path] = (await page.evaluate(`(() => {
    const line = document.querySelector('.plot path.a');
    return [getComputedStyle(line).stroke, line.getAttribute('d')];
  })()`)) as [string, string];
  return { colour, points: path.split('L').length };
}

describe('charts and clients', () => {
  let nodes: HttpCluster;
  let browser: Browser;
  let leader: string;
  const clients: Client[] = [];
  let work: NodeJS.Timeout;

  async function connect(id: string, name: string): Promise<Client> {
    const client = await Client.on(net.connect(nodes.cluster.port(id), '127.0.0.1'));
    await client.ask(encode('CLIENT', 'SETNAME', name), 5);
    clients.push(client);
    return client;
  }

  beforeAll(async () => {
    [nodes, browser] = await Promise.all([startHttpCluster(), startBrowser()]);
    leader = await nodes.cluster.ready();
    const busy = await connect(leader, tagged);
    work = setInterval(() => busy.send(`${encode('SET', 'k', 'v')}${encode('GET', 'k')}`), 50);
  });
  afterAll(async () => {
    clearInterval(work);
    for (const client of clients) client.close();
    await closePages();
    await nodes?.cluster.destroy();
  });

  const figure = (page: Page, title: string) =>
    page.getByRole('figure', { name: new RegExp(`^${title},`) });

  it('draws the activity of the nodes, the same time in all charts', async () => {
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'), 'charts');
    // The nodes have just started, so all their data fits into this period.
    const span = (name: string) => page.getByRole('button', { name, exact: true });
    await expect.poll(() => span('5 min').getAttribute('aria-pressed')).toBe('true');
    await figure(page, 'Operations').locator('b').getByText(/\d/).waitFor();
    await figure(page, 'Hit ratio').getByText('100%').first().waitFor();
    await page.locator('.plot').nth(5).waitFor();
    const points = async () => (await firstLine(page)).points;
    await expect.poll(points).toBeGreaterThan(1);
    expect((await firstLine(page)).colour).toBe('rgb(7, 102, 124)');
    await page.getByLabel('Switch theme').click();
    await expect.poll(async () => (await firstLine(page)).colour).toBe('rgb(107, 203, 224)');
    await figure(page, 'Memory').locator('.plot').hover();
    await expect.poll(() => page.locator('.plot .cursor').count()).toBe(6);
    expect(await page.locator('figcaption small').allInnerTexts()).toEqual(
      new Array(6).fill(expect.stringMatching(/^at \d\d:\d\d:\d\d$/)),
    );
    await page.getByText('Show as table').click();
    await page.getByRole('columnheader', { name: 'p99' }).waitFor();
    await page.getByLabel('Node').selectOption('n2');
    await figure(page, 'Operations').getByText('per second').waitFor();
    expect(errors).toEqual([]);
    await close();
  });

  it('does not count what the console reads itself', async () => {
    const { cluster } = nodes;
    // No test client reads at this node.
    const quiet = cluster.ids.find((id) => id !== leader)!;
    await nodes.run(leader, ['SET', 'seen', 'x']);
    const counts = async () => {
      const stats = String(await cluster.command(quiet, 'INFO', 'stats', 'commandstats'));
      return stats.match(/^(keyspace_(hits|misses):\d+|cmdstat_get:calls=[1-9]\d*)/gm);
    };
    const before = await counts();
    const place = 'keys?db=0&key=seen';
    const { page, errors, close } = await openConsole(browser, nodes.urlOf(quiet), place);
    for (let reads = 0; reads < 2; reads++) await page.waitForResponse(/v1\/keys\/seen/);
    expect(await counts()).toEqual(before);
    expect(errors).toEqual([]);
    await close();
  });

  it('marks elections with the new leader', async () => {
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'), 'charts');
    const next = await nodes.cluster.changeLeader();
    await page.getByRole('link', { name: `${next} was elected` }).waitFor();
    await page.locator('.events').getByText(`${next} elected`).waitFor();
    expect(errors).toEqual([]);
    await close();
  });

  it('shows names and commands as text, and disconnects a client after confirmation', async () => {
    // Only these commands count as slow, or others would soon displace them.
    for (const id of nodes.cluster.ids) {
      await nodes.run(id, ['CONFIG', 'SET', 'slowlog-log-slower-than', '1000000']);
      await nodes.run(id, ['SLOWLOG', 'RESET']);
    }
    const [quiet] = await nodes.cluster.followers();
    const doomed = await connect(quiet!, 'doomed');
    const turning = Buffer.from('<i>"x"\u202e').toString('latin1');
    const threshold = (us: string) => encode('CONFIG', 'SET', 'slowlog-log-slower-than', us);
    // The page lists five commands. One pipeline leaves the busy client no time to add newer ones.
    const echoes = encode('ECHO', 'ok') + encode('ECHO', turning);
    await doomed.ask(threshold('0') + echoes + threshold('1000000'), 33);
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'), 'clients');
    await page.getByText(tagged, { exact: true }).waitFor();
    await page.getByText('ECHO <i>"x"\\u202e').first().waitFor();
    const memory = page.getByRole('region', { name: 'Client memory' });
    await memory
      .getByText(/ of [\d.]+.[MG]i?B/)
      .nth(2)
      .waitFor();
    await page.getByLabel('Filter clients').fill('doom');
    await page.getByText(tagged, { exact: true }).waitFor({ state: 'detached' });
    const end = page.getByRole('button', { name: 'Disconnect doomed 127.0.0.1' });
    await end.click();
    await page.getByRole('button', { name: 'Cancel' }).click();
    await end.click();
    await page.getByRole('button', { name: 'Disconnect', exact: true }).click();
    await page.getByText('Done: disconnect doomed 127.0.0.1').waitFor();
    await doomed.until(() => doomed.closed);
    await page.getByText('No matching clients').waitFor();
    expect(errors).toEqual([]);
    await close();
  });

  it.each(looks)('is accessible, $width $theme', async ({ width, theme }) => {
    const look = { width, theme };
    const { page, errors, close } = await openConsole(browser, nodes.urlOf('n1'), 'charts', look);
    await page.locator('.plot').nth(5).waitFor();
    await picture(page, `charts-${width}-${theme}`);
    await expectAccessible(page);
    await page.evaluate("location.hash = 'clients'");
    await page.getByText(tagged, { exact: true }).waitFor();
    await picture(page, `clients-${width}-${theme}`);
    await expectAccessible(page);
    expect(errors).toEqual([]);
    await close();
  });
});
