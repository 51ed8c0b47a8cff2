/** /v1/eviction: what leaves next, told to who may know. */
import { beforeAll, expect, it } from 'vitest';
import type { Eviction } from '../../../src/features/inspection/shapes/eviction.js';
import { type ScenarioNode, type Sent, startNode } from '../../harness/scenario/index.js';

let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode({ 'maxmemory-policy': 'allkeys-tlru' });
  const words = ['on', '>secret', '+info', '+get', '%R~page:*'];
  await command('ACL', 'SETUSER', 'reader', ...words);
  await command('ACL', 'SETUSER', 'nobody', 'on', '>secret', '+get', '~*');
});

async function command(...words: string[]): Promise<unknown> {
  const answer = await node.http('POST', '/', { body: JSON.stringify(words) });
  expect(answer.status, answer.body.toString()).toBe(200);
  return JSON.parse(answer.body.toString()).result;
}

async function look(query = '', options: Sent = {}): Promise<Eviction> {
  const answer = await node.http('GET', `/v1/eviction${query}`, options);
  expect(answer.status).toBe(200);
  return JSON.parse(answer.body.toString());
}

const asUser = (name: string): Sent => ({
  headers: { authorization: `Basic ${btoa(`${name}:secret`)}` },
});

it('reports that no key is evicted without a limit', async () => {
  await command('SET', 'a', '1');
  const found = await look();
  expect(found).toMatchObject({ maxmemory: 0, maxkeys: 0, keys: 1, nextFrom: null, next: [] });
});

it('lists the next keys in order, with the reason', async () => {
  await command('FLUSHALL');
  for (const name of ['page:1', 'page:2', 'misc:3', 'page:é\n']) await command('SET', name, 'v');
  await command('SET', 'page:5', 'v', 'EX', '100');
  for (const _ of [1, 2]) node.machine.keyspace.uses.touch(1);
  await command('CONFIG', 'SET', 'maxkeys', '5');
  const found = await look('?count=5');
  expect(found).toMatchObject({ policy: 'allkeys-tlru', maxkeys: 5, nextFrom: 'probation' });
  expect(found.next.map(({ key, place, why }) => [key, place, why])).toEqual([
    ['page%3A1', 1, 'unproven'],
    ['page%3A2', null, 'proven'],
    ['misc%3A3', 2, 'unproven'],
    ['page%3A%C3%A9%0A', 3, 'unproven'],
    ['page%3A5', 4, 'unproven'],
  ]);
  const [first, ...others] = found.next;
  expect(first).toMatchObject({ db: 0, uses: 0, ttlMs: null, bytes: 63 });
  expect(others.at(-1)!.ttlMs).toBeGreaterThan(90_000);
  expect(found.queues.probation).toMatchObject({ keys: 5, uses: [4, 0, 1, 0] });
});

it('hides the names of keys that the user may not read, but keeps their positions', async () => {
  const found = await look('?count=3', asUser('reader'));
  expect(found.next.map(({ key, place }) => [key, place])).toEqual([
    ['page%3A1', 1],
    ['page%3A2', null],
  ]);
  expect(found.hidden).toBe(1);
  expect((await look('?db=1')).next).toEqual([]);
  const refused = await node.http('GET', '/v1/eviction', asUser('nobody'));
  expect(refused.status).toBe(403);
});

it.each(['?count=101', '?db=x', '?what=1'])('refuses %s', async (query) => {
  expect((await node.http('GET', `/v1/eviction${query}`)).status).toBe(400);
});
