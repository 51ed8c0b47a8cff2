/** Short rounds on real processes, with relays between them: they run on any machine. */
import { spawn, spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { compiled } from '../../../jepsen-lite/node-cluster.js';
import { full } from '../../full.js';
import { NodeCertificates } from '../node-certificates.js';

const nemeses = ['kill-leader', 'pause-leader', 'partition-leader', 'one-way-leader-deaf', 'churn'];
const workloads = ['register', 'counter', 'once', 'bank', 'queues', 'stale'];

function run(...args: string[]): Promise<{ code: number | null; text: string }> {
  return runWith({}, ...args);
}

function runWith(
  settings: NodeJS.ProcessEnv,
  ...args: string[]
): Promise<{ code: number | null; text: string }> {
  const env = { ...process.env, ...settings };
  const child = spawn(process.execPath, [compiled('jepsen-lite/cli.js'), 'run', ...args], { env });
  let text = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      text += chunk;
    });
  }
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, text })));
}

it.runIf(full)('no client reads an expired key while a majority is killed or paused', async () => {
  const chosen = ['--workload', 'ttl', '--nemesis', 'kill-majority,pause-majority'];
  const fixed = ['--rounds', '2', '--seed', '1', '--network', 'relays', '--patient'];
  const { code, text } = await run(...fixed, ...chosen);
  expect(text).toMatch(/^ok +kill-majority .* ms after their end$/m);
  expect(text).toMatch(/^ok +pause-majority .* ms after their end$/m);
  expect(code).toBe(0);
});

it.runIf(full)(
  'requirements 16, 20, 28, 34, 37, 68: a round finds nothing, its control is bad',
  async () => {
    const chosen = ['--nemesis', nemeses.join(','), '--workload', workloads.join(',')];
    const fixed = ['--minutes', '0.8', '--seed', '1', '--network', 'relays', '--patient'];
    const { code, text } = await run(...fixed, ...chosen);
    console.log(text);
    expect(text).toContain('stale follower reads are judged not linearizable');
    expect(code).toBe(0);
  },
);

/** The relays read who is calling, which TLS hides, so this needs a real network for each node. */
const hasNamespaces = spawnSync('ip', ['netns', 'list']).status === 0 && process.getuid?.() === 0;

it.runIf(full && hasNamespaces)('a round with TLS between the nodes finds nothing', async () => {
  const certificates = await NodeCertificates.create('all');
  const shared = { TGCACHE_TLS_PEER_NAMES: 'tgcache://node/all' };
  const settings = { ...certificates.environment('all', 'yes'), ...shared };
  const chosen = ['--nemesis', nemeses.join(','), '--workload', workloads.join(',')];
  const fixed = ['--minutes', '0.8', '--seed', '1', '--network', 'namespaces', '--patient'];
  const { code, text } = await runWith(settings, ...fixed, ...chosen);
  certificates.remove();
  console.log(text);
  expect(code).toBe(0);
});
