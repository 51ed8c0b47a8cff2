/** Calls of `connect`, `replica` and `locks` end as promised, whatever listeners and nodes do. */

import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { locks, replica } from '../../src/client/index.js';
import { catchAll } from '../harness/caching/check.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { pass, startNode } from '../harness/scenario/index.js';
import { clientKinds, clientOf, connectTo, outcomeOf } from './application.js';

beforeEach(hostApplications);

it('`signal`, `wait` and close() end the wait for a lock while the cluster hangs', async () => {
  const node = await startNode();
  const jobs = locks(await connectTo(node));
  await jobs.run('first', () => {});
  node.pause();
  const options = [{ signal: AbortSignal.timeout(200) }, { wait: 500 }, {}];
  const calls = options.map((each, nth) => outcomeOf(jobs.run(`${nth}`, () => 'ran', each)));
  await pass(1600);
  await jobs.close();
  expect(await Promise.all(calls)).toEqual(['TimeoutError', 'TIMEOUT', 'CLOSED']);
  node.resume();
  await pass(2000);
  expect(await node.command('DBSIZE')).toBe(0);
});

it.each(clientKinds)('a held lock is renewed and released after close(), with %s', async (kind) => {
  const node = await startNode();
  const jobs = locks(await clientOf(kind, node), { ttl: 500 });
  const lock = await jobs.acquire('job');
  await jobs.close();
  await pass(1000);
  expect([lock.signal.aborted, await lock.release()]).toEqual([false, true]);
});

it.each(['+@all', '+@read +@write'])(
  'a held lock of a user with %s is not evicted',
  async (rules) => {
    const node = await startNode({ maxkeys: '5', 'maxmemory-policy': 'allkeys-tlru' });
    await node.command(...`ACL SETUSER app on >pw ~* ${rules}`.split(' '));
    const jobs = locks(await connectTo({ url: node.url.replace('//', '//app:pw@') }), {
      prefix: 'x',
    });
    const lock = await jobs.acquire('job');
    for (let nth = 0; nth < 150; nth++) await node.command('SET', Math.floor(nth / 3), 1);
    expect(await outcomeOf(jobs.acquire('job', { wait: 0 }))).toBe('LOCKED');
    await lock.release();
    expect(node.machine.keyspace.protectedKeys).toBe(0);
  },
);

it.each(['crash', 'pause'] as const)(
  'subscribe() ends in time and with its client after a %s',
  async (fault) => {
    const node = await startNode();
    const client = await connectTo(node, 1000);
    await client.subscribe('first', () => {});
    node[fault]();
    expect(await outcomeOf(client.subscribe('news', () => {}))).toBe('TIMEOUT');
    const call = outcomeOf(client.subscribe('news', () => {}));
    client.destroy();
    expect(await call).toBe('CLOSED');
  },
);

it('a client connects again although its listeners throw', async () => {
  const node = await startNode();
  const client = await connectTo(node);
  const thrown: unknown[] = [];
  onTestFinished(catchAll('uncaughtException', (error) => thrown.push((error as Error).message)));
  for (const event of ['reconnecting', 'ready']) {
    client.once(event, () => {
      throw new Error(event);
    });
  }
  node.crash();
  await node.start();
  expect(await client.set('k', '1')).toBe('OK');
  expect(thrown).toEqual(['reconnecting', 'ready']);
});

it('an unreadable value in a change of a replica is `undefined`, and an error', async () => {
  const node = await startNode();
  const flags = replica(await connectTo(node));
  await flags.ready;
  const seen: unknown[] = [];
  const errors: Error[] = [];
  flags
    .on('change', ({ old, value }) => seen.push(old, value))
    .on('error', (error) => errors.push(error));
  await node.command('SET', 'k', 'on');
  await flags.set('k', true);
  expect(seen).toEqual([undefined, undefined, undefined, true]);
  expect(errors[0]).toMatchObject({ code: 'UNREADABLE' });
  await flags.close();
  expect(await outcomeOf(flags.delete('k'))).toBe('CLOSED');
});
