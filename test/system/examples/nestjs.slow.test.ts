/** Two instances of examples/nestjs, with its own packages, in front of three real nodes. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync } from 'node:fs';
import { open } from 'node:fs/promises';
import path from 'node:path';
import { startLocal } from 'tgcache/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePorts, waitFor } from '../../harness/processes/clusters.js';
import { compiled } from '../../harness/processes/shared/compiled.js';
import { ClientProject } from '../client/client-project.js';

const project = new ClientProject();
const instances: ChildProcess[] = [];
let cluster: Awaited<ReturnType<typeof startLocal>>;
let [one, other] = [0, 0];

const request = (port: number, route: string, init: RequestInit = {}) =>
  fetch(`http://127.0.0.1:${port}/products/${route}`, init);

async function start(): Promise<number> {
  const [port] = await freePorts(1);
  const env = { ...process.env, PORT: String(port), SERVERS: cluster.urls.join() };
  instances.push(
    spawn(process.execPath, ['dist/main.js'], { cwd: project.dir, env, stdio: 'ignore' }),
  );
  await waitFor('the application', () => request(port!, '0').catch(() => null));
  return port!;
}

async function save(port: number, id: number, price: number): Promise<void> {
  const body = new URLSearchParams({ price: String(price) });
  expect((await request(port, String(id), { method: 'PUT', body })).status).toBe(200);
}

async function priceAt(port: number, route: string): Promise<number> {
  const answer = (await (await request(port, route)).json()) as number | { price: number };
  return typeof answer === 'number' ? answer : answer.price;
}

/** Waits until both instances answer with this price from the cache. */
async function cached(id: number, price: number): Promise<void> {
  for (const port of [one, other]) {
    await waitFor(`the cached price ${price}`, async () => {
      const response = await request(port, String(id));
      const prices = [
        ((await response.json()) as { price: number }).price,
        await priceAt(port, `${id}/price`),
      ];
      return (
        (response.headers.get('x-cache') === 'HIT' && prices.every((each) => each === price)) ||
        null
      );
    });
  }
}

beforeAll(async () => {
  cpSync(compiled('../examples/nestjs'), project.dir, { recursive: true });
  mkdirSync(path.join(project.dir, 'rows'));
  await project.install(await project.pack());
  await project.run('npm', 'run', 'build');
  cluster = await startLocal({ nodes: 3 });
  [one, other] = await Promise.all([start(), start()]);
}, 600_000);
afterAll(async () => {
  for (const instance of instances) instance.kill('SIGKILL');
  project.remove();
  await cluster?.stop();
});

it.each([
  ['CacheInterceptor', 1, '1'],
  ['wrap', 2, '2/price'],
])('%s does not store a row that is invalidated during its load', async (_, id, route) => {
  // The row is a named pipe, so the load lasts until this test writes it.
  const file = path.join(project.dir, `rows/${id}.json`);
  await project.run('mkfifo', file);
  const loading = priceAt(one, route);
  const row = await open(file, 'w');
  await save(other, id, 350);
  await row.writeFile(JSON.stringify({ id, price: 400 }));
  await row.close();
  expect(await loading).toBe(400);

  expect([await priceAt(one, route), await priceAt(other, route)]).toEqual([350, 350]);
  await cached(id, 350);
});

it('answers and invalidates through a failover and an outage', async () => {
  await save(one, 3, 100);
  await cached(3, 100);

  await cluster.kill('leader');
  expect(await priceAt(other, '3')).toBe(100);
  await save(one, 3, 200);
  await cached(3, 200);

  for (const name of cluster.nodes) await cluster.kill(name);
  const [late] = await Promise.all([start(), save(one, 3, 300)]);
  for (const port of [one, other, late]) {
    expect([await priceAt(port, '3'), await priceAt(port, '3/price')]).toEqual([300, 300]);
  }

  await Promise.all(cluster.nodes.map((name) => cluster.restart(name)));
  await cached(3, 300);
});

it('shuts down', async () => {
  for (const instance of instances) {
    instance.kill('SIGTERM');
    expect(await once(instance, 'exit')).toEqual([null, 'SIGTERM']);
  }
});
