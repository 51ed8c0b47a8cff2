/** The files and processes of a cluster on this machine, without real nodes. */

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { nextSteps } from '../../../cmd/restore.js';
import {
  type ClusterFile,
  clusterFileIn,
  clusterIn,
  nodeArguments,
  nodeLocations,
  readClusterFile,
  writeClusterFile,
} from '../../../src/admin/local-cluster/cluster-file.js';
import { LocalCluster } from '../../../src/admin/local-cluster/local-cluster.js';
import {
  pidOf,
  processState,
  signalNode,
  spawnNode,
  waitForEnd,
} from '../../../src/admin/local-cluster/node-process.js';
import { scaleCluster } from '../../../src/admin/local-cluster/scale.js';
import { clusterCommand } from '../../../src/admin/own-command.js';
import { waitFor } from '../../harness/processes/clusters.js';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-cmd-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const file: ClusterFile = {
  version: 1,
  nodes: 3,
  basePort: 7001,
  set: ['maxkeys=5'],
  config: null,
  state: 'running',
};

describe('the cluster file', () => {
  it('is read as it was written, and only by its owner', () => {
    writeClusterFile(dir, file);
    expect(readClusterFile(dir)).toEqual(file);
    expect(statSync(clusterFileIn(dir)).mode & 0o077).toBe(0);
  });

  it('is refused if it is damaged, and reported if it is missing', () => {
    writeFileSync(clusterFileIn(dir), '{"version":1,"nodes":0}');
    expect(() => readClusterFile(dir)).toThrow(/damaged/);
    rmSync(clusterFileIn(dir));
    expect(readClusterFile(dir)).toBeNull();
    expect(() => clusterIn(dir)).toThrow(/contains no cluster; to start one: /);
  });

  it('that cannot be read is not reported as damaged', () => {
    mkdirSync(clusterFileIn(dir));
    expect(() => readClusterFile(dir)).toThrow(/^cannot read the cluster: EISDIR/);
    writeFileSync(path.join(dir, 'file'), '');
    expect(() => readClusterFile(path.join(dir, 'file'))).toThrow(/^cannot read .*: ENOTDIR/);
  });

  it('places node i at base port + i - 1, in DIR/n<i>', () => {
    const places = nodeLocations(dir, file);
    expect(places[1]).toMatchObject({ id: 'n2', dataDir: path.join(dir, 'n2') });
    expect([places[2]!.client.port, places[2]!.peer.port, places[2]!.http.port]).toEqual([
      7003, 17003, 8003,
    ]);
    const words = nodeArguments(places[1]!, places, file).join(' ');
    expect(words).toContain(
      '--initial-cluster n1=127.0.0.1:17001,n2=127.0.0.1:17002,n3=127.0.0.1:17003',
    );
    expect(words).toContain('--set maxkeys=5');
  });

  it('lets no node form a second cluster once the first one has grown', () => {
    const places = nodeLocations(dir, file);
    const grown = { ...file, hasGrown: true };
    const words = nodeArguments(places[0]!, places, grown).join(' ');
    expect(words).toContain('--join 127.0.0.1:17002,127.0.0.1:17003');
    expect(words).not.toContain('--initial-cluster');
    const alone = nodeArguments(places[0]!, places.slice(0, 1), grown).join(' ');
    expect(alone).toContain('--initial-cluster n1=127.0.0.1:17001');
  });

  it('lets the others join a node that is a new cluster, as after the loss of the majority', () => {
    const dataDir = path.join(dir, 'n3');
    expect(nextSteps({ id: 'n3', dataDir })).toContain('--join HOST:PEERPORT');
    expect(nextSteps({ id: 'n3', dataDir }, 'node.yaml')).toContain('start --config node.yaml');
    writeClusterFile(dir, file);
    expect(nextSteps({ id: 'n3', dataDir })).toContain(clusterCommand(dir, 'scale', '3'));
    const { locations: places, file: next } = LocalCluster.open(dir, { say: () => {} });
    expect(nodeArguments(places[0]!, places, next)).toContain('--join');
  });

  it('keeps what another command has written meanwhile, and stays deleted', () => {
    writeClusterFile(dir, file);
    const [first, second] = [
      LocalCluster.open(dir, { say: () => {} }),
      LocalCluster.open(dir, { say: () => {} }),
    ];
    first.update(() => ({ nodes: 4, hasGrown: true }));
    second.markState('stopped');
    expect(readClusterFile(dir)).toEqual({ ...file, nodes: 4, hasGrown: true, state: 'stopped' });
    expect(second.locations).toHaveLength(4);
    first.wipe();
    second.markState('stopped');
    expect(readClusterFile(dir)).toBeNull();
  });
});

