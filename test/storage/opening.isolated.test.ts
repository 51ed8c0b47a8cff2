/** When the databases of a directory are created, and what an opening may change. */

import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { hasDataToLose, nodeIn, openSurvivor } from '../../src/admin/restore/data-directories.js';
import { writeNewCluster } from '../../src/admin/restore/new-cluster.js';
import { diskErrorKind } from '../../src/errors.js';
import { Loading } from '../../src/node/consensus/loading.js';
import { recover } from '../../src/node/snapshots/recovery.js';
import type { NodeConfig } from '../../src/settings/node-config.js';
import { noHost } from '../../src/statemachine/api/scripts.js';
import { StateMachine } from '../../src/statemachine/state-machine.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import { blockBytes } from '../../src/storage/journal/journal-record.js';
import type { Layout } from '../../src/storage/layout.js';
import { LevelDb } from '../../src/storage/leveldb/leveldb-database.js';
import { storageLimits } from '../../src/storage/limits.js';
import { append, entryAt } from '../harness/conformance/log-store.js';
import { currentLimits, setLimits } from '../harness/set-limits.js';
import { memoryDir } from './memory-dir.js';
import { afterAllVerbs, contentsOf } from './unchanged.js';

const system = vi.hoisted(() => ({ hasLinks: true, followsLinks: true }));
vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof import('node:fs/promises')>();
  const refusal = Object.assign(new Error('no links'), { code: 'EPERM' });
  // A link to itself fails with ELOOP, as all links do on a `nosymfollow` mount.
  const symlink = (target: string, name: string) =>
    system.hasLinks
      ? real.symlink(system.followsLinks ? target : name, name)
      : Promise.reject(refusal);
  return { ...real, symlink };
});

const options = { nodeId: 'n1', durability: 'os' } as const;
const corrupt = { code: 'CORRUPT' };
const locked = { code: 'DIRECTORY_LOCKED' };
const real = currentLimits();
let root: string;
let dir: string;
const at = (name: string) => path.join(dir, name);

beforeEach(() => {
  root = mkdtempSync(path.join(memoryDir, 'tgcache-opening-'));
  dir = path.join(root, 'n1');
  system.hasLinks = true;
  system.followsLinks = true;
  setLimits(real, { journalBytes: 16 * blockBytes });
});
afterEach(() => rmSync(root, { recursive: true }));

/** Starts, adds entries and stops. Returns the number of entries that the start found. */
async function start(added = 0, layout?: Layout, bytes = 1000): Promise<number> {
  const directory = await DataDirectory.open(dir, { ...options, layout });
  try {
    const store = directory.logStore(1);
    const { log } = await recover(store, await directory.snapshotStore(1), new Loading(0));
    const found = log.entries.length;
    for (let nth = 1; nth <= added; nth++) {
      await store.write(append([entryAt(found + nth, 1, bytes)]));
    }
    return found;
  } finally {
    await directory.close();
  }
}

/** Flips a bit, which must be refused without a change, and flips it back. */
async function expectRefusedFlip(file: string, place: number, layout?: Layout): Promise<void> {
  const flip = () => {
    const bytes = readFileSync(file);
    bytes[place]! ^= 1;
    writeFileSync(file, bytes);
  };
  flip();
  await expect(afterAllVerbs(dir, () => start(0, layout))).rejects.toMatchObject(corrupt);
  flip();
}

/** Opens a database as a restore of release 0.5.0 did before it asked for a confirmation. */
async function openWithDefaults(name: string): Promise<void> {
  const db = new ClassicLevel(at(name), { createIfMissing: false });
  await db.open();
  await db.close();
}

const newest = (ending: string) =>
  at(
    `log/${readdirSync(at('log'))
      .filter((name) => name.endsWith(ending))
      .sort()
      .at(-1)}`,
  );

it('compressed tables of a declined restore of 0.5.0 are read, and checked', async () => {
  await start(300);
  for (const name of ['log', 'snapshots']) await openWithDefaults(name);
  const table = newest('.ldb');
  // The byte that says how the index is compressed precedes its checksum and the footer.
  expect(readFileSync(table).at(-53)).toBe(1);
  for (const place of [20, statSync(table).size - 60]) await expectRefusedFlip(table, place);
  expect([await start(1), await start()]).toEqual([300, 301]);
});

describe.each(['log', 'snapshots'])('the database %s', (name) => {
  const first = 'MANIFEST-000001';
  it.each<Record<string, string>>([
    {},
    { LOG: '', LOCK: '' },
    { LOCK: '', [first]: 'torn' },
    { LOCK: '', [first]: '', '000001.dbtmp': 'MANI' },
    { LOCK: '', [first]: '', CURRENT: `${first}\n`, '000003.log': '' },
  ])('requirement 58: is created after a first start that left %j', async (files) => {
    if (name === 'snapshots') await (await DataDirectory.open(dir, options)).close();
    rmSync(at(name), { recursive: true, force: true });
    mkdirSync(at(name), { recursive: true });
    for (const [file, text] of Object.entries(files)) writeFileSync(at(`${name}/${file}`), text);
    writeFileSync(at('identity.new'), 'torn');
    expect([await start(3), await start()]).toEqual([0, 3]);
  });

  it('is not created in a directory that was used', async () => {
    await start(3);
    rmSync(at(name), { recursive: true });
    await expect(afterAllVerbs(dir, start)).rejects.toMatchObject(corrupt);
  });
});

