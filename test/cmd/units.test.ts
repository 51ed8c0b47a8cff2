/** The parts of the command line that need no cluster. */

import { spawn, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { confirm } from '../../cmd/confirm.js';
import { connectionHelp } from '../../cmd/connection-help.js';
import { nextSteps } from '../../cmd/restore.js';
import { statusTable } from '../../cmd/status-table.js';
import { ask } from '../../src/admin/client/ask.js';
import { parseInfo } from '../../src/admin/client/info.js';
import { askLeader } from '../../src/admin/client/leader-client.js';
import {
  clusterStatus,
  isReady,
  leaderOf,
  type NodeStatus,
} from '../../src/admin/client/status.js';
import {
  type ClusterFile,
  clusterFileIn,
  clusterIn,
  nodeArguments,
  nodePlaces,
  readClusterFile,
  writeClusterFile,
} from '../../src/admin/local-cluster/cluster-file.js';
import { LocalCluster } from '../../src/admin/local-cluster/local-cluster.js';
import {
  pidOf,
  processState,
  signalNode,
  spawnNode,
  waitForEnd,
} from '../../src/admin/local-cluster/node-process.js';
import { scaleCluster } from '../../src/admin/local-cluster/scale.js';
import { clusterCommand, ownCommand } from '../../src/admin/own-command.js';
import { waitFor } from '../system/harness.js';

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
    const places = nodePlaces(dir, file);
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
    const places = nodePlaces(dir, file);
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
    writeClusterFile(dir, file);
    expect(nextSteps({ id: 'n3', dataDir })).toContain(clusterCommand(dir, 'scale', '3'));
    const { places, file: next } = LocalCluster.open(dir, { say: () => {} });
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
    expect(second.places).toHaveLength(4);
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
    cluster.startNode(cluster.places[0]!);
    await scaleCluster(cluster, 1);
    expect(removed).toEqual(['n2']);
  });

  it('leaves a node to other commands until its data is deleted', async () => {
    mkdirSync(path.join(dir, 'n2'));
    cluster.reload();
    expect(cluster.places.map(({ id }) => id)).toEqual(['n1', 'n2']);
    cluster.startNode(cluster.places[0]!);
    cluster.startNode(cluster.places[1]!);
    expect(cluster.running()).toHaveLength(2);
    signalNode(cluster.places[1]!, 'SIGKILL');
    await scaleCluster(cluster, 1);
    expect(removed).toEqual(['n2']);
    expect(cluster.places.map(({ id }) => id)).toEqual(['n1']);
  });

  it('says so if all nodes end before a member is removed', async () => {
    vi.spyOn(cluster, 'awake')
      .mockReturnValueOnce(cluster.places)
      .mockReturnValueOnce(cluster.places);
    await expect(scaleCluster(cluster, 1)).rejects.toThrow(/^no node of the cluster in .* is runn/);
    expect(readClusterFile(dir)?.removed).toEqual(['n2']);
  });
});

describe('the package', () => {
  it('is not built if only package.json exists, as in the first layer of an image', () => {
    const description = new URL('../../package.json', import.meta.url);
    copyFileSync(description, path.join(dir, 'package.json'));
    const { status, stderr } = spawnSync('npm', ['run', 'prepare'], { cwd: dir, encoding: 'utf8' });
    expect(status, stderr).toBe(0);
  });

  it.each([
    ['/usr/local/bin/tgcache-node', 'tgcache-node'],
    ['/project/node_modules/.bin/tgcache-node', 'npx tgcache-node'],
    ['/clone/dist/cmd/tgcache-node.js', expect.stringMatching(/^node .*tgcache-node\.js$/)],
  ])('called as %s names itself as the operator can type it', (called, name) => {
    const [node, own] = process.argv;
    process.argv[1] = called;
    try {
      expect(ownCommand()).toEqual(name);
    } finally {
      process.argv = [node!, own!, ...process.argv.slice(2)];
    }
  });
});

