/**
 * Takes a program of examples/guarded-fills through the race of its page, and through a failover.
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { promisify } from 'node:util';
import { connect } from 'tgcache';
import { startLocal } from 'tgcache/testing';
import { expect, onTestFinished } from 'vitest';

const cwd = path.join(import.meta.dirname, '../../../examples/guarded-fills');

export async function expectGuardedFills(program: string, ...args: string[]): Promise<void> {
  const cluster = await startLocal({ nodes: 3 });
  onTestFinished(() => cluster.stop());
  const leader = await cluster.leader();
  const url = cluster.urls[cluster.nodes.findIndex((node) => node !== leader)]!;
  const writer = await connect({ servers: [url], commandOptions: { timeout: 60_000 } });
  onTestFinished(() => writer.destroy());

  /**
   * Resolves when the program has missed or ended. The result types a row and returns the output.
   */
  async function begin(key: string) {
    const run = promisify(execFile)(program, [...args, key], {
      cwd,
      env: { ...process.env, TGCACHE: url },
    });
    const [text] = await Promise.race([once(run.child.stdout!, 'data'), run.then(() => [''])]);
    onTestFinished(() => void run.child.stdin!.destroy());
    return async (row: string) => {
      if (text === 'row? ') run.child.stdin!.end(`${row}\n`);
      return (await run).stdout.trim();
    };
  }

  const raced = await begin('user:7');
  await writer.del('user:7');
  expect(await raced('old')).toBe('row? old');
  expect(await (await begin('user:7'))('new')).toBe('row? new');
  expect(await (await begin('user:7'))('unused')).toBe('new');

  const keys = ['deleted before', 'deleted after', 'unchanged'];
  const loads = await Promise.all(keys.map(begin));
  await writer.del('deleted before');
  await cluster.kill(leader);
  await writer.del('deleted after');
  for (const end of loads) expect(await end('row')).toBe('row? row');
  expect(await writer.mGet(keys)).toEqual([null, null, 'row']);
}
