/** The program as operators and scripts call it: messages, exit codes, signals, clusters. */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
  vi,
} from 'vitest';
import { settingsTable } from '../../../src/settings/settings-table.js';
import { call } from '../../cmd/call.js';
import { freeBasePort, freePorts, program, waitFor } from '../../harness/processes/clusters.js';
import { needs } from '../../harness/processes/tools.js';
import { startRealNode } from '../../harness/scenario/real-node.js';
import { logIn } from '../../harness/scenario/users.js';

const home = process.cwd();
const dirs: string[] = [];
let dir: string;
beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-cli-'));
  dirs.push(dir);
  // Commands look for a cluster in the working folder: there is none.
  process.chdir(mkdirSync(path.join(dir, 'elsewhere'), { recursive: true })!);
});
afterAll(() => {
  process.chdir(home);
  for (const each of dirs) rmSync(each, { recursive: true, force: true });
});

function run(...words: string[]) {
  const options = { cwd: dir, encoding: 'utf8', timeout: 60_000 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...words], options);
  return { code: status, out: stdout, error: stderr };
}

/** `script` of util-linux; the one of macOS takes other arguments. */
const inTerminal = (words: readonly string[]) => ['script', '-qefc', words.join(' '), '/dev/null'];

it('names file and line, also as a separate process', () => {
  writeFileSync(path.join(dir, 'node.yaml'), 'id: n1\ndata-dir: d\nmaxmemori: 1gb\n');
  const { code, error } = run('start', '--config', 'node.yaml');
  expect(error).toMatch(/^tgcache-node: node.yaml:3: unknown setting 'maxmemori'.*\n$/);
  expect(code).toBe(2);
});

it('cluster status reports which permission a user lacks', async () => {
  const node = await startRealNode();
  onTestFinished(() => node.stop());
  await logIn(node, 'bob', '+@all', '-info');
  const connect = ['--connect', `127.0.0.1:${node.port}`, '--user', 'bob', '--password'];
  const status = async (password: string) =>
    (await call('cluster', 'status', ...connect, password)).error;
  expect(await status('pw')).toMatch(
    /is not known: User bob has no permissions to run the 'info' command\n$/,
  );
  expect(await status('wrong')).toMatch(/username-password pair.*\. Set the password with /);
});

it('cluster status shows a node that waits for a leader before it accepts logins', async () => {
  const node = await startRealNode();
  onTestFinished(() => node.stop());
  await logIn(node, 'bob', '+@all');
  vi.spyOn(node.group, 'catchUp').mockImplementation(() => sleep(1500, true));
  const connect = ['--connect', `127.0.0.1:${node.port}`, '--user', 'bob', '--password', 'pw'];
  const { out } = await call('cluster', 'status', '--json', ...connect);
  expect(JSON.parse(out).nodes[0]).toMatchObject({ clients: 2 });
});

it('--help lists required arguments and all settings, --version prints the version', async () => {
  expect((await call('--help')).out).toContain('Usage: tgcache-node');
  expect((await call('cluster', 'start', '--help')).out).toContain('--base-port');
  const { code, out } = await call('start', '--help');
  expect(out).toMatch(/--id <ID> +required/);
  expect(out).toContain('it also needs one of these:\n  --initial-cluster n1=127.0.0.1:17001');
  for (const { name, isSupported } of settingsTable) {
    expect(out.includes(`\n  ${name} `), name).toBe(isSupported);
  }
  expect(code).toBe(0);
  expect(run('--version').out).toMatch(/^\d+\.\d+\.\d+\n$/);
});

/** What a process says, as long as it runs. */
function listenTo(child: ChildProcess) {
  const seen = { text: '', child, ended: new Promise((resolve) => child.once('exit', resolve)) };
  for (const stream of [child.stdout!, child.stderr!]) {
    stream.on('data', (chunk) => {
      seen.text += chunk;
    });
  }
  return seen;
}

const says = (seen: { text: string }, text: string) =>
  waitFor(text, () => (seen.text.includes(text) ? true : null));