it('takes Ctrl-C at a question for a no', async () => {
  const stdin = Object.assign(new PassThrough(), { isTTY: true });
  const spies = [
    vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin as unknown as typeof process.stdin),
    vi.spyOn(process.stderr, 'write').mockReturnValue(true),
  ];
  const { isTTY } = process.stderr;
  process.stderr.isTTY = true;
  try {
    const answer = confirm('All keys are deleted.', false);
    stdin.write('\x03');
    await expect(answer).rejects.toThrow('nothing was changed');
  } finally {
    process.stderr.isTTY = isTTY;
    for (const spy of spies) spy.mockRestore();
  }
});

describe('commands that messages suggest', () => {
  it.each([
    'a b',
    "it's",
    '"both\' kinds"',
    'C:\\data\\new',
    '$HOME `id` $(id) *',
    '~',
    'ünï\ncode',
  ])('a shell takes the directory %j as it is', (name) => {
    const command = clusterCommand(path.join(dir, name), 'status');
    const words = command.slice(command.indexOf(' cluster ') + 1);
    const shell = spawnSync('sh', ['-c', `printf '%s|' ${words}`], { encoding: 'utf8' });
    expect(shell.stdout).toBe(`cluster|status|--dir|${path.join(dir, name)}|`);
  });

  it('contain the password option, and no removed members', () => {
    const text = connectionHelp(
      [
        { ...down, role: 'removed' },
        { ...leader, address: 'h:2' },
      ],
      { host: 'h', port: 3 },
      true,
    );
    expect(text.split('\n')).toEqual([
      'Web console: http://h:3/',
      '',
      'Connect:',
      '  redis-cli -c --askpass -p 2',
      expect.stringMatching(/\(\['redis:..h:2'\], .*, redisOptions: { password: PASSWORD } }\)$/),
      expect.stringMatching(/{ url: 'redis:..h:2' }\], defaults: { password: PASSWORD } }\)$/),
      '  HTTP:       curl --user default http://h:3/v1/keys',
    ]);
  });

  it('contain the directory only if it is needed', () => {
    const end = (at: string) => clusterCommand(path.resolve(at), 'kill', 'n1').split(' n1')[1];
    expect(['tgcache-data', 'other', '.'].map(end)).toEqual(['', ' --dir other', ' --dir .']);
  });
});

describe('node processes', () => {
  it('are found, paused, resumed and killed by their pid file', async () => {
    const script = path.join(dir, 'idle.mjs');
    writeFileSync(script, 'setInterval(() => {}, 1000); console.log("here");');
    const [place] = nodePlaces(dir, file);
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
      const [place] = nodePlaces(dir, file);
      writeFileSync(place!.pidFile, JSON.stringify({ pid: other.pid, startedAt: '1' }));
      expect(pidOf(place!)).toBeNull();
      expect(signalNode(place!, 'SIGKILL')).toBe(false);
      expect(other.exitCode).toBeNull();
    } finally {
      other.kill('SIGKILL');
    }
  });
});

const follower: NodeStatus = {
  node: 'n1',
  address: '127.0.0.1:7001',
  http: 'h:8001',
  role: 'follower',
  leader: 'n2',
  term: 3,
  commit: 120,
  applied: 118,
  lag: 2,
  keys: 10,
  memory: 2048,
  clients: 1,
  loading: null,
  read: null,
  refusal: null,
};
const leader: NodeStatus = { ...follower, node: 'n2', role: 'leader', applied: 120, lag: 0 };
const down: NodeStatus = {
  ...follower,
  ...{ node: 'n3', role: 'down', leader: null, term: null, commit: null, applied: null },
  ...{ lag: null, keys: null, memory: null, clients: null },
};

