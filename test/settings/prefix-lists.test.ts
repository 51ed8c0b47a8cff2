/** A list of prefixes is refused if it is plainly a list of patterns. */
import { describe, expect, it } from 'vitest';
import { comparable } from '../../src/settings/shard-settings.js';
import { placeCluster, startNode, until } from '../harness/scenario/index.js';

const mistakes = [
  ['lock:* sess:*', 'write %2A'],
  ['*:lock', 'write %2A'],
  ['lock:*,sess:*', 'write %2A'],
] as const;

describe.each(['keep-prefixes', 'evict-prefixes'])('%s', (name) => {
  it('refuses mistakes in CONFIG SET, and accepts what CONFIG GET returns', async () => {
    const node = await startNode();
    const get = async () => ((await node.command('CONFIG', 'GET', name)) as string[])[1]!;
    for (const [text, hint] of mistakes)
      await expect(node.command('CONFIG', 'SET', name, text)).rejects.toThrow(hint);
    expect(await get()).toBe('');
    await node.command('CONFIG', 'SET', name, 'a%2a b%2c /page?id=[');
    await node.command('CONFIG', 'SET', name, await get());
    expect(await get()).toBe('a%2A b%2C /page?id=[');

    // This is what an older release stores, or passes on from another shard.
    await node.server.sharedSettings.changeSettings([[name, 'lock:*']]);
    expect(await get()).toBe('lock:%2A');
    expect(comparable(name, await get())).toBe('lock:*');
    expect(await node.command('CONFIG', 'SET', name, await get())).toBe('OK');
  });

  it('only warns about the configuration of a node that has a cluster', async () => {
    const node = await startNode();
    await node.stop();
    node.given = { ...node.given, [name]: 'lock:*' };
    await node.start();
    await until(() => node.group.isLeader);
    const notes: string[] = [];
    node.settings.onNote(({ text }) => notes.push(text));
    expect(notes).toEqual([expect.stringContaining(`${name} must be prefixes and not patterns`)]);
  });
});

it('reads %2A and %2C as literal characters', async () => {
  const node = await startNode({ 'keep-prefixes': 'a%2A b%2C' });
  await node.command('MSET', 'a*1', 1, 'b,1', 1, 'a1', 1, 'b1', 1);
  expect(node.server.report.keyspaceInfo().protectedKeys).toBe(2);
});

it("doesn't start a new node with a mistake", async () => {
  const [node] = placeCluster({ nodes: 1, set: { 'evict-prefixes': 'cache:*' } }).nodes;
  node!.sim.expectedFailure = 'BAD_CONFIG';
  await node!.start();
  expect(node!.failure).toMatchObject({
    code: 'BAD_CONFIG',
    message: expect.stringContaining('evict-prefixes must be prefixes'),
  });
});

it('takes commas as separators, so that such a list has its obvious effect', async () => {
  const node = await startNode({ 'keep-prefixes': 'lock:,sess:' });
  await node.command('CONFIG', 'SET', 'evict-prefixes', 'page:, row:');
  await node.command('MSET', 'lock:1', 1, 'sess:1', 1, 'page:1', 1, 'row:1', 1, 'other', 1);
  const { protectedKeys, unevictable } = node.machine.keyspace;
  expect([protectedKeys, unevictable.keys]).toEqual([2, 3]);
});
