/** Each node answers who changed a key, also if the client was that of another node. */

import { expect, it } from 'vitest';
import type { KeyHistoryPage } from '../../../src/features/inspection/shapes/key-history.js';
import { pass, type ScenarioNode, startCluster } from '../../harness/scenario/index.js';
import { getJson } from '../http/requests.js';

const historyAt = (node: ScenarioNode) => getJson<KeyHistoryPage>(node, '/v1/key-history/k');

const shown = ({ changes }: KeyHistoryPage) =>
  changes.map(({ cause, command, client }) => [cause, command, client?.node ?? null]);

it('knows the clients of all nodes, and the changes after their node is lost', async () => {
  const { leader, followers, nodes } = await startCluster();
  const [one, other] = followers as [ScenarioNode, ScenarioNode];
  expect((await one.http('PUT', '/v1/keys/k', { body: 'x' })).status).toBe(204);
  expect((await leader.http('PUT', '/v1/keys/k', { body: 'x' })).status).toBe(204);
  expect((await other.http('DELETE', '/v1/keys/k')).status).toBe(204);
  const expected = [
    ['deleted', 'del', other.id],
    ['overwritten', 'set', leader.id],
    ['created', 'set', one.id],
  ];
  await pass(10);
  for (const node of nodes) expect(shown(await historyAt(node))).toEqual(expected);
  // The nodes tell each other their clients in the background.
  await pass(3000);
  leader.crash();
  const left = await historyAt(one);
  expect(shown(left)).toEqual(expected);
  expect(left.silent).toContain(leader.id);
});
