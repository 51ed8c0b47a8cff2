/** Shards are upgraded one node at a time under load, and slots move meanwhile. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { connect } from 'tgcache';
import { expect, it, onTestFinished } from 'vitest';
import type { ShardsReport } from '../../../src/admin/shards/shards.js';
import { slotsText } from '../../../src/admin/shards/slot-lists.js';
import { newestLevel } from '../../../src/levels.js';
import { program, type TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { programOf, VersionedCluster } from './upgrade/versions.js';

const [writers, countersOfWriter] = [4, 250];

const addressesOf = ({ addresses }: TestCluster) =>
  addresses.map(({ host, port }) => `${host}:${port}`).join();

/** Increments counters in all slots. Each reply shows that no earlier write was lost or doubled. */
async function startLoad({ addresses }: TestCluster) {
  const client = await connect({
    servers: addresses.map(({ port }) => `redis://127.0.0.1:${port}`),
  });
  let [done, isOver] = [0, false];
  const failures: unknown[] = [];
  const write = async (_: unknown, writer: number) => {
    for (let nth = 0; !isOver; nth++, done++) {
      const count = await client.incr(`counter:${writer}:${nth % countersOfWriter}`);
      expect(count).toBe(1 + Math.floor(nth / countersOfWriter));
    }
  };
  const loops = Promise.all(Array.from({ length: writers }, write)).catch((error) =>
    failures.push(error),
  );
  onTestFinished(async () => {
    isOver = true;
    await loops;
    await client.disconnect();
  });
  return async function progress(): Promise<void> {
    const enough = done + writers * countersOfWriter;
    await waitFor('load', () => done > enough || failures.length > 0 || null, 120_000);
    expect(failures).toEqual([]);
  };
}

it('no write fails or is lost, and slots move between both releases', async () => {
  const start = (name: string) => VersionedCluster.start('last', { set: [`shard-name=${name}`] });
  const [a, b] = [await start('a'), await start('b')];
  const cwd = mkdtempSync(path.join(tmpdir(), 'tgcache-upgrade-shards-'));
  onTestFinished(async () => {
    await Promise.all([a, b].map(({ nodes }) => nodes.destroy()));
    rmSync(cwd, { recursive: true });
  });
  const shardWith = (script: string) => async (line: string) => {
    const words = [script, 'shard', ...line.split(' '), '--connect', addressesOf(a.nodes)];
    return (await promisify(execFile)(process.execPath, words, { cwd })).stdout;
  };
  const released = shardWith(programOf('last'));
  const shard = shardWith(program);
  await released('enable a');
  await released(`add b=${addressesOf(b.nodes)}`);
  await released('move 8192-16383 --to b');
  const progress = await startLoad(a.nodes);
  const moveThereAndBack = async (command: typeof shard) => {
    await command('move 4096-8191 --to b');
    await progress();
    await command('move 4096-8191 --to a');
    await progress();
    const { shards }: ShardsReport = JSON.parse(await command('status --json'));
    expect(shards.map(({ slots }) => slotsText(slots))).toEqual(['0-8191', '8192-16383']);
  };
  await progress();

  let backups = 0;
  for (const cluster of [a, b]) {
    for (const [nth, id] of cluster.nodes.ids.entries()) {
      expect(await shard(`backup before-${++backups}`)).toContain('Saved all shards');
      await cluster.replace(id, 'this');
      // In a shard with both releases, first an upgraded node leads, and then one that is not.
      await cluster.lead(nth === 1 ? 'n3' : id);
      await moveThereAndBack(nth === 1 ? released : shard);
    }
  }

  for (const { nodes } of [a, b])
    await nodes.command(await nodes.leader(), 'TGCACHE', 'RAISE-LEVEL');
  await Promise.all([a, b].map((cluster) => cluster.works(newestLevel())));
  await moveThereAndBack(shard);
  expect(await shard('status')).not.toContain('differ');
  expect(await shard('backup whole')).toContain('Saved all shards');
  await progress();
}, 900_000);