it('tables are kept although nothing else shows that the directory was used', async () => {
  await start(3);
  const others = readdirSync(dir).filter((name) => name !== 'log');
  for (const name of [...others, 'log/CURRENT']) rmSync(at(name), { recursive: true });
  await expect(afterAllVerbs(dir, start)).rejects.toMatchObject(corrupt);
});

it('the start of another node changes nothing', async () => {
  await start(3);
  const other = () => DataDirectory.open(dir, { ...options, nodeId: 'n2' });
  await expect(afterAllVerbs(dir, other)).rejects.toMatchObject({ code: 'WRONG_DIRECTORY' });
});

it('a refused start neither changes the layout nor cuts off a long record', async () => {
  await start(1, 'files', 2 * storageLimits.journalMoveBytes);
  await expectRefusedFlip(at('journal-1'), 5000, 'leveldb');
  expect(await start()).toBe(1);
});

it('a restore leaves the file that a running node is about to rename', async () => {
  await start(3);
  const running = await DataDirectory.open(dir, options);
  writeFileSync(at('identity.new'), 'the next vote');
  const before = contentsOf(dir);
  expect(await nodeIn(dir)).toBe('n1');
  await expect(hasDataToLose(dir)).rejects.toMatchObject(locked);
  expect(contentsOf(dir)).toEqual(before);
  await running.close();
});

it('a start removes the folders of a trial that was killed', async () => {
  await start(3);
  const killed = await DataDirectory.open(dir, options);
  cpSync(dir, path.join(root, 'left'), { recursive: true, verbatimSymlinks: true });
  await killed.close();
  dir = path.join(root, 'left');
  expect(contentsOf(dir).join()).toContain('trial-');
  expect(await start()).toBe(3);
  expect(contentsOf(dir).join()).not.toContain('trial-');
});

it('a database stays on trial when it is opened again to release memory', async () => {
  await start(3);
  const before = contentsOf(dir);
  const database = await LevelDb.open(at('log'));
  await database.unmap(-1);
  expect(await database.isEmpty()).toBe(false);
  await database.close();
  expect(contentsOf(dir)).toEqual(before);
});

it('without symbolic links the files are copied, and another user of them is noticed', async () => {
  system.hasLinks = false;
  await start(3);
  await expectRefusedFlip(newest('.ldb'), 20);
  const database = await LevelDb.open(at('log'));
  await openWithDefaults('log');
  await expect(database.endTrial()).rejects.toMatchObject(locked);
  await database.close();
  expect(await start()).toBe(3);
});

it('tables are checked only after the identity is known, and count as progress', async () => {
  await start(3);
  await start();
  const loading = new Loading(0);
  const directory = await DataDirectory.identify(dir, options);
  await directory.openDatabases(loading);
  await expect(DataDirectory.identify(dir, options)).rejects.toMatchObject(locked);
  await directory.close();
  expect(loading.info().loadedBytes).toBeGreaterThan(3000);
  expect(loading.info().totalBytes).toBe(2 * loading.info().loadedBytes);
  writeFileSync(newest('.ldb'), 'damaged');
  const damaged = await DataDirectory.identify(dir, options);
  await expect(damaged.openDatabases()).rejects.toMatchObject(corrupt);
});

it('a mount that does not follow symbolic links opens again', async () => {
  system.followsLinks = false;
  await start(3);
  expect(await start()).toBe(3);
});

it('a file system without locks is not taken for another process', async () => {
  await start(3);
  const text = `IO error: lock ${at('log/LOCK')}: No locks available`;
  const cause = Object.assign(new Error(text), { code: 'LEVEL_LOCKED' });
  const open = vi.spyOn(ClassicLevel.prototype as unknown as { _open(): unknown }, '_open');
  open.mockRejectedValue(cause);
  const error = await start().catch((refusal: unknown) => refusal);
  open.mockRestore();
  expect(error).toMatchObject({ code: 'STORAGE_FAILED', message: expect.stringContaining(text) });
  expect(diskErrorKind(error)).toBe('no-locks');
});

it('without symbolic links a recovery notices a start before its confirmation', async () => {
  system.hasLinks = false;
  const directory = await DataDirectory.open(dir, options);
  await writeNewCluster(
    { directory, log: directory.logStore(1), snapshots: await directory.snapshotStore(1) },
    { machine: new StateMachine(), term: 1, clusterId: null, peerAddress: '127.0.0.1:1' },
  );
  await directory.close();
  const config = { id: 'n1', dataDir: dir, peerAdvertise: { host: '127.0.0.1', port: 1 } };
  const survivor = await openSurvivor(config as NodeConfig, async () => noHost);
  for (const name of ['log', 'snapshots']) await openWithDefaults(name);
  const ownFiles = () => contentsOf(dir).filter((name) => !name.includes('trial-'));
  const before = ownFiles();
  const refusal = await survivor.recover().catch((error: unknown) => error);
  await survivor.close();
  expect(ownFiles()).toEqual(before);
  expect(refusal).toMatchObject(locked);
});
