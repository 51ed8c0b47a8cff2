/** The files of the console, as clients want them encoded. */
import { beforeAll, expect, it } from 'vitest';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';

let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode();
});

it.each([
  ['gzip, deflate, br', 'gzip'],
  ['br;q=1.0, *;q=0.5', 'gzip'],
  ['GZIP ; Q=0.001', 'gzip'],
  ['gzip;q=0', undefined],
  ['gzip; q=0.000, *', undefined],
  ['*;q=0', undefined],
  ['br', undefined],
  ['', undefined],
])('%j gets %s', async (accepted, encoding) => {
  const { status, headers } = await node.http('GET', '/', {
    headers: { 'accept-encoding': accepted },
  });
  expect([status, headers['content-encoding']]).toEqual([200, encoding]);
});
