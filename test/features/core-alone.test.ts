/** The core works without its features, and a feature adds itself through one object. */
import { expect, it } from 'vitest';
import type { Feature } from '../../src/features/feature.js';
import { changes, http, inspection, waiting } from '../../src/features/features.js';
import { sendJson } from '../../src/features/http/exchange.js';
import type { HttpFeature } from '../../src/features/http/http-feature.js';
import { gauge } from '../../src/features/http/metric.js';
import type { Extension } from '../../src/server/extension.js';
import { local } from '../../src/server/local-spec.js';
import { pass, startCluster, startNode, until } from '../harness/scenario/index.js';

declare module '../../src/group/peer-rpc.js' {
  interface RpcMethods {
    double: { params: number; result: number };
  }
}

it('a cluster without features serves keys and scripts through a failover', async () => {
  const cluster = await startCluster({ features: [] });
  const script = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
  const follower = cluster.followers[0]!;
  expect(await follower.command('SET', 'count', '1')).toBe('OK');
  expect(await cluster.leader.command('EVAL', script, 1, 'count', 2)).toBe(3);

  const old = cluster.leader;
  old.crash();
  await cluster.ready();
  expect(await follower.command('GET', 'count')).toBe('3');
  expect(await follower.command('EVAL', script, 1, 'count', 4)).toBe(7);

  await old.start();
  await cluster.ready();
  expect(await old.command('GET', 'count')).toBe('7');
  await old.stop();
});

it('without features, blocking commands return at once and the others are unknown', async () => {
  const node = (await startCluster({ nodes: 1, features: [] })).leader;
  await node.command('RPUSH', 'jobs', 'j1');
  expect(await node.command('BLPOP', 'jobs', 0)).toEqual(['jobs', 'j1']);
  expect(await node.command('BLPOP', 'jobs', 0)).toBeNull();
  expect(await node.command('XREAD', 'BLOCK', 0, 'STREAMS', 's', '$')).toBeNull();
  await expect(node.command('TGCACHE', 'LINK', 'LIST')).rejects.toThrow('unknown subcommand');
  expect(await node.command('INFO')).not.toMatch(/# Links|backup_|total_blocking_keys/);
});

it('two features add their variants to one command, in any order', async () => {
  for (const features of [
    [waiting, changes],
    [changes, waiting],
  ]) {
    const node = (await startCluster({ nodes: 1, features })).leader;
    const reads = ['s', 'tgcache:changed-keys:s'].map(async (stream) =>
      (await node.connect()).call('XREAD', 'BLOCK', 0, 'STREAMS', stream, '$'),
    );
    await pass(1000);
    await node.command('XADD', 's', '1-1', 'a', 'b');
    const [entries, changed] = await Promise.all(reads);
    expect(entries).toEqual([['s', [['1-1', ['a', 'b']]]]]);
    expect(changed).toEqual([['tgcache:changed-keys:s', expect.any(Array)]]);
  }
});

it('a node refuses a list that lacks a feature which another one uses', async () => {
  const started = startCluster({ nodes: 1, features: [inspection] });
  await expect(started).rejects.toThrow('a feature uses another one that is not listed');
});

it('the server calls each member of a feature', async () => {
  const calls = new Set<string>();
  const note = (call: string) => () => void calls.add(call);
  const described = { summary: 'Returns 7.' };
  const seven = (name: string, arity: number) =>
    local(name, arity, described, (_client, _args, reply) => reply.integer(7));
  const number: Feature<Extension & { readonly value: number }> = { create: () => ({ value: 7 }) };
  const feature: HttpFeature<Extension & { readonly value: number }> = {
    create: ({ use }) => ({
      value: use(number).value,
      commands: [seven('seven', 1)],
      subcommands: [seven('seven', 2)],
      rpcHandlers: { double: (number) => 2 * number },
      info: [
        { section: 'CPU', after: 'used_cpu_sys', fields: () => [['among', 1]] },
        { section: 'Seven', fields: () => [['alone', 2]] },
      ],
      checks: [note('check')],
      forget: note('forget'),
      start: note('start'),
      stop: note('stop'),
    }),
    metrics: ({ parts }) => [gauge('seven', 'Seven.', parts.value)],
    routes: [
      {
        method: 'GET',
        path: '/v1/seven',
        operation: 'getSeven',
        about: 'Seven.',
        access: 'user',
        answers: { 200: 'Seven.' },
        handle: ({ response, parts }) => sendJson(response, 200, parts.value),
      },
    ],
  };
  const cluster = await startCluster({ nodes: 2, features: [feature, http, number] });
  const node = cluster.node('n1');
  expect([await node.command('SEVEN'), await node.command('TGCACHE', 'SEVEN')]).toEqual([7, 7]);
  expect(await node.server.clusterRpc.call('n2', 'double', 4)).toBe(8);
  expect(await node.command('INFO')).toMatch(
    /used_cpu_sys:.*\r\namong:1\r\n[\s\S]*# Seven\r\nalone:2\r\n$/,
  );
  expect(String((await node.http('GET', '/v1/seven')).body)).toBe('7\n');
  expect(String((await node.http('GET', '/metrics')).body)).toContain('\ntgcache_seven 7\n');
  expect(String((await node.http('GET', '/v1/openapi.json')).body)).toContain('"getSeven"');

  await node.command('ACL', 'SETUSER', 'u', 'on', 'nopass', '+tgcache|seven');
  expect(await node.command('ACL', 'DRYRUN', 'u', 'TGCACHE', 'SEVEN')).toBe('OK');
  expect(await node.command('ACL', 'DRYRUN', 'u', 'SEVEN')).toMatch(/no permissions/);
  await until(() => calls.has('check'));
  await node.stop();
  expect([...calls].sort()).toEqual(['check', 'forget', 'start', 'stop']);
});

it('the slow log hides the password of a link', async () => {
  const node = await startNode({ 'slowlog-log-slower-than': 0 });
  const words = ['ADD', 'eu', '127.0.0.1:1', 'AS', 'us', 'PREFIX', 'a:', 'PASSWORD', 'hidden-word'];
  await node.command('TGCACHE', 'LINK', ...words).catch((error: Error) => error);
  const logged = JSON.stringify(await node.command('SLOWLOG', 'GET', -1));
  expect(logged).toContain('"PASSWORD","(redacted)"');
  expect(logged).not.toContain('hidden-word');
});
