import { expect, it } from 'vitest';
import { CommandMachine } from '../command-machine.js';

function runWith(level: number, read: () => unknown): string {
  const machine = new CommandMachine([['level', String(level)]]);
  const { scripts } = machine.machine;
  scripts.host = { ...scripts.host, read };
  machine.run('EVAL', "redis.call('SET', 'k', 'v') pcall(redis.call, 'GET', 'k')", '0');
  return machine.run('EXISTS', 'k');
}

it.each([8, 9])('a failed allocation in a script stops the node at level %i', (level) => {
  expect(() => runWith(level, () => new ArrayBuffer(2 ** 52))).toThrow('allocation failed');
});

it('any other exception undoes the script, which cannot catch it', () => {
  expect(runWith(9, () => BigInt(0.5))).toContain('0');
});