describe('one node', () => {
  const children: ChildProcess[] = [];
  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
  });

  async function started(words: readonly string[]) {
    const child = spawn(process.execPath, [program, ...words], { stdio: 'pipe' });
    children.push(child);
    const node = listenTo(child);
    await says(node, 'started with');
    return node;
  }

  it('reports missing arguments, shares no directory or port, and stops cleanly', async () => {
    const [client, peer, other] = (await freePorts(3)) as [number, number, number];
    const flags = (name: string, peerPort = peer) => [
      ...['start', '--id', 'n1', '--data-dir', path.join(dir, name), '--http-listen', 'off'],
      ...['--client-listen', `127.0.0.1:${client}`, '--peer-listen', `127.0.0.1:${peerPort}`],
    ];
    const alone = await started(flags('data'));
    const way = `--initial-cluster n1=127.0.0.1:${peer}`;
    expect(alone.text).toContain(`start it with ${way}. To join an existing cluster, run`);
    expect(alone.text).toContain(`member add n1=127.0.0.1:${peer} --connect`);

    const sameDirectory = run(...flags('data'));
    expect(sameDirectory.error).toContain('each node needs its own directory');
    const samePort = run(...flags('data2', other));
    expect(samePort.error).toContain(`127.0.0.1:${client} is in use`);
    // The error is not to be looked for behind all settings.
    for (const { code, out } of [sameDirectory, samePort]) expect([code, out]).toEqual([1, '']);

    const noDirectory = run('start', '--id', 'n1', '--data-dir', program);
    expect(noDirectory).toEqual({
      code: 2,
      out: '',
      error: `tgcache-node: --data-dir: ${program} is not a directory\n`,
    });

    // Closing a terminal sends several.
    alone.child.kill('SIGHUP');
    await says(alone, 'SIGHUP: draining');
    alone.child.kill('SIGHUP');
    expect(await alone.ended).toBe(0);
    expect(alone.text).toContain('"stopped"');

    const formed = await started([...flags('data'), ...way.split(' ')]);
    await says(formed, 'formed a new cluster');
    formed.child.kill('SIGINT');
    expect(await formed.ended).toBe(0);
  });

  it('exits with 0 after SIGTERM, and with 3 and advice after lost data', async () => {
    const [client, peer] = await freePorts(2);
    const words = [
      ...['start', '--id', 'n1', '--data-dir', path.join(dir, 'data'), '--http-listen', 'off'],
      ...['--client-listen', `127.0.0.1:${client}`, '--peer-listen', `127.0.0.1:${peer}`],
      ...['--initial-cluster', `n1=127.0.0.1:${peer},n2=127.0.0.1:1,n3=127.0.0.1:2`],
    ];
    const node = await started(words);
    expect(node.text).toContain('waiting for the other initial members: n2 at 127.0.0.1:1, n3 at');
    node.child.kill('SIGTERM');
    expect(await node.ended).toBe(0);
    rmSync(path.join(dir, 'data', 'identity'));
    const { code, error } = run(...words);
    expect(code).toBe(3);
    expect(error).toMatch(/^tgcache-node: node n1 is stopping: .*delete .*start again.*\n$/);
  });
});

