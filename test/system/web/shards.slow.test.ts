/** The page Shards, with two shards of one node each. */
import { expect, it, onTestFinished } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { waitFor } from '../../harness/processes/clusters.js';
import { startRealNode } from '../../harness/scenario/real-node.js';
import { expectAccessible, findingRow, openConsole, pictures, stat } from './console.js';

it('shows the slots, sizes and moves, users that differ, and a shard that is down', async () => {
  const [a, b] = [await startRealNode({ maxmemory: '10mb' }), await startRealNode()];
  onTestFinished(async () => {
    await closePages();
    await a.stop();
  });
  await a.command('TGCACHE', 'SHARD', 'ENABLE', 'a');
  await b.command(
    'TGCACHE',
    'SHARD',
    'JOIN',
    'b',
    String(await a.command('TGCACHE', 'SHARD', 'INVITE')),
  );
  for (const key of ['a', 'b', 'c']) await a.command('SETRANGE', key, 1_000_000, 'x');
  await waitFor('both shards', () => a.machine.shards.state!.shards[1] ?? null);
  await a.command(
    'CLUSTER',
    'MIGRATESLOTS',
    'SLOTSRANGE',
    8192,
    16_383,
    'NODE',
    String(await b.command('CLUSTER', 'MYID')),
  );

  const { page, errors } = await openConsole(
    await startBrowser(),
    `http://127.0.0.1:${a.httpPort}`,
    'nodes',
  );
  await page
    .getByRole('navigation')
    .getByRole('link', { name: /^Shards/ })
    .click();
  await stat(page, 'Shards responding', '2 of 2').waitFor();
  await page.getByRole('row', { name: /^a to b .* success 8192–16383/ }).waitFor();
  await page.getByRole('row', { name: /^a .* serving 0–8191 8,192 2 .* of 10/ }).waitFor();
  await b.command('ACL', 'SETUSER', '<b>app');
  await page.getByText('Set or delete <b>app on every shard.').waitFor();
  await b.stop();
  await findingRow(page, /^unknown.*8,192 slots may be unavailable/).waitFor();
  await expectAccessible(page);
  await pictures(page, 'shards');
  expect(errors).toEqual([]);
});
