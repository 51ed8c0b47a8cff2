/** `tgcache/testing`: clusters that serve, that take a beating, and that leave nothing behind. */
import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createClient } from 'redis';
import { type LocalCluster, startLocal } from 'tgcache/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitFor } from '../../harness/processes/clusters.js';

async function command(url: string, ...words: string[]): Promise<unknown> {
  const client = createClient({ url, socket: { reconnectStrategy: false } });
  client.on('error', () => {});
  await client.connect();
  try {
    return await client.sendCommand(words);
  } finally {
    client.destroy();
  }
}

describe('a local cluster', () => {
  let cluster: LocalCluster;
  beforeAll(async () => {
    cluster = await startLocal({
      nodes: 3,
      settings: { maxmemory: '64mb', requirepass: 'a secret' },
      zones: ['a', 'b', 'c'],
    });
  });
  afterAll(() => cluster.stop());

  it('serves at all nodes, with the settings that were given', async () => {
    expect(cluster.nodes).toEqual(['n1', 'n2', 'n3']);
    for (const url of cluster.urls) {
      expect(await command(url, 'GET', 'nothing')).toBeNull();
      const settings = await command(url, 'CONFIG', 'GET', 'maxmemory');
      expect(Object.values(settings as object)).toContain(String(64 << 20));
    }
  });

  it('flushes', async () => {
    const leader = cluster.urls[cluster.nodes.indexOf(await cluster.leader())]!;
    await command(leader, 'SET', 'k', 'v');
    await cluster.flush();
    expect(await command(cluster.url, 'DBSIZE')).toBe(0);
  });

  it('loses its leader, finds another one, and takes the old one back', async () => {
    const first = await cluster.leader();
    await cluster.kill('leader');
    const second = await cluster.leader();
    expect(second).not.toBe(first);
    await cluster.restart(first);
    const url = cluster.urls[cluster.nodes.indexOf(first)]!;
    expect(await command(url, 'PING')).toBe('PONG');
  });

  it('pauses a node, and lets it go on', async () => {
    const paused = await cluster.leader();
    await cluster.pause(paused);
    expect(await cluster.leader()).not.toBe(paused);
    await cluster.resume(paused);
    const url = cluster.urls[cluster.nodes.indexOf(paused)]!;
    await waitFor('the node to go on', async () => await command(url, 'PING'));
  });

  it('says what nodes there are', async () => {
    await expect(cluster.kill('n4')).rejects.toThrow(/no node 'n4'.*n1, n2, n3/);
  });
});

it('says why a node did not start', async () => {
  const start = startLocal({ settings: { maxmemry: 1 } });
  await expect(start).rejects.toThrow("unknown setting 'maxmemry'");
  await expect(startLocal({ nodes: 0 })).rejects.toThrow(RangeError);
  const misspelt = { node: 3 } as object;
  await expect(startLocal(misspelt)).rejects.toThrow('unknown option node: use nodes');
});

describe('nothing is left', () => {
  const program = `
    const { startLocal } = require('tgcache/testing');
    startLocal({ nodes: 2 }).then(async (cluster) => {
      await cluster.pause('n2');
      console.log(JSON.stringify(cluster.urls));
      if (process.argv[2] === 'throw') throw new Error('the test failed');
      if (process.argv[2] === 'wait') setInterval(() => {}, 1000);
    });`;
  let dir: string;
  beforeAll(() => {
    // In the package, so that its name is known; what the nodes write shows where they are.
    dir = mkdtempSync(path.join(tmpdir(), 'tgcache-left-'));
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  it.each(['end', 'throw', 'wait'])('when the tests %s', async (how) => {
    const ended = how === 'wait' ? 'SIGKILL' : null;
    const child = spawn(process.execPath, ['-e', program, how], {
      stdio: ['ignore', 'pipe', 'ignore'],
      env: { ...process.env, TMPDIR: dir },
    });
    const urls = await new Promise<string[]>((resolve) =>
      child.stdout.once('data', (text) => resolve(JSON.parse(String(text)))),
    );
    if (ended !== null) child.kill(ended);
    const left = () => readdirSync(dir).filter((name) => name.startsWith('tgcache-local-'));
    await waitFor('the data to be deleted', () => (left().length === 0 ? true : null));
    for (const url of urls) await expect(command(url, 'PING')).rejects.toThrow('ECONNREFUSED');
    // But for what all users of a machine share.
    const { mode } = statSync(path.join(dir, 'tgcache-ports'));
    if (process.platform !== 'win32') expect(mode & 0o1777).toBe(0o1777);
  });
});
