/** The program as an operator calls it: it starts a cluster with TLS, shows it, and stops it. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Cluster } from 'ioredis';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ask } from '../../../src/admin/client/ask.js';
import { freeBasePort, program, waitFor } from '../../harness/processes/clusters.js';

let home: string;
let basePort: number;
const host = '127.0.0.1';
const data = (...names: string[]) => path.join(home, 'tgcache-data', ...names);

function run(...words: string[]) {
  const options = { cwd: home, encoding: 'utf8', timeout: 150_000 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...words], options);
  return { code: status, out: stdout, error: stderr };
}

beforeAll(async () => {
  home = mkdtempSync(path.join(tmpdir(), 'tgcache-program-'));
  basePort = await freeBasePort(3);
  // On a busy machine the leader stays with this timeout.
  const flags = ['--base-port', `${basePort}`, '--set', 'election-timeout-ms=5000'];
  expect(run('cluster', 'start', '--tls', '--detach', ...flags)).toMatchObject({
    code: 0,
    error: '',
    out: expect.stringContaining('redis-cli -c --tls'),
  });
});
afterAll(() => {
  if (existsSync(data())) run('cluster', 'stop', '--wipe');
  rmSync(home, { recursive: true, force: true });
});

it('serves a stock client that has the certificates, and no client in plain text', async () => {
  const [ca, cert, key] = ['ca.crt', 'client.crt', 'client.key'].map((name) =>
    readFileSync(data('tls', name)),
  );
  const address = { host, port: basePort };
  const client = new Cluster([address], {
    redisOptions: { tls: { ca, cert, key } },
    slotsRefreshTimeout: 60_000,
  });
  onTestFinished(() => client.disconnect());
  expect(await client.set('greeting', 'hello')).toBe('OK');
  expect(await client.get('greeting')).toBe('hello');
  const plain = { address, password: '', commands: [['GET', 'greeting']], timeoutMs: 60_000 };
  expect(String(await ask(plain).catch((error: unknown) => error))).toMatch(/TLS/);
});

it('shows a leader and two followers', async () => {
  // A node that gets no processor time is shown without a role.
  await waitFor('the roles', () => {
    const { nodes } = JSON.parse(run('cluster', 'status', '--json').out);
    const roles = nodes.map(({ role }: { role: string }) => role);
    expect(roles.sort()).toEqual(['follower', 'follower', 'leader']);
    return true;
  });
});

it('refuses a wrong setting in one line, with exit code 2', () => {
  expect(run('start', '--id', 'n1', '--data-dir', 'd', '--set', 'maxmemori=1gb')).toEqual({
    code: 2,
    out: '',
    error: expect.stringMatching(/^tgcache-node: .*unknown setting 'maxmemori'.*\n$/),
  });
});

it('stops the cluster, and leaves nothing behind', async () => {
  expect(run('cluster', 'stop', '--wipe')).toMatchObject({ code: 0, error: '' });
  expect(existsSync(data())).toBe(false);
  const question = { address: { host, port: basePort }, password: '', commands: [['PING']] };
  await expect(ask({ ...question, timeoutMs: 60_000 })).rejects.toThrow('ECONNREFUSED');
});
