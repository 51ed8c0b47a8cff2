/** A node explains in its log what won't fit into its container. */
import { expect, it } from 'vitest';
import { MiB } from '../../../src/limits.js';
import {
  pass,
  placeCluster,
  type ScenarioNode,
  startNode,
  waitFor,
} from '../../harness/scenario/index.js';

const linesWith = (node: ScenarioNode, text: string) =>
  node.log.map((line) => JSON.stringify(line)).filter((line) => line.includes(text));

async function fill(node: ScenarioNode, megabytes: number) {
  for (let at = 0; at < megabytes; at++) await node.command('SETRANGE', `k${at}`, 1e6, 'v');
  await node.command('SAVE');
}

/** Returns what the node logs about its data when it restarts in a container of this size. */
async function restartWith(node: ScenarioNode, mebibytes: number) {
  node.crash();
  node.sim.memoryBytes = mebibytes * MiB;
  await node.start();
  await pass(3000);
  const line = linesWith(node, 'loading the data needs').at(-1) ?? '';
  return { line, neededMiB: Number(/needs about (\d+) MiB/.exec(line)?.[1]) };
}

it('warns that the data needs more than a smaller container has, and still starts', async () => {
  const node = await startNode();
  await fill(node, 4);
  const ample = await restartWith(node, 4096);
  expect(ample.line).toContain('info');
  expect(ample.line).toMatch(/\d+ MiB of it for the node itself/);
  expect(ample.line).not.toMatch(/kills| 0 MiB/);
  const { line, neededMiB } = await restartWith(node, 190);
  expect(neededMiB).toBeGreaterThan(190);
  expect(line).toMatch(/warn/);
  expect(line).toMatch(/has 190 MiB.*give it more memory.*SAVE/);
  expect(await node.command('DBSIZE')).toBe(4);
});

it('warns of a memory-limit above the real limit, but still obeys it', async () => {
  const cluster = placeCluster({ nodes: 1, set: { 'memory-limit': '1gb' } });
  const node = cluster.node('n1');
  node.sim.memoryBytes = 400 * MiB;
  await node.start();
  await cluster.ready();
  expect(await node.command('INFO', 'memory')).toContain(`memory_limit:${1024 * MiB}`);
  for (const size of ['400mb', '500mb']) {
    await node.command('CONFIG', 'SET', 'memory-limit', size);
    await pass(100);
  }
  expect(linesWith(node, 'exceeds the 400 MiB')).toEqual([
    expect.stringContaining('memory-limit (1024 MiB)'),
    expect.stringContaining('memory-limit (500 MiB)'),
  ]);
});

it("fits a smaller container after the manual's steps", { tags: 'release' }, async () => {
  const cluster = placeCluster({ nodes: 1, set: { maxmemory: 'auto', 'evict-prefixes': 'k' } });
  const node = cluster.node('n1');
  node.sim.memoryBytes = 512 * MiB;
  await node.start();
  await cluster.ready();
  await fill(node, 100);
  expect((await restartWith(node, 256)).neededMiB).toBeGreaterThan(256);
  await restartWith(node, 512);

  const field = async (name: string) =>
    Number(new RegExp(`\n${name}:(\\d+)`).exec(String(await node.command('INFO', 'memory')))![1]);
  await node.command('CONFIG', 'SET', 'maxmemory', '22mb');
  await waitFor('evictions', async () => (await field('used_memory')) <= 22 * MiB || null);
  let allocated = Number.POSITIVE_INFINITY;
  while ((await field('used_memory_allocated')) < allocated) {
    allocated = await field('used_memory_allocated');
    await pass(5000);
  }
  await node.command('SAVE');
  const keys = await node.command('DBSIZE');
  expect(keys).toBeGreaterThan(15);
  expect((await restartWith(node, 256)).neededMiB).toBeLessThan(256);
  await node.command('CONFIG', 'SET', 'maxmemory', 'auto');
  expect(await node.command('DBSIZE')).toBe(keys);
  expect(await node.command('INFO', 'memory')).toContain('memory_warning:\r\n');
});
