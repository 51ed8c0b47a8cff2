/** A huge document is copied in short steps. */
import { expect, it, vi } from 'vitest';
import { openKey } from '../../../src/features/search/documents.js';
import { search } from '../../../src/features/search/feature.js';
import { startNode } from '../../harness/scenario/index.js';
import { times } from './searches.js';

/** Returns the number of pages that each step reads, and the sizes of the written texts. */
async function copy(value: unknown) {
  const node = await startNode();
  const json = JSON.stringify(value);
  await node.command('JSON.SET', 'k', '$', json);
  await node.command(...'FT.CREATE i ON JSON SCHEMA $.t TAG'.split(' '));
  expect(await node.command('FT.SEARCH', 'i', '*')).toEqual([1, 'k', ['$', json]]);
  const { index } = node.use(search).indexes.find('i')!;
  const reads = vi.spyOn(index.keyspace(), 'openTree');
  const [pages, bytes]: [number[], number[]] = [[], []];
  const key = openKey(index.keyspace(), index.rows.records.get(0));
  for (const _ of key.copyAll((size) => bytes.push(size))) {
    pages.push(reads.mock.calls.length);
    reads.mockClear();
  }
  return { pages, bytes };
}

const long = times(100_000, String).join('"');

it.each([
  ['string', long],
  ['name', { [long]: [1], other: long }],
  ['array', times(100_000, String)],
])('writes a long %s in pieces', async (_, value) => {
  const { bytes } = await copy({ before: 1, value, after: 2 });
  expect(Math.max(...bytes)).toBeLessThan(100_000);
});

it('reads the pages of a large object in several steps', async () => {
  const { pages } = await copy(Object.fromEntries(times(25_000, (nth) => [`m${nth}`, nth])));
  expect(Math.max(...pages)).toBeLessThan(pages.reduce((sum, count) => sum + count) / 2);
});
