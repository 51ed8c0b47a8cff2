/** What waits for nodes waits as long as they get on, and no longer. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import type { NodeStatus } from '../../../src/admin/client/status.js';
import { writeClusterFile } from '../../../src/admin/local-cluster/cluster-file.js';
import { LocalCluster } from '../../../src/admin/local-cluster/local-cluster.js';
import { StartProgress } from '../../../src/admin/local-cluster/start-progress.js';
import { freePorts } from '../../harness/processes/clusters.js';

const nothing = { leader: null, term: 0, commit: 0, lag: 0, keys: 0, memory: 0, clients: 1 };
const idle = {
  ...nothing,
  address: '',
  http: null,
  loading: null,
  read: null,
  refusal: null,
  applied: 0,
};
const leader: NodeStatus = { ...idle, node: 'n1', role: 'leader', leader: 'n1', term: 2 };
const follower: NodeStatus = { ...idle, node: 'n2', role: 'follower' };

it('measures the time without progress, and shows the progress of a slow node', () => {
  const said: string[] = [];
  const advance = new StartProgress(0, (line) => said.push(line));
  const still = (node: Partial<NodeStatus>, atMs: number) =>
    advance.stillMs([leader, { ...follower, ...node }], atMs);
  expect(still({ loading: 0, read: 0 }, 1000)).toBe(0);
  expect(still({ loading: 1.7, read: 12e6 }, 61_000)).toBe(0);
  expect(still({ loading: 1.7, read: 12e6 }, 62_000)).toBe(1000);
  // Too busy to answer for a while.
  expect(still({ applied: null }, 63_000)).toBe(2000);
  expect(still({ loading: 1.7, read: 12e6 }, 64_000)).toBe(3000);
  expect(still({ loading: 60, read: 400e6 }, 65_000)).toBe(0);
  expect(still({ applied: 5 }, 66_000)).toBe(0);
  expect(still({ read: 3e6 }, 69_000)).toBe(0);
  // That the others get on does not help one that is stuck.
  expect(
    advance.stillMs(
      [
        { ...leader, applied: 70 },
        { ...follower, read: 3e6 },
      ],
      99_000,
    ),
  ).toBe(30_000);
  expect(still({ applied: null, refusal: 'NOAUTH no' }, 99_001)).toBe(30_001);
  expect(still({ applied: null, refusal: 'LOADING wait' }, 99_002)).toBe(0);
  expect(said.slice(0, 4)).toEqual([
    '  n2 is loading: 1% (11.4 MiB read)',
    '  n2 is loading: 1% (11.4 MiB read)',
    "  n2 is receiving the leader's snapshot: 2.9 MiB so far",
    "  n2 is receiving the leader's snapshot: 2.9 MiB so far",
  ]);
});

/** Stands for a node that is stuck while it loads. */
const stuckNode = `
import net from 'node:net';
const [host, port] = process.argv[process.argv.indexOf('--client-listen') + 1].split(':');
const text = ['loading:1', 'loading_loaded_perc:20.00', 'loading_loaded_bytes:9'].join('\\r\\n');
net.createServer((socket) => {
  socket.on('error', () => {});
  socket.on('data', (bytes) => {
    const asked = bytes.toString().split('INFO').length - 1;
    socket.write(('$' + text.length + '\\r\\n' + text + '\\r\\n').repeat(asked));
  });
}).listen(Number(port), host);
`;

it('stops waiting for a node without progress', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-waiting-'));
  const script = path.join(dir, 'stuck-node.mjs');
  writeFileSync(script, stuckNode);
  const [basePort] = await freePorts(1);
  const file = { nodes: 1, basePort: basePort!, set: [], config: null };
  writeClusterFile(dir, { ...file, version: 1, state: 'running' });
  const cluster = LocalCluster.open(dir, { script, say: () => {}, stillMsMax: 300 });
  try {
    cluster.startNode(cluster.locations[0]!);
    await expect(cluster.becomeReady()).rejects.toThrow(
      /the cluster is not ready, with no progress for 0\.3 s; see .*node\.log/,
    );
  } finally {
    await cluster.killAll();
    rmSync(dir, { recursive: true, force: true });
  }
});
