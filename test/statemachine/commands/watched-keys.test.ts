/** WATCH of very many keys. */
import { expect, it } from 'vitest';
import { TransactionBuilder } from '../../../src/statemachine/commands/transaction.js';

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
