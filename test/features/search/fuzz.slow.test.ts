/** Damaged commands get a reply or an error. An exception in the node would fail the scenario. */
import { expect, it } from 'vitest';
import { startNode } from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { definitionOf, drawPut, drawSearch } from './plain-search.js';
import { Dice, times } from './searches.js';

const pieces = [
  ...'()[]{}|-*@:$"\'\\%~=>;,. \r\n\0\xff\xc3',
  '',
  '=>',
  '$q',
  '@v',
  '@n',
  '@g:{',
  'KNN',
  'inf',
  '1e999',
  '0',
  '9'.repeat(19),
  '$..*',
  'AS',
  'LIMIT',
  'RETURN',
  'SORTBY',
  'WITHSCORES',
  '__proto__',
  'GEOFILTER',
  'ismissing(',
  '+',
];
const stages =
  '* LOAD 2 t $.g GROUPBY 1 @g REDUCE AVG 1 n AS m FILTER !(@m>3&&@g=="a")||@m<1 ' +
  'SORTBY 2 @m DESC ADDSCORES APPLY -(@m+1)*2/@m AS z WITHCURSOR COUNT 99 MAXIDLE 1';

it('damaged queries, options and definitions harm nothing', { timeout: 300_000 }, async () => {
  const dice = new Dice(1);
  const { below, pick } = dice;
  const client = await (await startNode()).connect();
  for (const type of ['HASH', 'JSON'] as const) {
    await client.pipeline([
      definitionOf(type),
      ...times(8, (n) => drawPut(dice, `k:${type}${n}`, type)),
    ]);
  }
  const count = byTier({ quick: 500, usual: 5000, full: 100_000 });
  let errors = 0;
  for (let round = 0; round < count; round++) {
    const type = pick(['HASH', 'JSON'] as const);
    const command = pick([
      ...times(4, () => ['FT.SEARCH', type, ...drawSearch(dice).args.map(String)]),
      ['FT.AGGREGATE', type, ...stages.split(' ')],
      ['FT.CURSOR', 'READ', type, '1', 'COUNT', '1'],
      ['FT.CREATE', 'new', ...definitionOf(type).slice(2)],
    ]);
    for (let left = 1 + below(2); left > 0; left--) {
      const nth = pick([2, 2 + below(command.length - 2)]);
      const [word, at] = [command[nth]!, below(command[nth]!.length + 1)];
      const piece = pick(pieces);
      command[nth] = below(4) === 0 ? piece : word.slice(0, at) + piece + word.slice(at + below(3));
    }
    const reply = await client.reply(...command);
    if (reply instanceof Error) errors++;
    if (reply === 'OK')
      await client.pipeline([
        ['FT.SEARCH', 'new', '*'],
        ['FT.DROPINDEX', 'new'],
      ]);
  }
  expect(errors / count).toBeGreaterThan(0.3);
  expect(errors / count).toBeLessThan(0.95);
  expect(await client.call('PING')).toBe('PONG');
});
