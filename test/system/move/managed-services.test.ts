/** Imports from a redis-server that behaves like a managed service. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { freePorts, TestCluster } from '../../harness/processes/clusters.js';
import { RunningCommand } from './running-command.js';
import { type Side, startServer } from './servers.js';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 1 });
});
afterAll(() => cluster?.destroy());
afterEach(async () => {
  await RunningCommand.killAll();
  await cluster.command('n1', 'FLUSHALL');
});

async function startWithout(...commands: string[]) {
  const renamed = commands.flatMap((name) => ['--rename-command', name, '']);
  const flags = ['--notify-keyspace-events', 'KA', ...renamed];
  const source = await startServer('Redis 7.0', cluster.dir, ...flags);
  onTestFinished(() => source.stop());
  await source.run('SET k v');
  return source;
}

/** Returns the URL of a proxy that rewords the refusals of commands. */
async function rewording(source: Side, refusal: string): Promise<string> {
  const server = net.createServer((front) => {
    const back = net.connect(source.ports[0]!, '127.0.0.1').setEncoding('latin1');
    front.on('error', () => back.destroy()).pipe(back);
    back.on('error', () => front.destroy()).on('end', () => front.end());
    back.on('data', (text: string) =>
      front.write(text.replaceAll(/ERR unknown command[^\r]*/g, refusal), 'latin1'),
    );
  });
  const [port] = await freePorts(1);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `redis://127.0.0.1:${port}`;
}

function follow(url: string, ...more: string[]) {
  const cwd = mkdtempSync(path.join(cluster.dir, 'import-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const connect = ['--connect', `127.0.0.1:${cluster.port('n1')}`];
  return new RunningCommand(cwd, ['import', 'follow', url, ...connect, ...more]);
}

it.each(['ERR Command disallowed', 'ERR Unsupported command: psync'])(
  "falls back to events after '%s', and doesn't suggest a pause that the last copy could outlast",
  async (refusal) => {
    const source = await startWithout('psync', 'sync', 'replconf', 'config', 'acl');
    const importer = follow(await rewording(source, refusal));
    await importer.prints(/Complete: .*Stop your applications' writes/s);
    expect(importer.text).not.toContain('client pause');
    await source.run('SET later v');
    expect(await importer.end('SIGINT')).toBe(0);
    expect(await cluster.command('n1', 'MGET', 'k', 'later')).toEqual(['v', 'v']);
  },
);

it('stops with advice if the source has neither PSYNC nor PSUBSCRIBE', async () => {
  const source = await startWithout('psync', 'config', 'psubscribe');
  const importer = follow(source.url);
  expect(await importer.code).toBe(1);
  expect(importer.text).toMatch(/doesn't support PSUBSCRIBE .* use 'import file'/);
});

it("lists the permissions if the user isn't allowed to subscribe", async () => {
  const source = await startWithout('psync');
  await source.run('ACL SETUSER default -psubscribe');
  const importer = follow(source.url);
  expect(await importer.code).toBe(1);
  expect(importer.text).toMatch(/can't follow .*NOPERM .*the user needs .*\+psubscribe/);
});
