/** Standard Redis clients over a real socket. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Redis } from 'ioredis';
import { createClient } from 'redis';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { needs } from '../../harness/processes/tools.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';

let node: RealNode;

beforeEach(async () => {
  node = await startRealNode();
});
afterEach(() => node.stop());

describe('ioredis', () => {
  let redis: Redis;
  beforeEach(() => {
    redis = node.ioredis();
  });
  afterEach(() => {
    redis.disconnect();
  });

  it('sets, gets and pipelines', async () => {
    expect(await redis.set('a', 'ä')).toBe('OK');
    expect(await redis.get('a')).toBe('ä');
    const pipeline = redis.pipeline();
    for (let at = 0; at < 1000; at++) pipeline.incr('n');
    const replies = await pipeline.exec();
    expect(replies?.map(([, reply]) => reply)).toEqual(
      Array.from({ length: 1000 }, (_, at) => at + 1),
    );
  });

  it('runs transactions', async () => {
    await redis.watch('n');
    expect(await redis.multi().set('n', 1).incr('n').get('n').exec()).toEqual([
      [null, 'OK'],
      [null, 2],
      [null, '2'],
    ]);
  });

  it('moves values of 10 MB', async () => {
    const value = Buffer.alloc(10 * 1024 * 1024, 'x');
    await redis.set('large', value);
    const back = await redis.getBuffer('large');
    expect(back?.equals(value)).toBe(true);
  });
});

describe('node-redis', () => {
  it.each([2, 3] as const)('works with RESP%d', async (RESP) => {
    const redis = createClient({ url: `redis://127.0.0.1:${node.port}`, RESP });
    await redis.connect();
    expect(await redis.set('a', '1')).toBe('OK');
    expect(await redis.get('a')).toBe('1');
    expect(await redis.multi().incr('a').get('a').exec()).toEqual([2, '2']);
    expect(await redis.configGet('maxclients')).toEqual({ maxclients: '10000' });
    expect((await redis.info('server')).includes('redis_version:7.4.0')).toBe(true);
    expect(await redis.clientGetName()).toBeNull();
    const commands = await redis.commandInfo(['get', 'config']);
    expect(commands.map((command) => command?.name)).toEqual(['get', 'config']);
    redis.destroy();
  });

  it('authenticates with the right password', async () => {
    expect(await node.command('CONFIG', 'SET', 'requirepass', 'secret')).toBe('OK');
    const open = (password: string) =>
      createClient({
        url: `redis://127.0.0.1:${node.port}`,
        password,
        socket: { reconnectStrategy: false },
      }).on('error', () => {});
    const wrong = open('wrong');
    await expect(wrong.connect()).rejects.toThrow('WRONGPASS');
    const right = open('secret');
    await right.connect();
    expect(await right.ping()).toBe('PONG');
    right.destroy();
  });
});

describe('redis-cli', () => {
  const run = promisify(execFile);
  it('understands the replies', async () => {
    needs('redis-cli');
    const cli = async (...args: string[]) =>
      (await run('redis-cli', ['-p', String(node.port), ...args])).stdout.trim();
    expect(await cli('set', 'a', '1')).toBe('OK');
    expect(await cli('-3', 'hello', '3')).toContain('mode');
    expect(await cli('command', 'docs', 'set', 'config')).toContain('keepttl');
    expect(Number(await cli('command', 'count'))).toBeGreaterThan(50);
    expect(await cli('cluster', 'info')).toContain('cluster_state:ok');
    expect(await cli('-c', 'get', 'a')).toBe('1');
  });
});
