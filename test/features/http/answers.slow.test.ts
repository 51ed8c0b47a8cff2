/** Sends requests to every route, and compares each answer with the OpenAPI document. */

import { beforeAll, describe, expect, it } from 'vitest';
import {
  type Cluster,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { useLimits } from '../../harness/sim/profile.js';
import { expectDescribed, type GivenAnswer, operations } from './described-answers.js';
import { beginRequest, runAll } from './requests.js';

interface Sample {
  /** The part of the path after `/v1`, or the whole path if it begins with a slash. */
  readonly path?: string;
  readonly body?: unknown;
  readonly status?: number;
}

/** Requests that succeed. Without a sample, the path is sent as it is. */
const samples: Readonly<Record<string, readonly Sample[]>> = {
  listKeys: [{}, { path: '/v1/keys?order=key' }],
  importKeys: [{ body: { key: 'imported', value: 'x', ttl: 'soon' } }],
  startJob: [{ body: { action: 'persist', match: 'nothing*' }, status: 201 }],
  stopJob: [{ path: '/v1/jobs/n1-0/stop', status: 404 }],
  getKey: [
    { path: '/v1/keys/text' },
    { path: '/v1/keys/hash' },
    { path: '/v1/keys/timed' },
    { path: '/v1/keys/scores' },
    { path: '/v1/keys/none', status: 404 },
  ],
  setKey: [{ path: '/v1/keys/new', body: 'value', status: 204 }],
  deleteKey: [{ path: '/v1/keys/new', status: 204 }],
  expireKey: [{ path: '/v1/keys/text/expire?ttl=1000', status: 204 }],
  getKeyFacts: [{ path: '/v1/key-facts/text' }],
  getKeyHistory: [{ path: '/v1/key-history/text' }],
  runCommand: [{ body: ['HGETALL', 'timed'] }, { body: ['LPUSH', 'text', 'x'], status: 409 }],
  listClosestMembers: [{ path: '/closest/48/11' }],
  closeClient: [{ path: '/v1/clients/n1/999', status: 404 }],
  addMember: [{ body: { id: 'n4', address: '127.0.0.1:17004', learner: true }, status: 204 }],
  promoteMember: [{ path: '/v1/cluster/members/n4/promote', status: 204 }],
  removeMember: [{ path: '/v1/cluster/members/n4', status: 204 }],
  transferLeadership: [{ body: { id: 'n2' }, status: 204 }],
  logIn: [{ body: { user: 'ann', password: 'pw' }, status: 204 }],
  logOut: [{ status: 204 }],
  getConsoleFile: [{ path: '/web/none.js', status: 404 }],
  subscribe: [{ path: '/subscribe/news' }],
  subscribeByPost: [{ path: '/subscribe/news' }],
  subscribeToPattern: [{ path: '/psubscribe/n*' }],
  subscribeToPatternByPost: [{ path: '/psubscribe/n*' }],
  runCommandArray: [{ body: ['GET', 'text'] }, { body: ['GET'], status: 400 }],
  runPipeline: [
    {
      body: [
        ['GET', 'text'],
        ['LPUSH', 'text', 'x'],
      ],
    },
  ],
  runTransaction: [{ body: [['GET', 'text']] }],
  getCommandInPath: [{ path: '/get/text' }],
  postCommandInPath: [{ path: '/set/posted', body: 'x' }],
  putCommandInPath: [{ path: '/set/posted', body: 'x' }],
};

let cluster: Cluster;
let node: ScenarioNode;
/** A node of another cluster, which knows no leader. */
let leaderless: ScenarioNode;
beforeAll(async () => {
  cluster = await startCluster();
  node = cluster.leader;
  await runAll(
    node,
    ['SET', 'text', 'value'],
    ['HSET', 'hash', 'a', '1'],
    ['HSET', 'timed', 'a', '1', 'b', '2'],
    ['HEXPIRE', 'timed', '1000', 'FIELDS', '1', 'a'],
    ['ZADD', 'scores', '1.5', 'a', 'inf', 'b'],
    ['ACL', 'SETUSER', 'ann', 'on', '>pw', '~*', '+@all'],
    ['ACL', 'SETUSER', 'bob', 'on', '>pw'],
  );
  await cluster.place({}).start();
  const other = await startCluster();
  leaderless = other.node('n3');
  for (const lost of ['n1', 'n2']) other.node(lost).crash();
  await until(() => leaderless.group.leader() === null);
  // Otherwise each request would wait long for a leader.
  return useLimits({ waitMsMax: 20 });
});

/** Sends a request. A stream of events has no end, so only its head is read. */
function ask(
  method: string,
  path: string,
  user: string,
  body?: unknown,
  at = node,
): Promise<GivenAnswer> {
  const authorization =
    user === 'anyone' ? 'Bearer any' : `Basic ${Buffer.from(user).toString('base64')}`;
  return new Promise((resolve, reject) => {
    const bytes = Buffer.from(typeof body === 'string' ? body : (JSON.stringify(body) ?? ''));
    const headers = { authorization, 'content-length': bytes.length };
    const request = beginRequest(at, path, { method, headers });
    request.on('response', async (response) => {
      const { statusCode: status = 0, headers } = response;
      const isStream = headers['content-type']?.startsWith('text/event-stream') === true;
      if (isStream) {
        response.destroy();
        return resolve({ status, headers, text: '' });
      }
      const parts: Buffer[] = [];
      for await (const part of response) parts.push(part);
      resolve({ status, headers, text: Buffer.concat(parts).toString() });
    });
    request.on('error', reject);
    request.end(bytes);
  });
}

it('each operation has a name of its own', () => {
  const names = operations.map(({ operation }) => operation.operationId);
  expect(new Set(names).size).toBe(names.length);
  expect(Object.keys(samples).filter((name) => !names.includes(name))).toEqual([]);
});

describe.each(operations)('$method $path', ({ path, method, operation }) => {
  const some = samples[operation.operationId] ?? [{}];
  const pathOf = (sample: Sample) => sample.path ?? path;

  it('answers as described', async () => {
    for (const sample of some) {
      const answer = await ask(method, pathOf(sample), 'anyone', sample.body);
      expectDescribed(operation, answer);
      expect([pathOf(sample), answer.status]).toEqual([pathOf(sample), sample.status ?? 200]);
    }
  });

  it('refuses as described', async () => {
    const [sample] = some as [Sample];
    const target = pathOf(sample);
    const isPublic = !('401' in operation.responses);
    const wrong = await ask(method, target, 'ann:wrong', sample.body);
    expectDescribed(operation, wrong);
    if (!isPublic && operation.operationId !== 'logIn') expect(wrong.status).toBe(401);
    expectDescribed(operation, await ask(method, target, 'bob:pw', sample.body));
    const more = `${target}${target.includes('?') ? '&' : '?'}unknown=1`;
    expectDescribed(operation, await ask(method, more, 'anyone', sample.body));
    if (method !== 'GET') expectDescribed(operation, await ask(method, target, 'anyone', '{'));
    expectDescribed(operation, await ask(method, target, 'anyone', sample.body, leaderless));
  });
});
