/** Development on Windows, as far as Wine can show it. The tests share a clone and run in order. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freeBasePort } from '../../../../src/testing/ports.js';
import { version } from '../../../../src/version.js';
import { PlainClient } from '../../../harness/processes/plain-client.js';
import { compiled } from '../../../harness/processes/shared/compiled.js';
import { waitFor } from '../../../harness/processes/shared/wait-for.js';
import { missingAt } from '../../../harness/processes/writers.js';
import { applicationTest } from './application.js';
import { Wine } from './wine.js';

const wine = new Wine();
const clone = path.join(wine.drive, 'My Projects', 'josé+(1)');
const installMsMax = 1_800_000;

beforeAll(() => {
  wine.setUp();
  execFileSync('git', ['clone', '--quiet', compiled('..'), clone]);
});
afterAll(() => wine.remove());

it('npm test points to WSL', async () => {
  const { status, output } = await wine.type(clone, 'npm test');
  expect(output).toContain('Clone the repository in WSL');
  expect(status).not.toBe(0);
});

it('npm start installs, builds and starts a cluster', { timeout: installMsMax }, async () => {
  await wine.download(clone, 'npm ci');
  const port = await freeBasePort(3);
  const ports = [port, port + 1, port + 2];
  const flags = `--detach --base-port ${port} --set snapshot-threshold-bytes=64kb`;
  expect(await wine.run(clone, `npm start -- ${flags}`)).toContain('Ready after');
  expect(await (await fetch(`http://127.0.0.1:${port + 1000}/`)).text()).toContain('<script');

  const written = new Map<string, string>();
  const ask = (...words: string[]) => {
    const client = new PlainClient(ports, port);
    return client.command(...words).finally(() => client.close());
  };
  const write = async (round: number) => {
    for (let at = 0; at < 100; at++) {
      const [key, value] = [`${round}:${at}`, String(at).repeat(2000)];
      expect(await ask('SET', key, value)).toBe('OK');
      written.set(key, value);
    }
  };
  await write(1);
  // These writes also start automatic snapshots, and SAVE is refused while one is running.
  const saved = await waitFor('a free snapshot writer', async () => {
    const reply = await ask('SAVE');
    return String(reply).includes('already in progress') ? null : reply;
  });
  expect(saved).toBe('OK');
  const paused = await wine.type(clone, 'npm run cluster pause n1');
  expect([paused.status, paused.output]).toEqual([1, expect.stringContaining("can't pause")]);
  expect(await wine.run(clone, 'npm run cluster kill leader')).toContain(
    'to bring it back: node dist\\cmd\\tgcache-node.js cluster restart',
  );
  await wine.run(clone, 'npm run cluster restart');
  const info = await ask('INFO', 'raft');
  expect(String(info)).toMatch(/^snapshot_index:[1-9]/m);
  await write(2);
  expect(await missingAt(new PlainClient(ports, port), written)).toEqual([]);

  const stopped = await wine.run(clone, 'npm run cluster stop -- --wipe');
  expect(stopped.match(/n\d stopped/g)).toHaveLength(3);
  await expect(fetch(`http://127.0.0.1:${port + 1000}/livez`)).rejects.toThrow();
  expect(readdirSync(clone)).not.toContain('tgcache-data');
});

it('an application uses the packed client and startLocal', { timeout: installMsMax }, async () => {
  await wine.run(clone, 'npm run pack:client');
  await wine.run(clone, 'npm pack');
  const project = path.join(wine.drive, 'My Projects', 'shop');
  mkdirSync(project);
  cpSync(path.join(clone, `dist/tgcache-client-${version}.tgz`), path.join(project, 'client.tgz'));
  cpSync(path.join(clone, `tgcache-${version}.tgz`), path.join(project, 'program.tgz'));
  writeFileSync(path.join(project, 'package.json'), '{}');
  writeFileSync(
    path.join(project, 'test.cjs'),
    applicationTest('tgcache-client', 'tgcache/testing'),
  );
  const install = 'npm install client.tgz program.tgz redis@6';
  await wine.download(project, install);
  await wine.run(project, install);
  expect((await wine.run(project, 'node test.cjs')).trim()).toBe('1 1 OK');
});
