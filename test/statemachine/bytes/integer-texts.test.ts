import { expect, it } from 'vitest';
import { latin1Bytes } from '../../../src/statemachine/bytes/latin1.js';
import { parseInt64, textOfInteger } from '../../../src/statemachine/bytes/numbers.js';
import { textOfId } from '../../../src/statemachine/keyspace/trees/stream-ids.js';

const edges = [10n ** 8n, 2n ** 31n, 10n ** 12n, 10n ** 15n, 2n ** 53n, 10n ** 16n, 2n ** 63n - 3n];
const integers = [0n, ...edges.flatMap((edge) => [edge - 1n, edge, edge + 1n, edge + 2n])];
const isSafe = (integer: bigint) => Number.isSafeInteger(Number(integer));

it('formats safe integers as String() does', () => {
  const numbers = integers.filter(isSafe).flatMap((integer) => [Number(integer), -Number(integer)]);
  expect(numbers.map(textOfInteger)).toEqual(numbers.map(String));
});

it('parses integers exactly on both sides of the safe range', () => {
  for (const integer of integers.flatMap((each) => [each, -each])) {
    const bytes = latin1Bytes(String(integer));
    expect(parseInt64(bytes, 0, bytes.length)).toBe(isSafe(integer) ? Number(integer) : integer);
  }
});

it('formats stream IDs exactly on both sides of the safe range', () => {
  for (const time of integers) {
    const texts = integers.map((sequence) => textOfId((time << 64n) | sequence));
    expect(texts).toEqual(integers.map((sequence) => `${time}-${sequence}`));
  }
});