describe('status', () => {
  it('is a table in plain text, or with colours', () => {
    expect(statusTable([follower, leader, down], false)).toMatchInlineSnapshot(`
      "node  role      term  commit  applied  lag  keys  memory  clients  address         http
      n1    follower     3     120      118    2    10    2.0K        1  127.0.0.1:7001  h:8001
      n2    leader       3     120      120    0    10    2.0K        1  127.0.0.1:7001  h:8001
      n3    down         -       -        -    -     -       -        -  127.0.0.1:7001  h:8001"
    `);
    expect(statusTable([down], true)).toContain('\u001b[31mn3');
  });

  it('shows the leader of the highest term, and is ready when all nodes follow it', () => {
    const old: NodeStatus = { ...leader, node: 'n1', term: 2, leader: 'n1' };
    expect(leaderOf([old, leader])?.node).toBe('n2');
    expect(isReady([old, leader])).toBe(false);
    expect(isReady([follower, leader])).toBe(true);
    expect(isReady([follower, leader, down])).toBe(false);
    expect(isReady([follower, leader, { ...down, role: 'removed' }])).toBe(true);
    expect(isReady([{ ...follower, lag: 5000 }, leader])).toBe(false);
    expect(isReady([down])).toBe(false);
  });

  it('a node that accepts connections but never answers delays it for a limited time', async () => {
    const server = net.createServer(() => {});
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as net.AddressInfo;
    const endpoint = { id: 'n1', address: { host: '127.0.0.1', port }, http: null, process: null };
    const [status] = await clusterStatus([endpoint], { password: '' });
    expect(status!.role).toBe('no answer');
    server.close();
  });
});

describe('the client', () => {
  it('sends the password first and returns replies and errors in order', async () => {
    const heard: string[] = [];
    const server = net.createServer((socket) => {
      socket.on('data', (chunk) => {
        heard.push(chunk.toString());
        socket.write('+PONG\r\n+OK\r\n$4\r\na:1\n\r\n-ERR no\r\n');
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as net.AddressInfo;
    const replies = await ask({
      address: { host: '127.0.0.1', port },
      password: 'pass',
      commands: [['INFO'], ['NO', 'é']],
      timeoutMs: 30_000,
    });
    expect(replies).toEqual(['a:1\n', expect.objectContaining({ message: 'ERR no' })]);
    expect(heard.join('')).toBe(
      '*1\r\n$4\r\nPING\r\n*2\r\n$4\r\nAUTH\r\n$4\r\npass\r\n' +
        '*1\r\n$4\r\nINFO\r\n*2\r\n$2\r\nNO\r\n$2\r\né\r\n',
    );
    server.close();
  });

  it('reports a wrong password, not a missing one', async () => {
    const heard: string[] = [];
    const server = net.createServer((socket) => {
      socket.on('data', (chunk) => {
        heard.push(chunk.toString());
        const noLogin = '-NOAUTH Authentication required.\r\n';
        socket.write(`${noLogin}-WRONGPASS no\r\n${noLogin}`);
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as net.AddressInfo;
    const login = { user: 'ann', password: 'x' };
    const question = { ...login, commands: [['INFO']], timeoutMs: 30_000 };
    const replies = await ask({ ...question, address: { host: '127.0.0.1', port } });
    expect(replies).toEqual([expect.objectContaining({ message: 'WRONGPASS no' })]);
    expect(heard.join('')).toContain('*3\r\n$4\r\nAUTH\r\n$3\r\nann\r\n$1\r\nx\r\n');
    server.close();
  });

  it('follows MOVED to an IPv6 address without brackets', async () => {
    const listen = (host: string, answer: () => string) => {
      const server = net.createServer((socket) => socket.on('data', () => socket.write(answer())));
      return new Promise<{ server: net.Server; port: number }>((resolve) => {
        server.listen(0, host, () =>
          resolve({ server, port: (server.address() as net.AddressInfo).port }),
        );
      });
    };
    // This IPv6 address works on machines without an IPv6 network too.
    const leader = await listen('127.0.0.1', () => '+here\r\n');
    const follower = await listen(
      '127.0.0.1',
      () => `-MOVED 0 ::ffff:127.0.0.1:${leader.port}\r\n`,
    );
    const addresses = [{ host: '127.0.0.1', port: follower.port }];
    const question = { addresses, password: '', command: ['TGCACHE'], withinMs: 30_000 };
    expect(await askLeader(question)).toBe('here');
    for (const { server } of [leader, follower]) server.close();
  });

  it('reads the fields of INFO', () => {
    const fields = parseInfo('# Raft\r\nnode_id:n1\r\nleader_id:\r\ndb0:keys=1,expires=0\r\n');
    expect([...fields]).toEqual([
      ['node_id', 'n1'],
      ['leader_id', ''],
      ['db0', 'keys=1,expires=0'],
    ]);
  });
});
