/** The console with several shards. The key b is in the shard a, c in b, and a in c. */
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type RealShard, startRealShards } from '../../harness/scenario/real-shards.js';
import { openConsole, picture, pictures, stat } from './console.js';

afterAll(closePages);

it('with one login, finds and deletes keys of all shards, and shows one that is down', async () => {
  const shards = await startRealShards(3, true);
  const [a, b, c] = shards as [RealShard, RealShard, RealShard];
  let running = shards;
  onTestFinished(async () => void (await Promise.all(running.map((node) => node.stop()))));
  const url = `http://127.0.0.1:${a.httpPort}`;
  const names = Array.from({ length: 450 }, (_, nth) => `session:${String(nth).padStart(3, '0')}`);
  const sets = [...names, 'a', 'b', 'c'].map((key) => ['SET', key, `value of ${key}`]);
  await a.http('POST', '/pipeline', { body: JSON.stringify(sets) });
  const sizes = () => shards.map(({ machine }) => machine.keyspace.size);
  expect(Math.min(...sizes())).toBeGreaterThan(100);
  await a.command('ACL', 'SETUSER', 'ann', 'on', '>secret', '~*', '&*', '+@all');

  const { page, errors } = await openConsole(await startBrowser(), url, 'keys');
  await page.getByRole('button', { name: 'default' }).click();
  await page.getByRole('button', { name: 'Log in as another user' }).click();
  await page.getByLabel('User').fill('ann');
  await page.getByLabel('Password').fill('secret');
  await page.getByRole('button', { name: 'Log in' }).click();
  await page.getByRole('button', { name: 'ann' }).waitFor();

  const list = page.getByRole('region', { name: 'Keys' });
  await list.getByText(/453 found. Searched 453 keys in all 3 shards/).waitFor();
  await page.getByRole('treeitem', { name: /^session: 450/ }).waitFor();
  const shown = (await list.getByRole('row').allInnerTexts()).join(' ').match(/session:\d+/g)!;
  expect(shown.length).toBeGreaterThan(10);
  expect(shown).toEqual(names.slice(0, shown.length));
  await list.getByRole('link', { name: 'a', exact: true }).click();
  await page.getByRole('region', { name: 'Value' }).getByText('value of a').waitFor();
  await page.getByText('Shard: c', { exact: true }).waitFor();
  await picture(page, 'all-shards-keys');
  await page
    .getByRole('region', { name: 'Value' })
    .getByRole('button', { name: /^Delete/ })
    .click();
  await expect.poll(() => c.command('EXISTS', 'a'), { timeout: 60_000 }).toBe(0);

  await page.goto(`${url}/#many?match=session:*`);
  await page.getByLabel('Action', { exact: true }).selectOption('delete');
  await page.getByText('Delete 450 keys in database 0 in all 3 shards').waitFor();
  await page.getByLabel('Type the number of keys').fill('450');
  await pictures(page, 'all-shards-confirm');
  await page.getByRole('button', { name: 'Delete 450 keys' }).click();
  await stat(page, 'Keys deleted', '450 of 450').waitFor();
  await page.getByText('deleted in shard c').waitFor();
  await picture(page, 'all-shards-deleted');
  expect(sizes()).toEqual([1, 1, 0]);

  await page.goto(`${url}/#nodes`);
  await page.getByLabel('Shard', { exact: true }).selectOption('b');
  await page.locator('main').getByText(`127.0.0.1:${b.port}`).first().waitFor();
  await pictures(page, 'all-shards-nodes');

  running = [a, c];
  await b.stop();
  await page.getByText("Couldn't load data from shard b.").waitFor();
  await page.goto(`${url}/#keys?match=c`);
  await page.getByText("Couldn't load keys from shard b.").waitFor();
  await page.getByText('No keys match c in shards a and c').waitFor();
  await pictures(page, 'all-shards-down');
  expect(errors).toEqual([]);
});

it('without shared users, says that it covers one shard', async () => {
  const shards = await startRealShards(2, false);
  onTestFinished(async () => void (await Promise.all(shards.map((node) => node.stop()))));
  await shards[1]!.command('SET', 'a', 1);
  const url = `http://127.0.0.1:${shards[0]!.httpPort}`;
  const { page, errors } = await openConsole(await startBrowser(), url, 'keys');
  await page.getByText('This console only covers shard a.').waitFor();
  await page.getByText('No keys in shard a').waitFor();
  await picture(page, 'one-shard');
  expect(errors).toEqual([]);
});
