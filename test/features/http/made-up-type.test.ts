/** HTTP knows a type of values only from `valueTypes`, whatever its name. */
import { expect, it } from 'vitest';
import { startNode } from '../../harness/scenario/index.js';
import { addBagType } from '../../statemachine/values/made-up-type.js';

addBagType();

it('names, filters, shows, exports and imports it', async () => {
  const node = await startNode();
  const text = async (path: string) => (await node.http('GET', path)).body.toString();
  const json = async (path: string) => JSON.parse(await text(path));
  const record = { key: 'bag', type: 'made-bag', value: ['red', 'blue'] };
  await node.http('POST', '/v1/import', { body: JSON.stringify(record) });
  await node.command('SET', 'text', 'x');
  expect((await json('/v1/me')).types).toContain('Made-Bag');
  for (const type of ['Made-Bag', 'made-bag']) {
    expect((await json(`/v1/key-count?match=*&type=${type}`)).samples).toEqual(['bag']);
  }
  const body = await text('/v1/export?type=Made-Bag');
  await node.command('FLUSHALL');
  await node.http('POST', '/v1/import', { body });
  expect(await node.command('KEYS', '*')).toEqual(['bag']);
  expect(await json('/v1/keys/bag')).toEqual({ type: 'Made-Bag', value: ['red', 'blue'] });
});
