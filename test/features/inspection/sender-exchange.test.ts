/** Nodes learn who changed a key, so that it is still known when the node of the client is lost. */

import { beforeEach, expect, it, vi } from 'vitest';
import * as features from '../../../src/features/features.js';
import '../../../src/features/inspection/rpc-handlers.js';
import {
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { eventually } from '../../harness/scenario/situations.js';

let cluster: Cluster;
/** The node of the clients, and another one. */
let first: ScenarioNode;
let second: ScenarioNode;
/** The requests of the second node about senders. */
let asked: string[];

beforeEach(async () => {
  cluster = await startCluster();
  [first, second] = [cluster.node('n1'), cluster.node('n2')];
  // A node without clients makes its periodic checks less often.
  await second.connect();
  asked = [];
  const { peerRpc } = second.server;
  const [call, callAll] = [peerRpc.call.bind(peerRpc), peerRpc.callAll.bind(peerRpc)];
  vi.spyOn(peerRpc, 'call').mockImplementation((to, method, ...more) => {
    if (method === 'senders') asked.push(method);
    return call(to, method, ...more);
  });
  vi.spyOn(peerRpc, 'callAll').mockImplementation((method, ...more) => {
    if (method === 'change-senders') asked.push(method);
    return callAll(method, ...more);
  });
});

/** Sends commands from a new client, and waits until the second node has applied them. */
async function run(...lines: readonly string[]): Promise<void> {
  const client = await first.connect();
  await client.pipeline(['CLIENT SETNAME worker-1', ...lines].map((line) => line.split(' ')));
  const { appliedIndex } = first.group;
  await until(() => second.group.appliedIndex >= appliedIndex);
}

const whoChanged = (key: string) =>
  second
    .use(features.inspection)
    .keyHistory.answer({ key, database: 0, count: 10 })!
    .changes.map(({ event, sender, client }) => [event, sender?.[0], client?.name]);

it('asks the other nodes once a second, while keys are changed', async () => {
  await pass(2000);
  expect(asked).toEqual([]);
  await run('SET a 1', 'APPEND a 2', 'SET b 1', 'DEL a', 'FLUSHALL');
  await pass(500);
  expect(asked).toEqual(['change-senders', 'senders']);
  const all = (...events: string[]) => events.map((event) => [event, 'n1', 'worker-1']);
  expect(whoChanged('a')).toEqual(all('flushall', 'del', 'append', 'set'));
  expect(whoChanged('b')).toEqual(all('flushall', 'set'));
  // The other node may not have applied the newest changes when it was asked.
  await pass(3000);
  expect(asked.splice(0)).toEqual(['change-senders', 'senders', 'change-senders']);
  await run('SET c 1');
  await pass(500);
  expect(asked).toEqual(['change-senders', 'senders']);
  expect(whoChanged('c')).toEqual(all('set', 'flushall'));
});

it('asks again when no node has answered', async () => {
  await run('SET d 1');
  cluster.isolate(second);
  await pass(10_000);
  expect(asked.length).toBeGreaterThan(1);
  expect(whoChanged('d')).toEqual([['set', undefined, undefined]]);
  cluster.heal();
  await eventually(() => whoChanged('d'), [['set', 'n1', 'worker-1']]);
});
