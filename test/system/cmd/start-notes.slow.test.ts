/** What a node tells its operator at a start, and what it then does. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { freePorts, program, TestCluster, waitFor } from '../../harness/processes/clusters.js';

const slowChecksums = 'checksums will be slower';

it('a node without the library for checksums serves, and says what to install', async () => {
  const env = () => ({ NAPI_RS_NATIVE_LIBRARY_PATH: path.join(tmpdir(), 'missing.node') });
  const cluster = await TestCluster.start({ nodes: 1, env });
  onTestFinished(() => cluster.destroy());
  expect(await cluster.command(await cluster.leader(), 'SET', 'k', 'v')).toBe('OK');
  expect(cluster.log('n1')).toContain(slowChecksums);
});

it('a node in a pod starts, and logs its addresses and the values of its settings', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-notes-'));
  const config = path.join(dir, 'node.yaml');
  writeFileSync(config, 'requirepass: ""\nmaxmemory-policy: volatile-lfu\n');
  const [client, peer] = (await freePorts(2)) as [number, number];
  const words = [
    ...['start', '--id', 'n1', '--data-dir', path.join(dir, 'data'), '--config', config],
    ...['--client-listen', `127.0.0.1:${client}`, '--client-advertise', `0.0.0.0:${client}`],
    ...['--peer-listen', `127.0.0.1:${peer}`, '--initial-cluster', `n1=0.0.0.0:${peer}`],
    ...['--http-listen', '0.0.0.0:1'],
  ];
  const env = { ...process.env, TGCACHE_PORT: 'tcp://10.0.0.1:7001' };
  const child = spawn(process.execPath, [program, ...words], { stdio: 'pipe', env });
  const ended = new Promise((resolve) => child.once('exit', resolve));
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
  try {
    await waitFor('the node', () => (log.includes('started with') ? true : null));
    expect(log).toContain('node.yaml:1: requirepass is empty');
    expect(log).toContain('volatile-lfu is replaced by volatile-tlru');
    expect(log).toMatch(
      /clients are given the address \S+, because they cannot connect to 0\.0\.0\.0/,
    );
    expect(log).not.toContain(slowChecksums);
    // Nothing listens there.
    expect(log).not.toContain('0.0.0.0:1 ');
    const pipe = await RespPipe.open(client, 2);
    const ask = async (...command: string[]) => JSON.stringify(await pipe.ask([command]));
    await waitFor('the cluster', async () =>
      (await ask('CLUSTER', 'SLOTS')).includes('16383') ? true : null,
    );
    expect(await ask('CLUSTER', 'SLOTS')).not.toContain('0.0.0.0');
    expect(await ask('TGCACHE', 'MEMBER', 'LIST')).toContain(`127.0.0.1:${peer}`);
    expect(await ask('CONFIG', 'GET', 'maxmemory-policy')).toContain('volatile-tlru');
    pipe.close();
  } finally {
    child.kill('SIGTERM');
    await ended;
    rmSync(dir, { recursive: true });
  }
  expect(child.exitCode).toBe(0);
});

it.each(['"$0" --stack-size=400', 'ulimit -s 500; "$0"'])('%s is too little stack', (node) => {
  const line = `${node} "$1" start --id n1 --data-dir /dev/null/data --join 127.0.0.1:1`;
  const { status, stderr } = spawnSync('sh', ['-c', line, process.execPath, program]);
  expect([status, String(stderr)]).toEqual([2, expect.stringContaining('scripts need a stack')]);
});
