/** The real nginx with the files of examples/nginx, while leaders are killed. */
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts, waitFor } from '../../../harness/processes/clusters.js';
import { type HttpCluster, startHttpCluster } from '../../../harness/processes/http-cluster.js';
import { needs } from '../../../harness/processes/tools.js';
import { exchange } from '../../../harness/scenario/http.js';

const streamModule = '/usr/lib/nginx/modules/ngx_stream_module.so';
const examples = fileURLToPath(new URL('../../../../examples/nginx/', import.meta.url));
const headers = { authorization: `Basic ${Buffer.from('web:secret').toString('base64')}` };

/** An example with the ports of this cluster in place of the usual ones. */
function fitted(name: string, ports: ReadonlyMap<number, number>): string {
  const text = readFileSync(path.join(examples, name), 'utf8');
  return text.replace(/127\.0\.0\.1:(\d+)/g, (_, port) => `127.0.0.1:${ports.get(Number(port))}`);
}

describe('nginx before three nodes', () => {
  let world: HttpCluster;
  let web: number;
  let redis: number;
  let end = () => {};
  const agent = new http.Agent({ keepAlive: true });

  beforeAll(async () => {
    needs('nginx');
    world = await startHttpCluster(['follower-writes=forward']);
    const { clientPort } = world.cluster.nodes[0]!;
    const admin = new Redis(clientPort, '127.0.0.1');
    await admin.call('ACL', 'SETUSER', 'web', 'on', '>secret', '~*', '+@all');
    admin.disconnect();
    [web, redis] = (await freePorts(2)) as [number, number];
    const ports = new Map([
      [8080, web],
      [6379, redis],
    ]);
    for (const [at, { id, clientPort }] of world.cluster.nodes.entries()) {
      ports.set(8001 + at, world.ports.get(id)!);
      ports.set(7001 + at, clientPort);
    }
    const { dir } = world.cluster;
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
    const file = path.join(dir, 'nginx.conf');
    writeFileSync(
      file,
      [
        `load_module ${streamModule};`,
        process.getuid?.() === 0 ? 'user root;' : '',
        `pid ${dir}/nginx.pid;`,
        'daemon off;',
        'events {}',
        'http {',
        'access_log off;',
        ...temporary.map((each) => `${each}_temp_path ${dir}/${each};`),
        fitted('http.conf', ports),
        '}',
        'stream {',
        fitted('redis.conf', ports),
        '}',
      ].join('\n'),
    );
    const child = spawn('nginx', ['-p', dir, '-e', `${dir}/nginx.log`, '-c', file], {
      stdio: 'ignore',
    });
    const stop = () => child.kill('SIGTERM');
    process.once('exit', stop);
    end = () => {
      process.off('exit', stop);
      stop();
    };
    await waitFor('nginx', async () =>
      (await send('GET', '/livez')).status === 200 ? true : null,
    );
  });
  afterAll(async () => {
    agent.destroy();
    end();
    await world.cluster.destroy();
  });

  const send = (method: string, to: string, body?: string) =>
    exchange({
      agent,
      port: web,
      method,
      path: to,
      headers,
      ...(body === undefined ? {} : { body }),
    });

  /**
   * nginx avoids a node for up to two seconds after it has failed. A fault in that time would leave
   * it with fewer nodes than the cluster has.
   */
  async function allAreUsed(): Promise<void> {
    const ids = new Set<string>();
    await waitFor('nginx to use all nodes', async () => {
      const { status, body } = await send('POST', '/', '["CLUSTER","MYID"]');
      if (status === 200) ids.add(String(body));
      return ids.size === 3 || null;
    });
  }

  async function killLeader(): Promise<void> {
    await allAreUsed();
    const leader = await world.cluster.leader();
    await world.cluster.kill(leader);
    const before = Date.now();
    await waitFor('another leader', async () =>
      (await world.cluster.leader()) !== leader ? true : null,
    );
    await waitFor('some work', () => (Date.now() - before > 300 ? true : null));
    world.cluster.restart(leader);
    await world.cluster.ready();
  }

  /** An election may take longer than a command waits for it. */
  const hadNoLeader = (text: string) => /\b(CLUSTERDOWN|TRYAGAIN) /.test(text);

  it('over HTTP no GET fails if there is a leader, and no acknowledged write is lost', async () => {
    await send('PUT', '/v1/keys/read', 'here');
    let isOver = false;
    const reads = new Map<string, number>();
    const written = new Set<string>();
    const reader = async () => {
      while (!isOver) {
        const { status, body } = await send('GET', '/v1/keys/read');
        if (status === 503 && hadNoLeader(String(body))) continue;
        const seen = `${status} ${body}`;
        reads.set(seen, (reads.get(seen) ?? 0) + 1);
      }
    };
    const writer = async (name: string) => {
      for (let at = 0; !isOver; at++) {
        const key = `${name}-${at}`;
        const { status } = await send('PUT', `/v1/keys/${key}`, key);
        if (status === 204) written.add(key);
        else expect([502, 503, 504]).toContain(status);
      }
    };
    const work = Promise.all([reader(), reader(), reader(), writer('a'), writer('b')]);
    for (let kills = 0; kills < 2; kills++) await killLeader();
    await waitFor('enough writes', () => written.size > 50 || null);
    isOver = true;
    await work;
    expect([...reads.keys()]).toEqual(['200 here']);
    for (const key of written)
      expect((await send('GET', `/v1/keys/${key}`)).body.toString()).toBe(key);
  });

  it('a planned stop fails no POST and no read', async () => {
    await allAreUsed();
    expect((await send('POST', '/', '["SET","posts","0"]')).status).toBe(200);
    const seen = new Map<string, number>();
    let isOver = false;
    const work = async (method: string, to: string, body?: string) => {
      while (!isOver) {
        const { status, body: said } = await send(method, to, body);
        const what = `${method} ${status}${status < 400 ? '' : said}`;
        seen.set(what, (seen.get(what) ?? 0) + 1);
      }
    };
    const workers = Array.from({ length: 10 }, () => [
      work('POST', '/', '["INCR","posts"]'),
      work('GET', '/v1/keys/posts'),
    ]).flat();
    const leader = await world.cluster.leader();
    const code = await world.cluster.terminate(leader);
    const before = seen.get('POST 200')!;
    await waitFor('answers', async () => (seen.get('POST 200')! > before + 100 ? true : null));
    isOver = true;
    await Promise.all(workers);
    world.cluster.restart(leader);
    await world.cluster.ready();
    expect(code).toBe(0);
    const log = readFileSync(path.join(world.cluster.dir, 'nginx.log'), 'utf8');
    expect([...seen.keys()].sort(), log.slice(-4000)).toEqual(['GET 200', 'POST 200']);
    const { body } = await send('GET', '/v1/keys/posts');
    expect(Number(body.toString())).toBe(seen.get('POST 200'));
  });

  it('over RESP only commands in flight can fail, and no acknowledged write is lost', async () => {
    const client = new Redis(redis, '127.0.0.1', {
      username: 'web',
      password: 'secret',
      maxRetriesPerRequest: 0,
      enableReadyCheck: false,
      retryStrategy: () => 20,
    });
    client.on('error', () => {});
    let isOver = false;
    let sent = 0;
    const answered: number[] = [];
    let failed = 0;
    const work = (async () => {
      while (!isOver) {
        const value = ++sent;
        await client.set(`r-${value}`, value).then(
          () => void answered.push(value),
          (error: Error) => {
            if (!hadNoLeader(error.message)) failed++;
          },
        );
      }
    })();
    await killLeader();
    await waitFor('enough writes', () => answered.length > 50 || null);
    isOver = true;
    await work;
    // One command at a time, on one connection.
    expect(failed).toBeLessThanOrEqual(1);
    const values = await client.mget(answered.map((value) => `r-${value}`));
    expect(values).toEqual(answered.map(String));
    client.disconnect();
  });
});
