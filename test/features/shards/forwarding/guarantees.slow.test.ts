/** A forwarded request has the guarantees of a direct one. Keys: b in a, c in b, and a in c. */
import { expect, it } from 'vitest';
import { shardLimits } from '../../../../src/features/shards/limits.js';
import {
  type Given,
  now,
  pass,
  type ScenarioNode,
  until,
} from '../../../harness/scenario/index.js';
import { moveSlots, rangeOfKey, startShards } from '../../../harness/scenario/shards.js';
import { clientsOf } from '../../../harness/scenario/situations.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { getJson, responseTo } from '../../http/requests.js';

async function start(set: Given = {}, isShared = true) {
  const [a, b, c] = await startShards(3, { nodes: 1, isShared, isSpread: true, set });
  return { front: a.leader, middle: b.leader, owner: c.leader, a, c };
}

async function worker(front: ScenarioNode, path: string, keepAlive = true) {
  const agent = front.newAgent({ keepAlive });
  const sent = front.http('POST', path, { agent, body: '["BLPOP","a",0]' });
  const answer = sent.then(({ body }) => String(body), String);
  await pass(300);
  return { agent, answer };
}

it.each(byTier({ quick: 1 }, ['/', '/?shard=c', '/?shard=b']))(
  'a job of %s is neither lost nor doubled',
  async (path) => {
    const { front, owner } = await start();
    const push = () => owner.command('RPUSH', 'a', 'job');
    const jobsAfter = async (ms: number) => {
      await pass(ms);
      expect([...owner.group.state.handedOut.all]).toEqual([]);
      return owner.command('LREM', 'a', 0, 'job');
    };
    for (const keepAlive of [true, false]) {
      const served = await worker(front, path, keepAlive);
      await push();
      expect(await served.answer).toContain('job');
      served.agent.destroy();
      expect(await jobsAfter(100)).toBe(0);
    }

    (await worker(front, path)).agent.destroy();
    await push();
    expect(await jobsAfter(100)).toBe(1);

    const late = await worker(front, path);
    front.pause();
    await push();
    expect(await jobsAfter(shardLimits.receiptMsMax + 1000)).toBe(1);
    front.resume();
    expect(await late.answer).toContain('UNCERTAIN');

    await worker(front, path);
    front.pause();
    await push();
    await pass(2000);
    front.crash();
    expect(await jobsAfter(1000)).toBe(1);
  },
);

it('a long job does not return if its worker leaves right after the last byte', async () => {
  const { front, owner } = await start();
  for (const path of ['/', '/?shard=c', '/?shard=b']) {
    for (const length of [262_100, 300_000, 600_000]) {
      const job = 'x'.repeat(length);
      const { agent, answer } = await worker(front, path, false);
      await owner.command('RPUSH', 'a', job);
      expect(JSON.parse(await answer)).toEqual({ result: ['a', job] });
      agent.destroy();
      await pass(100);
      expect([...owner.group.state.handedOut.all]).toEqual([]);
      expect(await owner.command('LLEN', 'a'), `${path} ${length}`).toBe(0);
    }
  }
});

it('a stopping node passes on a job that cannot return', async () => {
  const { front, owner } = await start();
  const body = '["BRPOPLPUSH","a","{a}running",0]';
  const answer = front.http('POST', '/', { agent: front.newAgent(), body });
  await pass(300);
  const waiting = clientsOf(front).find(({ session }) => session.endsWithLogin)!;
  const stopped = front.stop();
  await until(() => waiting.closed);
  await owner.command('RPUSH', 'a', 'job');
  expect(JSON.parse(String((await answer).body))).toEqual({ result: 'job' });
  await stopped;
});

it.each(byTier({ quick: 1 }, [1500, 0, 700, 4500, 8000]))(
  'a job comes once if its node stops, and the node of its worker pauses for %i ms',
  async (pauseMs) => {
    const { front, owner, c } = await start();
    const { answer } = await worker(front, '/');
    front.pause();
    await owner.command('RPUSH', 'a', 'job');
    const stopped = owner.stop();
    await pass(pauseMs);
    front.resume();
    const isDelivered = (await answer).includes('"job"');
    await stopped;
    await owner.start();
    await c.ready();
    await pass(shardLimits.receiptMsMax);
    expect(await owner.command('LLEN', 'a')).toBe(isDelivered ? 0 : 1);
    expect(isDelivered).toBe(pauseMs < shardLimits.receiptMsMax / 2);
  },
);

it('a worker without a job does not hold up the stop of the node of its queue', {
  tags: 'release',
}, async () => {
  const { front, owner } = await start();
  await worker(front, '/');
  const beganMs = now();
  await owner.stop();
  expect(now() - beganMs).toBeLessThan(1500);
});

