/** Real nodes whose synced writes hang: what clients and operators get. */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  defaultElections,
  freePorts,
  program,
  TestCluster,
  waitFor,
} from '../../../harness/processes/clusters.js';
import { hangMs, SlowDisks } from '../../../harness/processes/shared/slow-disks.js';

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-hung-'));
let cluster: TestCluster;
let disks: SlowDisks;

beforeAll(async () => {
  const made = SlowDisks.make(dir);
  if (typeof made === 'string') throw new Error(made);
  disks = made;
  const ports = await freePorts(3);
  cluster = await TestCluster.start({
    set: [defaultElections],
    env: (at) => disks.env(`n${at + 1}`),
    httpPort: (id) => ports[Number(id.slice(1)) - 1]!,
  });
});
afterAll(async () => {
  await cluster?.destroy();
  rmSync(dir, { recursive: true });
});

function status(id: string, ...flags: string[]) {
  const words = ['cluster', 'status', '--connect', `127.0.0.1:${cluster.port(id)}`, ...flags];
  return spawnSync(process.execPath, [program, ...words], { encoding: 'utf8' });
}

it.each(['leader', 'follower'])('a %s whose disk hangs says so, and writes go on', async (role) => {
  const leader = await cluster.ready();
  const [follower, healthy] = (await cluster.followers()) as [string, string];
  const sick = role === 'leader' ? leader : follower;
  const get = (route: string) => fetch(`http://${cluster.httpAddress(sick)}${route}`);
  // A node that had come to trust its disk must not wait for it in its own thread.
  for (let count = 0; count < 200; count++) await cluster.command(sick, 'SET', 'warm', 'up');
  disks.delay(sick, hangMs);
  for (let count = 0; count < 10; count++) {
    await waitFor('a write', () => cluster.command(healthy, 'SET', role, 'kept').catch(() => null));
  }
  await waitFor('the end of readiness', async () => (await get('/readyz')).status === 503 || null);
  expect(await cluster.command(sick, 'PING')).toBe('PONG');
  expect(await (await get('/metrics')).text()).toContain('findings{check="hung-disk"} 1');
  const stdout = expect.stringContaining(`Problem: ${sick}'s disk is hanging`);
  expect(status(sick)).toMatchObject({ status: 0, stdout });
  expect(status(healthy, '--check')).toMatchObject({ status: 1, stdout });

  disks.delay(sick, 0);
  await waitFor('readiness', async () => (await get('/readyz')).ok || null);
  expect(await cluster.command(sick, 'GET', role)).toBe('kept');
  expect(status(healthy).stdout).not.toContain('hangs');
});
