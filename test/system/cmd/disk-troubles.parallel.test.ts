/**
 * What keeps a node from its data is told apart from damage: who deletes whole data after a full
 * disk or a wrong owner, on one machine after the other, has lost everything.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import {
  chmodSync,
  closeSync,
  cpSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { DataDirectory } from '../../../src/storage/data-directory.js';
import { append, range } from '../../harness/conformance/log-store.js';
import { freePorts, program, waitFor } from '../../harness/processes/clusters.js';
import { needs } from '../../harness/processes/tools.js';
import { layouts } from '../../storage/layouts.js';
import { contentsOf } from '../../storage/unchanged.js';

/** A small disk of its own, seen by one process and gone with it. */
const namespace = ['unshare', '--map-root-user', '--mount', 'bash', '-c'] as const;
const mount = 'mount -t tmpfs -o size=24m tmpfs "$1"';

let root: string;
let stored: string;
let disk: string;
const children: ChildProcess[] = [];

beforeAll(async () => {
  root = mkdtempSync(path.join(tmpdir(), 'tgcache-disk-'));
  stored = path.join(root, 'stored');
  disk = mkdtempSync(path.join(root, 'disk-'));
  const directory = await DataDirectory.open(stored, { nodeId: 'n1', durability: 'fsync' });
  const log = directory.logStore(1);
  await log.load(1e6);
  await log.write(append(range(1, 5, 1)));
  await directory.close();
});
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** The flags of n1, and of the other members, which don't run unless a test starts them. */
async function flags(dir: string, members: 1 | 3) {
  const ports = await freePorts(2 * members);
  const [clientPorts, peerPorts] = [ports.slice(0, members), ports.slice(members)];
  const cluster = peerPorts.map((port, at) => `n${at + 1}=127.0.0.1:${port}`).join(',');
  const [words, ...others] = clientPorts.map((port, at) => [
    ...['start', '--id', `n${at + 1}`, '--http-listen', 'off', '--initial-cluster', cluster],
    ...['--data-dir', at === 0 ? dir : mkdtempSync(path.join(root, 'other-'))],
    ...['--client-listen', `127.0.0.1:${port}`, '--peer-listen', `127.0.0.1:${peerPorts[at]}`],
    ...['--set', 'snapshot-threshold-bytes=1mb', '--set', 'loglevel=nothing'],
  ]);
  return { words: words!, port: clientPorts[0]!, others };
}

/** Resolves with exit code and what the node said. */
function run(command: string, words: readonly string[]): Promise<{ code: unknown; said: string }> {
  const child = spawn(command, words, { stdio: ['ignore', 'ignore', 'pipe'] });
  children.push(child);
  let said = '';
  child.stderr.on('data', (text) => {
    said += text;
  });
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, said })));
}

/** The node with its directory on a disk of 24 MB; `before`: what happens there first. */
function onSmallDisk(before: string, words: readonly string[]) {
  const script = `${mount} && ${before}; exec "\${@:3}"`;
  const given = ['bash', disk, stored, process.execPath, program, ...words];
  return run(namespace[0], [...namespace.slice(1), script, ...given]);
}

describe('a full disk', () => {
  beforeAll(() => needs('user namespaces'));

  it('is reported at start, without advice to delete data', async () => {
    const fill = 'cp -r "$2/." "$1" && dd if=/dev/zero of="$1/other" bs=64k 2> /dev/null';
    const { words } = await flags(disk, 3);
    const { code, said } = await onSmallDisk(fill, words);
    expect(said).toMatch(/^tgcache-node: node n1 is stopping: .*No space left.* free some space/);
    expect(said).not.toMatch(/delete|damage/);
    expect(code).toBe(3);
  });

  it.each(layouts)('only stops writes until a flush with storage %s', async (layout) => {
    const { words, port } = await flags(disk, 1);
    void onSmallDisk('mount -o remount,size=96m "$1"', [...words, '--set', `storage=${layout}`]);
    const client = new Redis({ port, maxRetriesPerRequest: 0 });
    client.on('error', () => {});
    onTestFinished(() => client.disconnect());
    const value = Buffer.alloc(1_000_000, 'x');
    const write = (key: string) => client.set(key, value).catch((error: Error) => error.message);
    await waitFor('a write', async () => (await write('first')) === 'OK' || null);
    for (let at = 0; !(await write(`k${at}`)).startsWith('OOM the cluster is out of disk'); at++) {
      expect(at).toBeLessThan(200);
    }
    expect(await client.dbsize()).toBeGreaterThan(20);
    expect(await client.strlen('first')).toBe(value.length);
    // Deletions use up most of the reserve too.
    const remove = () => client.del(value).catch((error: Error) => error.message);
    for (let at = 0; !String(await remove()).startsWith('OOM'); at++) expect(at).toBeLessThan(200);
    await client.flushall();
    for (let at = 0; at < 15; at++) {
      await waitFor('a write', async () => (await write(`k${at}`)) === 'OK' || null);
    }
  });

  it.each(layouts)('is reported if only one node runs out with storage %s', async (layout) => {
    const { words, port, others } = await flags(disk, 3);
    for (const other of others) void run(process.execPath, [program, ...other]);
    const ended = onSmallDisk('true', [...words, '--set', `storage=${layout}`]);
    const client = new Redis({ port, maxRetriesPerRequest: null });
    client.on('error', () => {});
    const value = Buffer.alloc(1_000_000, 'x');
    let written = 0;
    let over = false;
    const write = async () => {
      // Refused until there is a leader.
      while (!over) await client.set(`k${written++}`, value).catch(() => {});
    };
    void write();
    const { code, said } = await ended;
    over = true;
    client.disconnect();
    expect(said).toMatch(/^tgcache-node: node n1 is stopping: .*No space left.* free some space/);
    expect(said).not.toMatch(/delete|damage/);
    expect([code, written > 5]).toEqual([3, true]);
  });
});

