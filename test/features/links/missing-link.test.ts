/** A cluster whose home was forced away keeps its old keys, unless it has a link back. */
import { expect, it } from 'vitest';
import { pass, startNode } from '../../harness/scenario/index.js';

it('the old home has a notice until it gets a link from the new one', async () => {
  const [eu, us] = [await startNode(), await startNode()];
  const noticesAfter = async (node: typeof eu, words: string) => {
    await node.command('TGCACHE', 'LINK', ...words.split(' '));
    await pass(3000);
    return [eu, us].map(({ server }) => server.diagnosis.notices());
  };
  await eu.command('SET', 'k:1', 'old');
  expect(await noticesAfter(us, `ADD eu 127.0.0.1:${eu.port} AS us PREFIX k:`)).toEqual([[], []]);
  expect(await noticesAfter(us, 'HOME k: us FORCE')).toMatchObject([
    [{ check: 'missing-link', remedy: expect.stringContaining("from 'us'") }],
    [],
  ]);
  await us.command('SET', 'k:1', 'new');
  expect(await noticesAfter(eu, `ADD us 127.0.0.1:${us.port} PREFIX k: REPLACE`)).toEqual([[], []]);
  expect(await eu.command('GET', 'k:1')).toBe('new');
});