it('a worker that CLIENT KILL has ended at its node takes no job', {
  tags: 'release',
}, async () => {
  const { front, owner } = await start();
  const { answer } = await worker(front, '/');
  await front.command('CLIENT', 'KILL', 'USER', 'default');
  await owner.command('RPUSH', 'a', 'job');
  expect(await answer).toContain('UNCERTAIN');
  await pass(500);
  expect(await owner.command('LLEN', 'a')).toBe(1);
});

it('uploads that nodes pass to each other do not wait for each other', {
  tags: 'release',
}, async () => {
  const { front, owner } = await start({ 'maxmemory-clients': '1mb' });
  const value = 'x'.repeat(200_000);
  const send = (node: ScenarioNode, method: string, path: string, body: string) =>
    node.http(method, path, { agent: node.newAgent(), body });
  const beganMs = now();
  const uploads = Array.from({ length: 12 }, () => [
    send(front, 'PUT', '/v1/keys/a', value),
    send(owner, 'PUT', '/v1/keys/b', value),
    send(front, 'POST', '/?shard=c', `["SET","b","${value}"]`),
    send(owner, 'POST', '/?shard=a', `["SET","a","${value}"]`),
  ]);
  const answers = await Promise.all(uploads.flat());
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200, 204]));
  expect(now() - beganMs).toBeLessThan(1000);
});

it('a long value is read at any node while its slot moves', { tags: 'release' }, async () => {
  const { front, owner, a, c } = await start();
  await owner.command('SETRANGE', 'a', 299_999, 'x');
  let isMoving = true;
  const read = async (node: ScenarioNode) => {
    while (isMoving) {
      const { status, body } = await node.http('GET', '/v1/keys/a');
      expect([status, body.length]).toEqual([200, 300_000]);
    }
  };
  const move = async () => {
    for (let round = 0; round < 10; round++) {
      await moveSlots(c, a, rangeOfKey('a'));
      await moveSlots(a, c, rangeOfKey('a'));
    }
    isMoving = false;
  };
  await Promise.all([...[front, front, owner, owner].map(read), move()]);
});

it('a shard that hangs leaves the requests of the others alone', { tags: 'release' }, async () => {
  const { front, owner } = await start();
  owner.pause();
  const agent = front.newAgent();
  for (const most of [shardLimits.forwardedRequestsMax, shardLimits.forwardedToSilentMax]) {
    const hung = Array.from({ length: most + 1 }, () => front.http('GET', '/v1/keys/a', { agent }));
    await pass(500);
    expect((await front.http('PUT', '/v1/keys/c', { body: '1' })).status).toBe(204);
    const refused = (await Promise.all(hung)).filter(({ body }) => body.includes('too many'));
    expect(refused).toHaveLength(1);
    await pass(2 * shardLimits.silentShardMs);
  }
});

async function eventsUntil(node: ScenarioNode, word: string, headers = {}): Promise<string> {
  const response = await responseTo(node, '/v1/changes', headers);
  let text = '';
  response.on('data', (piece) => {
    text += piece;
  });
  await until(() => text.includes(word));
  response.destroy();
  return text;
}

for (const isShared of [true, false]) {
  it(`positions of another shard are ${isShared ? 'followed' : 'refused'}`, {
    tags: 'release',
  }, async () => {
    const { front, owner } = await start({}, isShared);
    const refusal = 'belongs to the shard c';
    const [, id] = /id: (.*)/.exec(await eventsUntil(owner, '\n\n'))!;
    await owner.command('MSET', '{a}first', 1, '{a}second', 2);
    await eventsUntil(front, isShared ? 'second' : refusal, { 'last-event-id': id });
    expect(
      (await front.http('GET', `/v1/changes?after=${id}${isShared ? '&shard=b' : ''}`)).status,
    ).toBe(410);

    for (const list of ['/v1/keys?count=1', '/v1/keys?count=1&order=key']) {
      const { cursor } = await getJson<{ cursor: string }>(owner, list);
      const next = await front.http('GET', `${list}&cursor=${encodeURIComponent(cursor)}`);
      expect(String(next.body)).toContain(isShared ? 'second' : refusal);
    }

    const count = await getJson<{ until: string }>(owner, '/v1/key-count');
    const body = JSON.stringify({ action: 'delete', match: '*', until: count.until });
    expect(String((await front.http('POST', '/v1/jobs', { body })).body)).toContain(refusal);
    expect((await owner.http('POST', '/v1/jobs', { body })).status).toBe(201);
  });
}