describe('a cluster', () => {
  let clusterDir: string;
  let basePort: number;
  const at = () => ['--dir', clusterDir];
  const cluster = (name: string, ...words: string[]) => call('cluster', name, ...words, ...at());

  beforeAll(() => needs('script', 'redis-cli'));
  beforeEach(async () => {
    // Where `cluster start` puts it without --dir.
    clusterDir = path.join(dir, 'tgcache-data');
    basePort = await freeBasePort(5);
  });
  afterEach(async () => {
    await cluster('stop', '--wipe');
  });

  async function status(): Promise<{
    leader: string | null;
    nodes: { node: string; role: string }[];
  }> {
    return JSON.parse((await cluster('status', '--json')).out);
  }
  const roleOf = async (id: string) => (await status()).nodes.find(({ node }) => node === id)?.role;

  /** `cluster start` that keeps running. */
  async function foreground(flags: readonly string[] = [], launch = (words: string[]) => words) {
    const own = ['cluster', 'start', '--base-port', `${basePort}`, ...flags];
    const [file, ...words] = launch([process.execPath, program, ...own]);
    const seen = listenTo(spawn(file!, words, { stdio: 'pipe', cwd: dir }));
    await says(seen, 'Ctrl-C stops the cluster');
    return seen;
  }

  it('behaves as the README shows, and reports changes of its nodes', async () => {
    const supervisor = await foreground();
    expect(supervisor.text).toContain(`redis-cli -c -p ${basePort}`);
    expect(supervisor.text).toContain('createCluster');

    const { nodes } = await status();
    expect(nodes.map(({ role }) => role).sort()).toEqual(['follower', 'follower', 'leader']);
    const connected = await call('cluster', 'status', '--connect', `127.0.0.1:${basePort}`);
    expect(connected.out).toContain(`127.0.0.1:${basePort + 2}`);
    expect((await cluster('status')).out).toContain(`127.0.0.1:${basePort + 1002}`);
    expect((await cluster('start', '--detach')).error).toContain('already running');
    expect((await cluster('start', '--nodes', '5')).code).toBe(2);
    expect((await cluster('kill', 'n9')).code).toBe(2);

    await takeTour(async () => {
      expect(await roleOf('n1')).toBe('down');
      expect((await cluster('kill', 'n1')).code).toBe(1);
      expect((await cluster('restart', '--rolling')).error).toContain('cluster restart n1');
      await says(supervisor, 'n1 exited (SIGKILL)');
    });
    await says(supervisor, 'n1 is up');

    const leader = (await status()).leader!;
    expect((await cluster('pause', 'leader')).out).toContain(`cluster resume ${leader} --dir`);
    expect(await roleOf(leader)).toBe('paused');
    await cluster('resume', leader);
    await waitFor('its return', async () => ((await roleOf(leader)) === 'paused' ? null : true));

    const told = supervisor.text.length;
    const removal = await call('member', 'remove', 'n1', ...at());
    expect(removal).toEqual({ code: 0, out: 'n1 is no longer a member\n', error: '' });
    await says(supervisor, 'n1 was removed from the cluster; to add it again: ');
    expect(supervisor.text.slice(told)).not.toContain('n1 exited');
    expect(await roleOf('n1')).toBe('removed');
    expect((await cluster('restart', 'n1')).error).toContain(
      `member add n1=127.0.0.1:${basePort + 10_000}`,
    );

    supervisor.child.kill('SIGINT');
    expect(await supervisor.ended).toBe(0);
    expect(await cluster('status')).toMatchObject({
      code: 1,
      error: expect.stringMatching(/^.*; to start it: .* cluster start --dir/),
    });
    const detached = [process.execPath, program, 'cluster', 'start', '--detach'];
    const [file, ...words] = inTerminal(detached);
    const resumed = spawnSync(file!, words, { cwd: dir, encoding: 'utf8' });
    expect(resumed.stdout).toMatch(/Resuming a cluster of 3 nodes[\s\S]*n1 +removed/);
    expect(resumed.status).toBe(0);
    // The terminal has gone with it.
    expect((await status()).leader).not.toBeNull();
    expect((await cluster('stop', '--wipe')).code).toBe(0);
    expect((await cluster('status')).error).toContain('contains no cluster');
  });

  /** Runs the README's failover. `afterKill` runs while n1 is down. */
  async function takeTour(afterKill: () => Promise<void>): Promise<void> {
    const root = new URL('../../../', import.meta.url);
    const readme = readFileSync(new URL('README.md', root), 'utf8').replace(
      /\b700(\d)\b/g,
      (_, digit) => String(basePort + Number(digit) - 1),
    );
    expect((await call('member', 'transfer-leader', 'n1', ...at())).code).toBe(0);
    const [, lines = ''] = /```sh\n(redis-cli [\s\S]*?)```/.exec(readme) ?? [];
    expect(lines).toMatch(/cluster kill leader\n[\s\S]*get greeting\n/);
    // npm would run the script in the clone, not in the folder of this test.
    const { scripts } = JSON.parse(readFileSync(new URL('package.json', root), 'utf8'));
    const script = scripts.cluster.replace('dist/cmd/tgcache-node.js', program);
    for (const line of lines.trimEnd().split('\n')) {
      const command = line.replace('npm run cluster', script);
      const ended = spawnSync(command, { cwd: dir, encoding: 'utf8', shell: true });
      // The first of the two nodes that are asked for the key is the killed one.
      const isRead = line.endsWith('get greeting');
      const error = isRead ? expect.stringMatching(/^Could not connect.*\n$/) : '';
      expect([line, ended.status, ended.stderr]).toEqual([line, 0, error]);
      if (isRead) expect(ended.stdout).toBe('hello\n');
      if (line.endsWith('kill leader')) await afterKill();
    }
  }

  it('a terminal that closes stops the nodes', async () => {
    const seen = await foreground(['--nodes', '1'], inTerminal);
    // Its end takes the terminal away.
    seen.child.kill('SIGKILL');
    const state = () =>
      JSON.parse(readFileSync(path.join(clusterDir, 'cluster.json'), 'utf8')).state;
    await waitFor('the end', async () => ((await roleOf('n1')) === 'down' ? true : null));
    expect(state()).toBe('stopped');
    expect(readFileSync(path.join(clusterDir, 'n1', 'node.log'), 'utf8')).toContain('"stopped"');
  });

  it('a killed supervisor leaves the nodes; all restart, at once or in turn', async () => {
    const first = await foreground();
    first.child.kill('SIGKILL');
    expect((await status()).leader).not.toBeNull();
    for (const words of [['--rolling'], []]) {
      expect(run('cluster', 'restart', ...words)).toMatchObject({ code: 0, error: '' });
      expect((await status()).leader).not.toBeNull();
    }
    expect((await cluster('stop')).code).toBe(0);
  });

  const start = (...words: string[]) => run('cluster', 'start', '--detach', ...words);
  const startNew = () => start('--base-port', `${basePort}`, '--nodes', '2');

  /** Somebody else's program. */
  async function occupy(port: number): Promise<() => void> {
    const server = net.createServer();
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    return () => server.close();
  }

  it('refuses a port in use before any node starts, with advice', async () => {
    const leave = await occupy(basePort + 10_001);
    const { code, error } = startNew();
    expect(error).toContain(`127.0.0.1:${basePort + 10_001} (peer port of n2) is in use`);
    expect(error).toContain('choose another --base-port');
    expect(code).toBe(1);
    leave();
    expect(startNew()).toMatchObject({ code: 0, error: '' });
    await cluster('stop');
    const leaveAgain = await occupy(basePort);
    const resumed = start();
    leaveAgain();
    expect(resumed.error).toContain(`127.0.0.1:${basePort} (client port of n1) is in use`);
    // A cluster keeps its ports.
    expect(resumed.error).toContain('start another cluster with --dir and --base-port');
  });

  it('reports why a node serves HTTP at another port, and keeps it', async () => {
    const usual = basePort + 1000;
    const leave = await occupy(usual);
    const first = startNew();
    expect(first).toMatchObject({ code: 0, error: '' });
    const [, port] = /n1 serves HTTP on port (\d+), because \d+ is in use/.exec(first.out) ?? [];
    expect(first.out).toContain(`n1 serves HTTP on port ${port}, because ${usual} is in use`);
    expect(first.out).not.toContain('n2 serves HTTP');
    expect(first.out).toContain(`Web console: http://127.0.0.1:${port}/`);
    await cluster('stop');
    leave();
    const again = start();
    expect(again.out).toContain(`Web console: http://127.0.0.1:${port}/`);
  });
});
