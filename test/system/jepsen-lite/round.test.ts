/** Short rounds on real processes, with relays between them: they run on any machine. */

import { expect, it } from 'vitest';
import { nemeses, run, usualRound } from './rounds.js';

it('no client reads an expired key while a majority is killed or paused', async () => {
  const chosen = ['--workload', 'ttl', '--nemesis', 'kill-majority,pause-majority'];
  const fixed = ['--rounds', '2', '--seed', '1', '--network', 'relays', '--patient'];
  const { code, text } = await run([...fixed, ...chosen]);
  expect(text).toMatch(/^ok +kill-majority .* ms after their end$/m);
  expect(text).toMatch(/^ok +pause-majority .* ms after their end$/m);
  expect(code).toBe(0);
});

it('keys stay linearizable while their slots move and a leader is killed', async () => {
  const chosen = ['--workload', 'shards', '--nemesis', 'kill-leader'];
  const { code, text } = await run([...chosen, '--rounds', '1', '--seed', '1', '--patient']);
  expect(text).toMatch(/^ok +kill-leader .* [1-9]\d* moves of slots$/m);
  expect(code).toBe(0);
});

it('requirements 16, 20, 28, 34, 37, 68: a round finds nothing, its control is bad', async () => {
  const { code, text } = await run([...usualRound, '--network', 'relays']);
  console.log(text);
  for (const name of nemeses) expect(text).toMatch(new RegExp(`^ok +${name} `, 'm'));
  expect(text).toContain('stale follower reads are judged not linearizable');
  expect(code).toBe(0);
});
