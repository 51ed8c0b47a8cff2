/** TGCACHE ONCE at one node, with both protocols and several users. */
import type { Redis } from 'ioredis';
import { beforeEach, describe, expect, it } from 'vitest';
import { encode, type ScenarioNode, startNode } from '../harness/scenario/index.js';

let node: ScenarioNode;
let redis: Redis;
let session: string;

beforeEach(async () => {
  node = await startNode();
  redis = node.ioredis();
  session = (await redis.call('TGCACHE', 'SESSION')) as string;
});

const once = (number: number, ...command: (string | number)[]) =>
  redis.call('TGCACHE', 'ONCE', session, number, ...command);

describe('TGCACHE ONCE', () => {
  it('does a write once, and gives its answer again', async () => {
    expect(await once(1, 'INCR', 'n')).toBe(1);
    expect(await once(2, 'INCR', 'n')).toBe(2);
    expect(await once(1, 'INCR', 'n')).toBe(1);
    expect(await once(3, 'SET', 'k', 'v')).toBe('OK');
    expect(await once(4, 'SET', 'k', 'w', 'GET')).toBe('v');
    expect(await once(4, 'SET', 'k', 'w', 'GET')).toBe('v');
    expect(await redis.mget('n', 'k')).toEqual(['2', 'w']);
  });

  it('takes the oldest number without an answer, which a dot in the name announces', async () => {
    const incr = (name: string, number: string) =>
      redis.call('TGCACHE', 'ONCE', name, number, 'INCR', 'n');
    expect(await incr(session, '3:2')).toBe(1);
    expect(await incr(session, '3')).toBe(1);
    for (const number of ['4:', '4:0', '4:5', '4:x', '4:1:1']) {
      await expect(incr(session, number)).rejects.toThrow(/^ERR in number:oldest/);
    }
    expect(session).toContain('.');
  });

  it('keeps errors of the command, and none of what was refused before', async () => {
    await redis.set('text', 'a');
    await expect(once(1, 'INCR', 'text')).rejects.toThrow(/^ERR value is not an integer/);
    await redis.set('text', '5');
    await expect(once(1, 'INCR', 'text')).rejects.toThrow(/^ERR value is not an integer/);
    await expect(once(2, 'SET', 'text')).rejects.toThrow(/^ERR wrong number/);
    expect(await once(2, 'INCR', 'text')).toBe(6);
  });

  it('carries out reads, and refuses what needs no log', async () => {
    await redis.set('k', 'v');
    expect(await once(1, 'GET', 'k')).toBe('v');
    expect(await once(1, 'GET', 'none')).toBeNull();
    for (const command of [['CONFIG', 'GET', 'port'], ['SUBSCRIBE', 'c'], ['MULTI'], ['PING']]) {
      await expect(once(1, ...command)).rejects.toThrow(/without TGCACHE ONCE/);
    }
    await expect(once(1, 'WATCH', 'k')).rejects.toThrow(/without TGCACHE ONCE/);
    await expect(once(1, 'TGCACHE', 'ONCE', session, 2, 'INCR', 'n')).rejects.toThrow(/another/);
    for (const number of ['0', '-1', 'x', '1.5', '9007199254740992']) {
      const call = redis.call('TGCACHE', 'ONCE', session, number, 'INCR', 'n');
      await expect(call).rejects.toThrow(/^ERR the number/);
    }
  });

  it('does a transaction once', async () => {
    const run = async (number: number) => {
      const raw = await node.connect();
      try {
        raw.send('MULTI\r\nINCR n\r\nGET n\r\nPING\r\n');
        const queued = '+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n';
        expect(await raw.take(queued.length)).toBe(queued);
        raw.send(encode('TGCACHE', 'ONCE', session, `${number}`, 'EXEC'));
        return await raw.take('*3\r\n:1\r\n$1\r\n1\r\n+PONG\r\n'.length);
      } finally {
        raw.close();
      }
    };
    expect(await run(1)).toBe('*3\r\n:1\r\n$1\r\n1\r\n+PONG\r\n');
    expect(await run(1)).toBe('*3\r\n:1\r\n$1\r\n1\r\n+PONG\r\n');
    expect(await run(2)).toBe('*3\r\n:2\r\n$1\r\n2\r\n+PONG\r\n');
  });

  it('answers in the protocol of who asks again', async () => {
    await redis.set('k', 'v');
    const raw = await node.connect();
    try {
      const getdel = encode('TGCACHE', 'ONCE', session, '1', 'GETDEL', 'none');
      expect(await raw.ask(getdel, 5)).toBe('$-1\r\n');
      raw.send('HELLO 3\r\n');
      await raw.until(() => raw.received.includes('modules'));
      raw.received = '';
      raw.send(getdel);
      await raw.until(() => raw.received.endsWith('_\r\n'));
    } finally {
      raw.close();
    }
  });

  it('shows the command as if it had come alone', async () => {
    const monitor = await node.connect();
    const tracker = await node.connect();
    try {
      await monitor.ask('MONITOR\r\n', 5);
      tracker.send('HELLO 3\r\nCLIENT TRACKING ON NOLOOP\r\nGET mine\r\nGET k\r\n');
      await tracker.until(() => tracker.received.endsWith('_\r\n_\r\n'));
      tracker.received = '';
      tracker.send(encode('TGCACHE', 'ONCE', session, '9', 'SET', 'mine', 'v'));
      await once(1, 'SET', 'k', 'v');
      await tracker.until(() => tracker.received.includes('$1\r\nk\r\n'));
      expect(tracker.received).not.toContain('mine');
      await monitor.until(() => monitor.received.includes('"SET" "k" "v"'));
      expect(monitor.received).not.toMatch(/once/i);
      await redis.call('TGCACHE', 'SESSION');
      await monitor.until(() => monitor.received.includes('"TGCACHE" "SESSION" "(redacted)"'));
    } finally {
      monitor.close();
      tracker.close();
    }
    expect(await redis.info('commandstats')).toMatch(/cmdstat_set:calls=2,/);
    const command = ['TGCACHE', 'ONCE', session, '1', 'MSET', 'a', '1', 'b', '2'];
    expect(await redis.call('COMMAND', 'GETKEYS', ...command)).toEqual(['a', 'b']);
    expect(await redis.call('ACL', 'DRYRUN', 'default', ...command)).toBe('OK');
    expect(await redis.info('memory')).toMatch(/once_sessions:2\r\nused_memory_once:\d{3}/);
  });

  it('belongs to a user, whose rights hold for the command', async () => {
    await redis.call('ACL', 'SETUSER', 'ann', 'on', '>pw', '~mine:*', '+@read', '+@write');
    const ann = node.ioredis({ username: 'ann', password: 'pw', enableReadyCheck: false });
    try {
      const call = (...args: string[]) => ann.call('TGCACHE', args);
      await expect(call('ONCE', session, '1', 'INCR', 'mine:n')).rejects.toThrow(/^NOSESSION/);
      const hers = (await call('SESSION')) as string;
      expect(await call('ONCE', hers, '1', 'INCR', 'mine:n')).toBe(1);
      expect(await call('ONCE', hers, '1', 'INCR', 'mine:n')).toBe(1);
      await expect(call('ONCE', hers, '2', 'INCR', 'n')).rejects.toThrow(/^NOPERM/);
      await expect(call('ONCE', hers, '2', 'ACL', 'WHOAMI')).rejects.toThrow(/^NOPERM/);
    } finally {
      ann.disconnect();
    }
  });
});
