/** The page Search, with three real nodes. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import { type ConsolePage, expectAccessible, openConsole, pictures } from './console.js';

let nodes: HttpCluster;
let open: ConsolePage;

beforeAll(async () => {
  nodes = await startHttpCluster([]);
  await nodes.run(
    'n1',
    'FT.CREATE goods PREFIX 1 item: SCHEMA title TEXT price NUMERIC'.split(' '),
  );
  await nodes.run('n1', ['HSET', 'item:1', 'title', 'red <b>shoes</b>', 'price', '8']);
  await nodes.run('n1', ['HSET', 'item:2', 'title', 'rain coat', 'price', '12']);
  await nodes.run('n1', ['HSET', 'item:3', 'price', 'free']);
  open = await openConsole(await startBrowser(), nodes.urlOf('n2'), 'search');
});
afterAll(async () => {
  await closePages();
  await nodes?.cluster.destroy();
});

it('lists the indexes, runs a query, and shows why one is wrong', async () => {
  const { page } = open;
  const cells = (name: string) =>
    page.getByRole('region', { name }).getByRole('cell').allInnerTexts();
  await page.getByRole('cell', { name: 'up to date' }).waitFor();
  expect((await cells('Indexes')).join()).toMatch(
    /^goods,hash item:\*,up to date,2,1,[\d.]+\sKiB$/,
  );

  const query = page.getByLabel('Query', { exact: true });
  await query.fill('@colour:red');
  await query.press('Enter');
  await page.getByText(/Unknown field .* colour/).waitFor();
  await query.fill('shoe @price:[0 10]');
  await query.press('Enter');
  await page.getByText('1 result').waitFor();
  expect(await cells('Run a query')).toEqual([
    expect.stringContaining('item:1'),
    'title: red <b>shoes</b> · price: 8',
  ]);
  await expectAccessible(page);
  await pictures(page, 'search');
});
