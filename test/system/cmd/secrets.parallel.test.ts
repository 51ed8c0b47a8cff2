import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { ask } from '../../../src/admin/client/ask.js';
import { freeBasePort, program, waitFor } from '../../harness/processes/clusters.js';

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-secrets-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const example = new URL('../../../examples/systemd/secrets', import.meta.url);

it.each(readFileSync(example, 'utf8').trim().split('\n'))('refuses to start with %s', (line) => {
  const env = { ...process.env, ...Object.fromEntries([line.split('=')]) };
  // The directory can't be created, so the node exits even if it accepts the value.
  const words = [program, 'start', '--id', 'n1', '--data-dir', '/dev/null/data'];
  const { status, stderr } = spawnSync(process.execPath, words, { env, encoding: 'utf8' });
  expect([status, stderr]).toEqual([2, expect.stringContaining("still has the example's value")]);
});

it('keeps secrets out of the command lines of cluster start and its nodes', async () => {
  const port = await freeBasePort(1);
  const child = spawn(process.execPath, [
    ...[program, 'cluster', 'start', '--dir', dir, '--nodes', '1', '--base-port', String(port)],
    ...['--set', 'requirepass=hush-password', '--set=cluster-secret=hush-secret-of-nodes'],
  ]);
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGINT');
    await exited;
  });
  let output = '';
  child.stdout.on('data', (chunk) => (output += chunk));
  await waitFor('the cluster', () => output.includes('Connect:') || null);
  const node = JSON.parse(readFileSync(path.join(dir, 'n1.pid'), 'utf8'));
  for (const { pid } of [child, node]) {
    expect(readFileSync(`/proc/${pid}/cmdline`, 'utf8')).not.toContain('hush');
  }
  const request = { address: { host: '127.0.0.1', port }, password: '', timeoutMs: 30_000 };
  const replies = await ask({ ...request, commands: [['AUTH', 'hush-password']] });
  expect(replies.map(String)).toEqual(['OK']);
});
