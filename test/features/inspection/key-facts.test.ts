/** What is told of a key beside its value. */
import { beforeAll, expect, it } from 'vitest';
import type { KeyFacts } from '../../../src/features/inspection/shapes/key-facts.js';
import type { WaitedKeyPage } from '../../../src/features/waiting/shapes/waited-keys.js';
import { type ScenarioNode, startNode, waitFor } from '../../harness/scenario/index.js';

let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode();
});

async function factsOf(key: string, headers: Record<string, string> = {}) {
  const { status, body } = await node.http('GET', `/v1/key-facts/${key}`, { headers });
  return { status, facts: JSON.parse(body.toString()) as KeyFacts };
}

it('reports when a key was changed, by about which entry, and how often it is read', async () => {
  expect((await factsOf('a%00b')).status).toBe(404);
  // What came before the server looked around first has no time.
  const { facts } = await waitFor('a time', async () => {
    await node.http('PUT', '/v1/keys/a%00b', { body: '1' });
    const answer = await factsOf('a%00b');
    return answer.facts.changed === null ? null : answer;
  });
  expect(facts.changed!.agoMs).toBeLessThanOrEqual(1000);
  expect(facts.changed!.entry).toBeGreaterThan(0);
  expect(facts).toMatchObject({ key: 'a%00b', type: 'string', ttlMs: null, uses: 0 });
  expect((await factsOf('a%00b?db=3')).status).toBe(404);
});

it('reports how many clients wait for a key, and why it is never evicted', async () => {
  // Clients that wait have connections of their own.
  const run = (...words: string[]) => {
    return node.http('POST', '/', { agent: node.newAgent(), body: JSON.stringify(words) });
  };
  await run('RPUSH', 'filled', 'a');
  expect((await factsOf('filled')).facts).toMatchObject({ kept: null });
  const [one, other] = [run('BLPOP', 'jobs', 'none', '0'), run('BLPOP', 'jobs', '0')];
  const waited = async () => {
    const { body } = await node.http('GET', '/v1/waited-keys');
    return JSON.parse(body.toString()) as WaitedKeyPage;
  };
  const both = [
    { key: 'jobs', db: 0, clients: 2 },
    { key: 'none', db: 0, clients: 1 },
  ];
  await waitFor('both clients', async () => (await waited()).keys[0]?.clients === 2 || null);
  expect(await waited()).toMatchObject({ keys: both, hidden: 0 });
  await run('XGROUP', 'CREATE', 'stream', 'g', '$', 'MKSTREAM');
  expect((await factsOf('stream')).facts).toMatchObject({ kept: 'groups' });
  await run('SET', 'lock', '1', 'EX', '100', 'NOEVICT');
  expect((await factsOf('lock')).facts).toMatchObject({ kept: 'noevict' });
  await run('RPUSH', 'jobs', 'a', 'b', 'c');
  await Promise.all([one, other]);
  expect((await factsOf('jobs')).facts).toMatchObject({ kept: 'waited-for' });
  expect((await waited()).keys).toEqual([]);
});

it('reports nothing about keys that the user may not read', async () => {
  const words = ['ACL', 'SETUSER', 'ann', 'on', '>pw', '~session:*', '+@all'];
  await node.http('POST', '/', { body: JSON.stringify(words) });
  for (const key of ['secret', 'session:1']) await node.http('PUT', `/v1/keys/${key}`);
  const authorization = `Basic ${Buffer.from('ann:pw').toString('base64')}`;
  expect((await factsOf('secret', { authorization })).status).toBe(403);
  expect((await factsOf('nothing', { authorization })).status).toBe(403);
  expect((await factsOf('session:1', { authorization })).status).toBe(200);
});
