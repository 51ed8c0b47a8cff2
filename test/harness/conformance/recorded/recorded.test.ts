import { expect, it } from 'vitest';
import { startNode } from '../../scenario/index.js';
import { exchange, loadCases } from './case-set.js';
import { caseSets } from './case-sets.js';

it.each(Object.entries(caseSets))('a node gives the recorded replies: %s', async (name, set) => {
  const recorded = loadCases(name);
  const pipe = await (await startNode()).pipe();
  const commands = recorded.map(([command]) => command);
  expect(await exchange(set, pipe, commands)).toEqual(recorded);
});
