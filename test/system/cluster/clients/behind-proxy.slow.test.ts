/** Stock clients with only a URL, behind the HAProxy of the manual and nodes with one port. */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts, TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { readHaproxyConfig } from '../../../harness/processes/haproxy.js';
import { needs, pipPython } from '../../../harness/processes/tools.js';

const pythonWriter = `
import redis, sys, time
client = redis.Redis.from_url(sys.argv[1])
while True:
    try: print(client.incr('redis-py'), flush=True)
    except redis.RedisError as error: print(error, flush=True)
    time.sleep(0.02)
`;

class Writer {
  written = 0;
  readonly errors: string[] = [];

  constructor(readonly name: string) {}

  /** Takes the reply to INCR, or an error. */
  readonly note = (result: unknown): void => {
    if (Number(result) > 0) this.written++;
    else this.errors.push(String(result));
  };

  async repeat(write: () => Promise<unknown>): Promise<void> {
    let isOver = false;
    onTestFinished(() => {
      isOver = true;
    });
    for (; !isOver; await sleep(20)) await write().then(this.note, this.note);
  }
}

async function startWriters(url: string): Promise<Writer[]> {
  const [io, node, py] = [new Writer('ioredis'), new Writer('node-redis'), new Writer('redis-py')];
  const ioredis = new Redis(url).on('error', io.note);
  const nodeRedis = await createClient({ url }).on('error', node.note).connect();
  const python = spawn(pipPython, ['-c', pythonWriter, url], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => {
    ioredis.disconnect();
    nodeRedis.destroy();
    python.kill('SIGKILL');
  });
  createInterface(python.stdout).on('line', py.note);
  void io.repeat(() => ioredis.incr(io.name));
  void node.repeat(() => nodeRedis.incr(node.name));
  return [io, node, py];
}

function startProxy(cluster: TestCluster, port: number, httpPort: number): void {
  const text = readHaproxyConfig()
    .replace(':6379', `:${port}`)
    .replace(
      /server (n\d) \S+:\d+/g,
      (_, id) => `server ${id} ${cluster.address(id).host}:${cluster.port(id)}`,
    )
    .replace(/ port \d+/g, ` port ${httpPort}`);
  const file = path.join(cluster.dir, 'haproxy.cfg');
  writeFileSync(file, text);
  const haproxy = spawn('haproxy', ['-db', '-q', '-f', file], { stdio: 'ignore' });
  onTestFinished(() => void haproxy.kill('SIGKILL'));
}

it('clients write through restarts, a change of the secret, and a kill of each node', async () => {
  needs('haproxy');
  needs('new-redis-py');
  const [old, next] = ['the first secret of all', 'the second secret of all'];
  let secrets = [old, ''];
  const [port, httpPort] = (await freePorts(2)) as [number, number];
  const cluster = await TestCluster.start({
    set: ['maint-notifications=no'],
    env: () => ({ TGCACHE_CLUSTER_SECRET: secrets[0], TGCACHE_SECOND_CLUSTER_SECRET: secrets[1] }),
    host: (id) => `127.0.0.1${id.slice(1)}`,
    samePort: true,
    httpPort: () => httpPort,
  });
  onTestFinished(() => cluster.destroy());
  startProxy(cluster, port, httpPort);
  const writers = await startWriters(`redis://127.0.0.1:${port}`);
  const allWrite = () =>
    Promise.all(
      writers.map((writer) => {
        const wanted = writer.written + 50;
        return waitFor(`writes of ${writer.name}`, () => writer.written > wanted || null);
      }),
    );
  const replace = async (id: string, how: 'terminate' | 'kill') => {
    await cluster[how](id);
    await allWrite();
    cluster.restart(id);
    await cluster.ready();
    await allWrite();
  };
  await allWrite();

  const shown: unknown[] = [];
  for (secrets of [
    [old, ''],
    [old, next],
    [next, old],
    [next, ''],
  ]) {
    for (const id of cluster.ids) {
      await replace(id, 'terminate');
      shown.push((await cluster.raft('n1')).get('second_secret_peers'));
    }
  }
  expect(shown.filter(Boolean)).toEqual(['n2,n3', 'n3']);
  for (const id of cluster.ids) await replace(id, 'kill');

  for (const { name, written, errors } of writers) {
    console.log(`${name}: ${written} writes, ${errors.length} errors`, new Set(errors));
    expect(Number(await cluster.command('n1', 'GET', name))).toBeGreaterThanOrEqual(written);
    expect(errors.filter((text) => /127\.0\.0\.1\d/.test(text))).toEqual([]);
  }
}, 600_000);
