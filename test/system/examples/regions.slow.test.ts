/**
 * Runs the commands for links in docs/scale/regions.md, with a cluster of one node in each region.
 */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { program, TestCluster } from '../../harness/processes/clusters.js';

const page = readFileSync(new URL('../../../docs/scale/regions.md', import.meta.url), 'utf8');
const commands = [...page.matchAll(/^tgcache-node (link .*)$/gm)].map(([, words]) => words!);

it('the commands for links do what the page says', async () => {
  expect(commands.length).toBeGreaterThan(4);
  const [eu, us] = await Promise.all([
    TestCluster.start({ nodes: 1 }),
    TestCluster.start({ nodes: 1 }),
  ]);
  try {
    expect(await eu.command('n1', 'SET', 'user:0', 'x')).toBe('OK');
    for (const command of commands) {
      const words = command.replace(/\b10\.0\.([12])\.\d:7001\b/g, (_, region) => {
        return `127.0.0.1:${(region === '1' ? eu : us).port('n1')}`;
      });
      await promisify(execFile)(process.execPath, [program, ...words.split(' ')]);
    }
    expect(await us.command('n1', 'SET', 'user:1', 'x')).toBe('OK');
    expect(await us.command('n1', 'GET', 'user:0')).toBe('x');
    await expect(eu.command('n1', 'SET', 'user:1', 'x')).rejects.toThrow('NOTHOME');
  } finally {
    await Promise.all([eu.destroy(), us.destroy()]);
  }
});
