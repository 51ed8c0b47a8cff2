/** A printed tree finds the keys for which the tree holds. So the parser loses no condition. */
import { expect, it } from 'vitest';
import { startNode } from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { definitionOf, drawPut, drawSearch, readAll } from './plain-search.js';
import { Dice, times } from './searches.js';

it.each(['HASH', 'JSON'] as const)('drawn queries of %s', { timeout: 300_000 }, async (type) => {
  const dice = new Dice(type.charCodeAt(0));
  const node = await startNode();
  const client = await node.connect();
  await client.pipeline([definitionOf(type), ...times(60, (n) => drawPut(dice, `k:${n}`, type))]);
  const keys = readAll(node, type);
  for (let left = byTier({ quick: 250, usual: 2000, full: 50_000 }); left > 0; left--) {
    const { args, answer } = drawSearch(dice);
    expect(await client.reply('FT.SEARCH', type, ...args), args.join(' ')).toEqual(answer(keys));
  }
});
