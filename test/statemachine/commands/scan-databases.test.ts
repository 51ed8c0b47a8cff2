/** SCAN passes the keys of other databases quickly, but with bounded work per call. */
import { expect, it } from 'vitest';
import { encodeLevel } from '../../../src/statemachine/entries/batch-format.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine } from '../command-machine.js';

it('needs few calls to find 50 keys among those of another database, since level 12', () => {
  const others = byTier({ quick: 30_000, usual: 300_000 });
  const commands = new CommandMachine([['level', '11']]);
  const own = Array.from({ length: 50 }, (_, at) => `own${at}`);
  for (const key of own) {
    commands.runIn(1, 'SET', key, 'v');
    commands.run(
      'MSET',
      ...Array.from({ length: others / 50 }, (_, at) => [`${key}:${at}`, 'v']).flat(),
    );
  }
  const found: string[] = [];
  const scan = (cursor: number, database = 1) => {
    const words = commands.runIn(database, 'SCAN', String(cursor)).split('\r\n');
    found.push(...words.filter((word) => word.startsWith('own')));
    return Number(words[2]);
  };
  let cursor = scan(0);
  expect(cursor).toBe(100);
  commands.replay(encodeLevel(commands.nowMs, 0, 12));
  let calls = 1;
  for (; cursor !== 0; calls++) {
    const next = scan(cursor);
    expect(next - cursor).toBeLessThan(9000);
    cursor = next;
  }
  expect(found).toEqual(own);
  expect(calls).toBeLessThanOrEqual(others / 3000);
  expect(scan(0, 2)).toBe(0);
});
