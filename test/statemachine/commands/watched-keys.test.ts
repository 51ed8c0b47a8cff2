/** WATCH of very many keys, and after very many changes. */
import { expect, it } from 'vitest';
import { TransactionBuilder } from '../../../src/statemachine/commands/transaction.js';
import { encodeLevel } from '../../../src/statemachine/entries/batch-format.js';
import { CommandMachine } from '../command-machine.js';

it('each watched key is compared with few others', () => {
  const builder = new TransactionBuilder();
  const count = 300;
  let compared = 0;
  for (let at = 0; at < 2 * count; at++) {
    const key = Buffer.from(`key:${at % count}`);
    const { length } = key;
    const get = () => {
      compared++;
      return length;
    };
    builder.watch(Object.defineProperty(key, 'length', { get }), at + 1, at % 2);
  }
  expect(compared).toBeLessThan(20 * count);
  expect(builder.watchCount).toBe(count);
  expect(builder.watchedVersion(Buffer.from('key:7'), 1)).toBe(8);
  expect(builder.watchedVersion(Buffer.from('key:7'), 0)).toBe(0);
});

it.each([9, 10])('a key that level %i wrote when the versions wrapped is not absent', (level) => {
  const node = new CommandMachine([['level', String(level)]]);
  node.machine.keyspace.versions.skip(2 ** 32 - 1);
  node.run('SET', 'k', 'v');
  node.replay(encodeLevel(node.nowMs, 1, 10));
  const builder = new TransactionBuilder();
  builder.watch(Buffer.from('k'), 0);
  expect(node.exec(builder.build())).toBe('*-1\r\n');
});
