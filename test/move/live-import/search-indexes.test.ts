/** An import copies the definitions of search indexes. Another node stands in for the source. */
import { expect, it } from 'vitest';
import { IndexCopier } from '../../../src/move/live-import/search-indexes.js';
import { LossLedger } from '../../../src/move/losses/loss-ledger.js';
import type { Reply } from '../../../src/resp/reply.js';
import type { Word } from '../../../src/resp/words.js';
import { type Client, startNode } from '../../harness/scenario/index.js';

const schema =
  'ON JSON PREFIX 2 a: b: STOPWORDS 1 x SCHEMA $.t AS t TEXT WEIGHT 2 NOSTEM $.g TAG SORTABLE ' +
  '$.v AS v VECTOR HNSW 8 TYPE FLOAT32 DIM 4 DISTANCE_METRIC IP M 5';

const send = (client: Client, words: readonly Word[]) =>
  client.reply(...words.map(String)) as Promise<Reply>;

it('follows the indexes of a source, and lists those that the cluster refuses', async () => {
  const [old, cluster] = [await (await startNode()).connect(), await (await startNode()).connect()];
  // Its numbers become positions, which only Redis has.
  const must = async (_: number, words: readonly Word[]) =>
    JSON.parse(JSON.stringify(await send(old, words)).replace('NUMERIC', 'GEOSHAPE'));
  const ask = (_: number, all: readonly (readonly Word[])[]) =>
    Promise.all(all.map((words) => must(0, words)));
  const ledger = new LossLedger();
  const copier = new IndexCopier(async () => ({ ask: (words) => send(cluster, words) }), ledger);
  const copy = () => copier.copy([{ must, ask }]);

  await old.call('FT.CREATE', 'i', ...schema.split(' '));
  await old.call('FT.CREATE', 'places', 'SCHEMA', 'p', 'NUMERIC');
  expect([await copy(), await copy()]).toEqual([['i'], []]);
  expect(await cluster.call('FT.INFO', 'i')).toEqual(await old.call('FT.INFO', 'i'));
  expect(ledger.report().join()).toMatch(/'places' was refused: .* GEOSHAPE/);

  await cluster.call('FLUSHALL');
  await cluster.call('FT.CREATE', 'own', 'SCHEMA', 't', 'TAG');
  expect(await copy()).toEqual(['i']);
  await old.call('FLUSHALL');
  await copy();
  expect(await cluster.call('FT._LIST')).toEqual(['own']);
  expect(ledger.isEmpty).toBe(true);
});
