/** A script that names a new command raises the level of the cluster before it is logged. */
import { expect, it } from 'vitest';
import { PayloadKind, PayloadReader } from '../../../src/statemachine/entries/batch-format.js';
import { argsOf, specOf } from '../../statemachine/words.js';
import { FakeClock } from '../fake-clock.js';
import { leaderGroup } from '../leader-group.js';
import { plainOrigin } from '../plain-origin.js';

/** Returns the levels that are logged before the command. */
function levelsFor(...words: string[]): number[] {
  const logged: number[] = [];
  const reader = new PayloadReader();
  const { group } = leaderGroup(new FakeClock(), (data) => {
    reader.open(data);
    const text = Buffer.from(data).toString('latin1');
    if (reader.kind === PayloadKind.level) logged.push(Number(/level=(\d+)/.exec(text)![1]));
    return { ok: true, index: logged.length + 1, term: 1 };
  });
  expect(group.write(plainOrigin(), specOf(words[0]!), argsOf(...words))).toBeNull();
  return logged;
}

const source = (command: string) =>
  `local n = 1 return redis.pcall( "${command}", KEYS[1], n, 'a')`;

it('a script needs the level of the commands that it names', () => {
  expect(levelsFor('eval', source('SET'), '1', 'k')).toEqual([3]);
  expect(levelsFor('eval', source('HSET'), '1', 'k')).toEqual([4]);
  expect(levelsFor('eval', "return 'hset'", '0')).toEqual([3]);
  expect(levelsFor('hset', 'k', 'a', '1')).toEqual([4]);
  expect(levelsFor('set', 'k', 'a')).toEqual([]);
});
