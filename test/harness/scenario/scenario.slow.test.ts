/** The scenarios themselves: they repeat exactly, need nothing real, and explain a failure. */
import { connect } from 'tgcache';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { forbidRealTime } from '../sim/guard.js';
import { windowBytes } from '../sim/sim-socket.js';
import { hostApplications } from './applications.js';
import { now, pass, scenario, startCluster, startNode, until } from './index.js';
import { forgetScenario } from './scenario.js';

async function failover() {
  const cluster = await startCluster();
  const [n1, n2, n3] = [cluster.node('n1'), cluster.node('n2'), cluster.node('n3')];
  const job = n2.command('BLPOP', 'jobs', 0);
  await n3.http('PUT', '/v1/keys/k?ttl=60', { body: 'v' });
  const token = await n1.command('ACL', 'GENPASS');
  n1.crash();
  await cluster.ready();
  await n3.command('RPUSH', 'jobs', 'j1');
  const seen = [await job, await n2.command('PTTL', 'k'), token, now()];
  const story = String(scenario().story);
  cluster.end();
  return { seen, story };
}

describe('a scenario', () => {
  it('takes the same steps in each run, without the clocks and timers of the process', async () => {
    const first = await failover();
    expect(first.seen[0]).toEqual(['jobs', 'j1']);
    const allow = forbidRealTime();
    const second = await failover().finally(allow);
    expect(second.seen).toEqual(first.seen);
    const withoutDates = (story: string) => story.replace(/Date: .*/g, '');
    expect(withoutDates(second.story)).toBe(withoutDates(first.story));
  });

  it('tells what has happened, in order', async () => {
    const { story } = await failover();
    expect(story).toMatch(
      /BLPOP jobs 0.*n1:7001 is killed.*became leader.*RPUSH jobs j1.*jobs j1/s,
    );
  });

  it('lets exactly the time pass that a test asks for', async () => {
    const client = await (await startNode()).connect();
    const before = now();
    await pass(1234);
    expect(now() - before).toBeCloseTo(1234, 6);
    await client.call('SET', 'k', 'v', 'PX', 10_000);
    await pass(9990);
    expect(await client.call('GET', 'k')).toBe('v');
    await pass(20);
    expect(await client.call('GET', 'k')).toBe(null);
  });

  it('fails what a test waits for if a node throws', async () => {
    const node = await startNode();
    const client = await node.connect();
    vi.spyOn(node.server.dispatcher, 'dispatch').mockImplementation(() => {
      throw new Error('a planted bug');
    });
    onTestFinished(forgetScenario);
    const waiting = expect(until(() => false)).rejects.toThrow('a planted bug');
    await expect(client.call('PING')).rejects.toMatchObject({ cause: new Error('a planted bug') });
    await waiting;
  });

  it('says which condition did not become true', async () => {
    const node = await startNode();
    await expect(until(() => !node.isRunning, 500)).rejects.toThrow(/500 ms.*!node.isRunning/);
  });

  it('runs the client library in its time', async () => {
    const cluster = await startCluster();
    hostApplications();
    const client = await connect({ servers: cluster.urls });
    onTestFinished(() => client.destroy());
    cluster.leader.pause();
    const before = now();
    expect(await client.incr('n')).toBe(1);
    expect(now() - before).toBeGreaterThan(1000);
  });
});

describe('a connection', () => {
  it('makes the node wait while the client does not read, and loses nothing', async () => {
    const node = await startNode();
    const client = await node.connect();
    const value = 'v'.repeat(4 * windowBytes);
    await client.call('SET', 'k', value);
    client.socket.pause();
    const reply = client.call('GET', 'k');
    await pass(1000);
    expect(node.server.stats.outputBytes).toBeLessThan(value.length);
    client.socket.resume();
    expect((await reply) === value).toBe(true);
  });

  it('is reset by a node that dies with unread input, and refused afterwards', async () => {
    const node = await startNode();
    const client = await node.connect();
    node.pause();
    client.send('PING\r\n');
    await pass(1);
    node.crash();
    expect([await client.rest(), client.error]).toMatchObject(['', { code: 'ECONNRESET' }]);
    await expect(node.connect()).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  });
});
