/** An exception in work that only reads ends that work alone, and the node logs it. */

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ChangeReader } from '../../../src/features/changes/change-reader.js';
import { FeedRead } from '../../../src/features/changes/feed-read.js';
import * as features from '../../../src/features/features.js';
import { KeyScan } from '../../../src/features/inspection/key-scans/key-scans.js';
import type { Jobs } from '../../../src/features/inspection/shapes/jobs.js';
import { faultLogText, internalError } from '../../../src/server/faults.js';
import { specByName } from '../../../src/statemachine/commands/client-commands.js';
import { valueTypes } from '../../../src/statemachine/commands/value-types.js';
import type { ReadSpec } from '../../../src/statemachine/specs/command-spec.js';
import {
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { planted } from '../../harness/scenario/scenario-node.js';
import { listen } from './events.js';
import { getJson } from './requests.js';

let node: ScenarioNode;
beforeEach(async () => {
  node = await startNode();
  await node.command('SET', 'a', 'v');
  await node.command('HSET', 'hash', 'field', 'v');
});

afterEach(async () => {
  vi.restoreAllMocks();
  expect(await node.command('SET', 'a', 'w')).toBe('OK');
  expect((await node.http('GET', '/v1/export')).status).toBe(200);
});

function fail(): never {
  throw new Error(planted);
}

const faults = (at = node) =>
  at.log.filter(({ text }) => text === faultLogText).map(({ fields }) => fields.what);

async function expectError(path: string, what: string): Promise<void> {
  const { status, body } = await node.http('GET', path);
  expect([status, JSON.parse(String(body))]).toEqual([500, { error: internalError }]);
  expect(faults()).toEqual([what]);
}

const typeNamed = (name: string) => valueTypes.find((type) => type.name === name)!;

it.each(['/v1/keys?order=key', '/v1/folders', '/v1/key-count?match=a*', '/v1/export'])(
  'in the scan for %s',
  async (path) => {
    vi.spyOn(KeyScan.prototype, 'step').mockImplementationOnce(fail);
    await expectError(path, 'an HTTP request');
    expect(node.log.at(-1)).toMatchObject({
      level: 'error',
      fields: { error: expect.stringContaining('key-scans') },
    });
  },
);

it('in one of two scans', async () => {
  vi.spyOn(KeyScan.prototype, 'step').mockImplementationOnce(fail);
  const answers = await Promise.all([1, 2].map(() => node.http('GET', '/v1/folders')));
  expect(answers.map(({ status }) => status).sort()).toEqual([200, 500]);
});

it('in an export that has begun, which is cut off', async () => {
  await node.command('SET', 'a', 'v'.repeat(100_000));
  vi.spyOn(typeNamed('hash'), 'dump').mockImplementation(fail);
  await expect(node.http('GET', '/v1/export')).rejects.toThrow(/aborted|hang up/);
  expect(faults()).toEqual(['an HTTP request']);
});

it('in a job', async () => {
  vi.spyOn(KeyScan.prototype, 'step').mockImplementationOnce(fail);
  const order = { action: 'delete', match: '*' };
  expect((await node.http('POST', '/v1/jobs', { body: JSON.stringify(order) })).status).toBe(201);
  await until(() => faults().length > 0);
  const { jobs } = await getJson<Jobs>(node, '/v1/jobs');
  expect(jobs).toMatchObject([{ state: 'failed', why: internalError, done: 0 }]);
  expect(faults()).toEqual(['a job']);
});

it('in a read of a route', async () => {
  vi.spyOn(specByName('get') as ReadSpec, 'read').mockImplementation(fail);
  await expectError('/v1/keys/a', 'the command get');
});

it('in a read of a Redis client, whose connection is closed', async () => {
  const [client, other] = [await node.connect(), await node.connect()];
  vi.spyOn(specByName('get') as ReadSpec, 'read').mockImplementationOnce(
    (_context, _args, reply) => {
      reply.array(2);
      fail();
    },
  );
  const [first, second] = [client.call('GET', 'a').catch(String), other.call('GET', 'a')];
  expect([await first, await second]).toEqual([expect.stringContaining('closed'), 'v']);
});

it('in a command that the node answers itself', async () => {
  vi.spyOn(node.server.report, 'onceInfo').mockImplementation(fail);
  await expectError('/info/memory', 'the command info');
});

it('in the metrics', async () => {
  vi.spyOn(node.server.report, 'keyspaceInfo').mockImplementation(fail);
  expect((await node.http('GET', '/metrics')).status).toBe(500);
  expect(faults()).toContain('an HTTP request');
});

it('in a streamed reply, whose value is released', async () => {
  const close = vi.fn();
  vi.spyOn(specByName('get') as ReadSpec, 'read').mockImplementation((_context, _args, reply) =>
    reply.late({ next: fail, close, length: 1, heldBytes: 0 }),
  );
  await expectError('/v1/keys/a', 'a streamed reply');
  await expect((await node.connect()).call('GET', 'a')).rejects.toThrow('closed');
  expect(close).toHaveBeenCalledTimes(2);
});

it('in one of two streams of changes', async () => {
  const [first, second] = [await listen(node, '/v1/changes'), await listen(node, '/v1/changes')];
  vi.spyOn(ChangeReader.prototype, 'step').mockImplementationOnce(fail);
  await node.command('SET', 'b', 'v');
  await until(() => first.isOver && second.events.length === 2);
  expect(first.events.at(-1)).toMatchObject({ name: 'failed', data: { error: internalError } });
  expect([second.isOver, faults()]).toEqual([false, ['a reader of changes']]);
});

it('in the timer of a stream of changes', async () => {
  const source = await listen(node, '/v1/changes?newest=10');
  vi.spyOn(node.use(features.changes).feed, 'positionOf').mockImplementation(fail);
  await node.command('SET', 'b', 'v');
  await until(() => source.isOver);
  expect([source.events.at(-1)!.name, faults()]).toEqual(['failed', ['a reader of changes']]);
});

it.each(['take', 'finish'] as const)(
  'in %s of one of two near caches that wait',
  async (method) => {
    const clients = [await node.connect(), await node.connect()];
    const replies = clients.map((client) =>
      client
        .call('XREAD', 'BLOCK', 5000, 'STREAMS', 'tgcache:changes:', '$')
        .then(JSON.stringify, String),
    );
    await pass(100);
    vi.spyOn(FeedRead.prototype, method).mockImplementationOnce(fail);
    await node.command('SET', 'changed', 'v');
    expect((await Promise.all(replies)).sort()).toEqual([
      expect.stringContaining(`ERR ${internalError}`),
      expect.stringContaining('"changed"'),
    ]);
  },
);

it('in the measurement of one queue, which is logged once a minute', async () => {
  await node.command('XGROUP', 'CREATE', 'stream', 'group', '$', 'MKSTREAM');
  await node.command('BLPOP', 'list', '0.01');
  await until(() => [...node.use(features.inspection).queueWatch.all].length === 1);
  node.use(features.inspection).queueWatch.watch(0, 'list');
  vi.spyOn(
    typeNamed('stream') as Required<ReturnType<typeof typeNamed>>,
    'progress',
  ).mockImplementation(fail);
  await node.command('RPUSH', 'list', 'job');
  await pass(5000);
  expect([...node.use(features.inspection).queueWatch.all].map(({ type }) => type)).toEqual([
    'stream',
    'list',
  ]);
  expect(faults()).toEqual(['measuring a queue']);
  await pass(60_000);
  expect(faults()).toHaveLength(2);
});

it('in each periodic measurement', async () => {
  const { server } = node;
  const parts = node.use(features.inspection);
  for (const part of [server.machineUsage, server.stats, parts.changeTimes, parts.metricHistory]) {
    vi.spyOn(part, 'sample').mockImplementation(fail);
  }
  for (const part of ['evictedJobs', 'keyUses', 'queueWatch'] as const) {
    vi.spyOn(parts[part], 'tick').mockImplementation(fail);
  }
  vi.spyOn(parts.senderExchange, 'tick').mockRejectedValue(new Error(planted));
  await pass(3000);
  expect([faults().length, new Set(faults()).size]).toEqual([8, 8]);
});

it('in the answer to another node, which counts as silent', async () => {
  const cluster = await startCluster();
  const other = cluster.node('n2');
  vi.spyOn(other.use(features.inspection).jobs, 'reports', 'get').mockImplementation(fail);
  expect(await getJson<Jobs>(cluster.leader, '/v1/jobs')).toMatchObject({ silent: ['n2'] });
  expect(faults(other)).toEqual(["the 'jobs' request from another node"]);
});