it('a log that has no room holds up nothing', async () => {
  const { words, port } = await flags(mkdtempSync(path.join(root, 'mute-')), 1);
  const full = openSync('/dev/full', 'w');
  const given = [program, ...words, '--set', 'loglevel=debug'];
  const child = spawn(process.execPath, given, { stdio: ['ignore', full, full] });
  children.push(child);
  closeSync(full);
  const ended = new Promise((resolve) => child.once('exit', resolve));
  const client = new Redis({ port, maxRetriesPerRequest: null });
  client.on('error', () => {});
  await waitFor('a write', () => client.set('key', 'value').catch(() => null));
  client.disconnect();
  child.kill('SIGTERM');
  expect(await ended).toBe(0);
});

describe('damage', () => {
  /** A directory that lost a file. */
  function damaged(): string {
    const dir = mkdtempSync(path.join(root, 'damaged-'));
    cpSync(stored, dir, { recursive: true });
    rmSync(path.join(dir, 'identity'));
    return dir;
  }

  it('of one of several members: it may be deleted while another one has a leader', async () => {
    const dir = damaged();
    const { code, said } = await run(process.execPath, [program, ...(await flags(dir, 3)).words]);
    expect(said).toMatch(/member list.* Only if it shows a leader, delete .* keep it/);
    expect([code, said.includes(dir)]).toEqual([3, true]);
  });

  it('that looks like another version: both causes are named', async () => {
    const dir = damaged();
    const identity = readFileSync(path.join(stored, 'identity'));
    identity[0]! ^= 1;
    writeFileSync(path.join(dir, 'identity'), identity);
    const { code, said } = await run(process.execPath, [program, ...(await flags(dir, 3)).words]);
    expect(said).toMatch(
      /Another version wrote this: .* ever run here, the data is damaged\. Check/,
    );
    expect(code).toBe(3);
  });

  it('is refused by each command that takes --data-dir, and no file changes', async () => {
    const dir = mkdtempSync(path.join(root, 'verbs-'));
    cpSync(stored, dir, { recursive: true });
    const restore = ['restore', path.join(dir, 'identity'), '--id', 'n1', '--data-dir', dir];
    const recover = ['recover', '--yes', '--data-dir', dir];
    const start = (await flags(dir, 1)).words;
    const said = async (words: string[]) => (await run(process.execPath, [program, ...words])).said;
    // A directory that is only being read is locked too.
    const reading = await DataDirectory.open(dir, { nodeId: 'n1', durability: 'os' });
    for (const words of [start, restore]) expect(await said(words)).toContain('another process');
    await reading.close();
    rmSync(path.join(dir, 'snapshots', 'CURRENT'));
    const before = contentsOf(dir);
    for (const words of [start, recover]) expect(await said(words)).toContain('CURRENT is missing');
    expect(await said(restore)).toContain('Nothing was changed');
    expect(await said([...restore, '--yes'])).toContain('backup');
    expect(contentsOf(dir)).toEqual(before);
  });

  it('of the only member: there is no advice to delete it', async () => {
    const dir = damaged();
    const { code, said } = await run(process.execPath, [program, ...(await flags(dir, 1)).words]);
    expect(said).toContain(`Keep ${dir}`);
    expect(said).not.toContain('delete');
    expect(code).toBe(3);
  });
});

describe('files of another owner', () => {
  const asNobody = async (use: () => Promise<void>) => {
    const isRoot = process.geteuid!() === 0;
    // Nothing keeps root out.
    if (isRoot) process.seteuid!(65534);
    try {
      await use();
    } finally {
      if (isRoot) process.seteuid!(0);
    }
  };

  it('are named, and not reported as damage', async () => {
    chmodSync(root, 0o755);
    const names = ['.', ...readdirSync(stored, { recursive: true, encoding: 'utf8' })];
    expect(names).toContain('log/CURRENT');
    const refused: string[] = [];
    for (const name of names.filter((each) => !/LOG/.test(each))) {
      const dir = mkdtempSync(path.join(root, 'rights-'));
      cpSync(stored, dir, { recursive: true });
      for (const each of names) chmodSync(path.join(dir, each), 0o777);
      chmodSync(path.join(dir, name), 0);
      await asNobody(async () => {
        const opening = DataDirectory.open(dir, { nodeId: 'n1', durability: 'os' }).then(
          async (directory) => {
            await directory.snapshotStore(1);
            const log = directory.logStore(1);
            await log.load(1e6).finally(() => directory.close());
          },
        );
        await opening.then(
          () => expect(name).toBe('opened all the same'),
          (error) => {
            expect(error).toMatchObject({ code: 'STORAGE_FAILED' });
            expect(error.message).toContain(path.join(dir, name));
            expect(error.message).toMatch(/permission denied/i);
            refused.push(name);
          },
        );
      });
    }
    expect(refused.length).toBeGreaterThan(8);
  });
});