describe('cluster scale', () => {
  let members: string[];
  let removed: string[];
  let leader: net.Server;
  let cluster: LocalCluster;

  /** Answers the requests about members as the leader would. */
  function answer(request: Buffer): string {
    const words = request.toString().split('\r\n');
    const id = words[8]!;
    if (words[6] === 'LIST') {
      const rows = members.map((each) => `*2\r\n$2\r\nid\r\n$2\r\n${each}\r\n`);
      return `*${rows.length}\r\n${rows.join('')}`;
    }
    removed.push(id);
    members = members.filter((each) => each !== id);
    return '+done\r\n';
  }

  beforeEach(async () => {
    members = ['n1', 'n2'];
    removed = [];
    leader = net.createServer((socket) => {
      socket.on('data', (request) => socket.write(answer(request)));
    });
    await new Promise<void>((resolve) => leader.listen(0, '127.0.0.1', resolve));
    const basePort = (leader.address() as net.AddressInfo).port;
    // An interrupted run was removing n2.
    writeClusterFile(dir, { ...file, nodes: 2, basePort, removed: ['n2'] });
    const script = path.join(dir, 'idle.mjs');
    writeFileSync(script, 'setInterval(() => {}, 1000);');
    cluster = LocalCluster.open(dir, { script, say: () => {} });
  });
  afterEach(async () => {
    await cluster.killAll();
    leader.close();
  });

  it('removes a member whose directory is gone', async () => {
    cluster.startNode(cluster.locations[0]!);
    await scaleCluster(cluster, 1);
    expect(removed).toEqual(['n2']);
  });

  it('leaves a node to other commands until its data is deleted', async () => {
    mkdirSync(path.join(dir, 'n2'));
    cluster.reload();
    expect(cluster.locations.map(({ id }) => id)).toEqual(['n1', 'n2']);
    cluster.startNode(cluster.locations[0]!);
    cluster.startNode(cluster.locations[1]!);
    expect(cluster.running()).toHaveLength(2);
    signalNode(cluster.locations[1]!, 'SIGKILL');
    await scaleCluster(cluster, 1);
    expect(removed).toEqual(['n2']);
    expect(cluster.locations.map(({ id }) => id)).toEqual(['n1']);
  });

  it('says so if all nodes end before a member is removed', async () => {
    vi.spyOn(cluster, 'requireAwake')
      .mockReturnValueOnce(cluster.locations)
      .mockReturnValueOnce(cluster.locations);
    await expect(scaleCluster(cluster, 1)).rejects.toThrow(/^no node of the cluster in .* is runn/);
    expect(readClusterFile(dir)?.removed).toEqual(['n2']);
  });
});

describe('node processes', () => {
  it('are found, paused, resumed and killed by their pid file', async () => {
    const script = path.join(dir, 'idle.mjs');
    writeFileSync(script, 'setInterval(() => {}, 1000); console.log("here");');
    const [place] = nodeLocations(dir, file);
    spawnNode(place!, [place!], file, script);
    try {
      expect(processState(place!)).toBe('running');
      signalNode(place!, 'SIGSTOP');
      await waitFor('a pause', () => (processState(place!) === 'paused' ? true : null));
      signalNode(place!, 'SIGCONT');
      await waitFor('the end of it', () => (processState(place!) === 'running' ? true : null));
    } finally {
      expect(signalNode(place!, 'SIGKILL')).toBe(true);
    }
    expect(await waitForEnd(place!, 5000)).toBe(true);
    expect(processState(place!)).toBe('down');
    expect(signalNode(place!, 'SIGKILL')).toBe(false);
  });

  it('another process with the old id is not mistaken for the node', async () => {
    const other = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)']);
    try {
      const [place] = nodeLocations(dir, file);
      writeFileSync(place!.pidFile, JSON.stringify({ pid: other.pid, startedAt: '1' }));
      expect(pidOf(place!)).toBeNull();
      expect(signalNode(place!, 'SIGKILL')).toBe(false);
      expect(other.exitCode).toBeNull();
    } finally {
      other.kill('SIGKILL');
    }
  });
});
