/** Each node answers who changed a key, also if the client was that of another node. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { KeyHistoryPage } from '../../src/http/shapes/key-history.js';
import { type HttpCluster, startHttpCluster } from '../system/http-cluster.js';

let world: HttpCluster;
beforeAll(async () => {
  world = await startHttpCluster();
});
afterAll(() => world.cluster.destroy());

async function send(id: string, method: string, path: string) {
  const options = method === 'PUT' ? { body: 'x' } : {};
  const { status, body } = await world.send(id, method, path, options);
  return { status, text: body.toString() };
}

async function historyAt(id: string): Promise<KeyHistoryPage> {
  const { status, text } = await send(id, 'GET', '/v1/key-history/k');
  expect([status, text]).toEqual([200, expect.any(String)]);
  return JSON.parse(text);
}

const shown = ({ changes }: KeyHistoryPage) =>
  changes.map(({ cause, command, client }) => [cause, command, client?.node ?? null]);

it('knows the clients of all nodes, and the changes after their node is lost', async () => {
  const leader = await world.cluster.leader();
  const [one, other] = world.cluster.nodes.map(({ id }) => id).filter((id) => id !== leader);
  expect((await send(one!, 'PUT', '/v1/keys/k')).status).toBe(204);
  expect((await send(leader, 'PUT', '/v1/keys/k')).status).toBe(204);
  expect((await send(other!, 'DELETE', '/v1/keys/k')).status).toBe(204);
  const expected = [
    ['deleted', 'del', other],
    ['overwritten', 'set', leader],
    ['created', 'set', one],
  ];
  for (const id of [leader, one!, other!]) {
    await expect.poll(async () => shown(await historyAt(id))).toEqual(expected);
  }
  await world.cluster.kill(leader);
  // The causes are known to all nodes. They learn the clients a moment later, if there was time.
  const left = await historyAt(one!);
  expect(left.changes.map(({ cause, command }) => [cause, command])).toEqual(
    expected.map(([cause, command]) => [cause, command]),
  );
  for (const [at, [, , node]] of shown(left).entries()) {
    expect([null, expected[at]![2]]).toContain(node);
  }
  expect(left.silent).toContain(leader);
});
