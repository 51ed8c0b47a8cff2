/** Keys that are never evicted because clients have waited for them, and `keep-prefixes`. */

import { beforeEach, expect, it } from 'vitest';
import * as features from '../../../src/features/features.js';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { pass, type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { countWrites, restartWith } from '../../harness/scenario/situations.js';
import { ask } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let client: RespPipe;

beforeEach(async () => {
  node = await startNode();
  client = await node.pipe();
});

const waitedFor = () => node.group.keyspace().names.allWaitedFor;

it.each([
  ['BLPOP jobs later 0.01', ['jobs', 'later']],
  ['BZPOPMIN jobs 0.01', ['jobs']],
  ['XREAD BLOCK 10 STREAMS jobs $', ['jobs']],
])('after %s without a result the log knows the keys, once', async (command, names) => {
  expect(waitedFor()).toEqual([]);
  await ask(client, command);
  await until(() => waitedFor().length > 0);
  expect(waitedFor()).toEqual(names);
  await pass(200);
  const writes = countWrites(node);
  await ask(client, command, 'PING');
  await pass(200);
  expect(writes()).toBe(0);
});

it('keep-prefixes has one spelling, and is empty at all nodes when it was removed', async () => {
  const get = () => ask(client, 'CONFIG GET keep-prefixes');
  const set = (value: string) => client.ask([['CONFIG', 'SET', 'keep-prefixes', value]]);
  await set('bull:, {a}b%2f  stra\xc3\x9fe:');
  expect(node.machine.clusterSetting('keep-prefixes')).toBe('bull: {a}b%2F stra%C3%9Fe:');
  expect(await get()).toEqual(['[keep-prefixes bull: {a}b%2F stra%C3%9Fe:]']);
  const [wrong] = await ask(client, 'CONFIG SET keep-prefixes 100%');
  expect(wrong).toMatch(/^-ERR CONFIG SET failed .*%25 for a percent sign/);
  await restartWith(node, { 'keep-prefixes': 'other:' });
  await node.command('CONFIG', 'SET', 'keep-prefixes', '');
  await restartWith(node, {});
  client = await node.pipe();
  expect(await get()).toEqual(['[keep-prefixes ]']);
});

it('the history of a key names the client that got an element, and its command', async () => {
  const worker = await node.pipe();
  await ask(worker, 'CLIENT SETNAME worker');
  const job = ask(worker, 'BLPOP jobs 0');
  await until(() => node.use(features.waiting).waitedKeys.report.total === 1);
  await ask(client, 'RPUSH jobs a b');
  await job;
  const { changes } = node
    .use(features.inspection)
    .keyHistory.answer({ key: 'jobs', database: 0, count: 9 })!;
  const named = changes.map(({ event, command, client: by }) => [event, command, by?.name]);
  expect(named).toEqual([
    ['lpop', 'blpop', 'worker'],
    ['rpush', 'rpush', ''],
  ]);
});
