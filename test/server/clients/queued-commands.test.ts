/** The commands of a long transaction are packed, and come out as they went in. */
import { expect, it } from 'vitest';
import { startNode } from '../../harness/scenario/index.js';

it.each([
  [256, 1],
  [1025, 1],
  [1030, 4200],
])('a transaction of %i commands with values of %i bytes', async (count, length) => {
  const client = await (await startNode()).connect();
  const values = Array.from({ length: count }, (_, at) => String(at).padEnd(length + (at % 7)));
  await client.call('MULTI');
  const queue = (value: string, at: number) =>
    at % 2 === 0 ? client.call('SET', 'key', value, 'GET') : client.call('ECHO', value);
  await Promise.all(values.map(queue));
  const expected = values.map((value, at) => (at % 2 === 0 ? (values[at - 2] ?? null) : value));
  expect(await client.call('EXEC')).toEqual(expected);
});
