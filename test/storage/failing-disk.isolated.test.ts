/**
 * Makes single system calls fail. The error must identify the file and not look like corruption,
 * and the data must be intact once the disk works again.
 */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writev,
} from 'node:fs';
import { access } from 'node:fs/promises';
import path from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { SnapshotStore } from '../../src/ports.js';
import { writeBackupFile } from '../../src/storage/backup-file.js';
import { ChangeDirectory } from '../../src/storage/change-files.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import { blockBytes, saltBytes } from '../../src/storage/journal/journal-record.js';
import type { Layout } from '../../src/storage/layout.js';
import { LevelDb } from '../../src/storage/leveldb/leveldb-database.js';
import {
  beginRebuild,
  deleteContents,
  endRebuild,
  giveToOwner,
} from '../../src/storage/rebuild.js';
import { withShadow } from '../../src/storage/shadow-directory.js';
import { append, appendOnly, metaAt, range } from '../harness/conformance/log-store.js';
import { currentLimits, setLimits } from '../harness/set-limits.js';
import { appendTornRecord } from './leveldb/torn-record.js';
import { memoryDir } from './memory-dir.js';
import { contentsOf } from './unchanged.js';

const disk = vi.hoisted(() => ({
  /** This call fails with EIO for the matching paths. */
  fault: null as { readonly call: string; readonly file: RegExp } | null,
  paths: new Map<number, string>(),
  errorOf(call: string, target: unknown): Error | null {
    const file = typeof target === 'number' ? (this.paths.get(target) ?? '') : String(target);
    if (this.fault?.call !== call || !this.fault.file.test(file)) return null;
    return Object.assign(new Error(`EIO: i/o error, ${call}`), { code: 'EIO', syscall: call });
  },
  check(call: string, target: unknown): void {
    const error = this.errorOf(call, target);
    if (error !== null) throw error;
  },
}));

type Calls = Record<string, (...args: unknown[]) => unknown>;

vi.mock('node:fs', async (original) => {
  const real = await original<typeof import('node:fs')>();
  const calls = { ...real } as unknown as Calls;
  for (const name of ['read', 'writev', 'fsync', 'fdatasync']) {
    const call = calls[name]!;
    calls[name] = vi.fn((...args) => {
      const error = disk.errorOf(name, args[0]);
      if (error === null) call(...args);
      else process.nextTick(args.at(-1) as () => void, error);
    });
  }
  for (const name of ['writeSync', 'fdatasyncSync']) {
    const call = calls[name]!;
    calls[name] = (...args) => {
      disk.check(name, args[0]);
      return call(...args);
    };
  }
  const openSync = (...args: Parameters<typeof real.openSync>) => {
    const fd = real.openSync(...args);
    disk.paths.set(fd, String(args[0]));
    return fd;
  };
  return { ...calls, openSync };
});

vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof import('node:fs/promises')>();
  const calls = { ...real } as unknown as Calls;
  const names = 'access chown copyFile mkdir mkdtemp readdir readFile rename rm stat symlink';
  for (const name of names.split(' ')) {
    const call = calls[name]!;
    calls[name] = vi.fn(async (...args) => {
      disk.check(name, args[0]);
      return call(...args);
    });
  }
  const open = async (...args: Parameters<typeof real.open>) => {
    disk.check('open', args[0]);
    const handle = await real.open(...args);
    disk.paths.set(handle.fd, String(args[0]));
    return handle;
  };
  return { ...calls, open };
});

const real = currentLimits();
let dir: string;
let opened: DataDirectory | null = null;
beforeEach(() => {
  dir = mkdtempSync(path.join(memoryDir, 'tgcache-failing-'));
  setLimits({ journalBytes: 16 * blockBytes });
});
afterEach(async () => {
  await stop();
  setLimits(real);
  rmSync(dir, { recursive: true });
});

function fail(call: string, file: RegExp): void {
  disk.fault = { call, file };
}

/** Matches the error for this file of the data directory. */
const failure = (name: string, verb: 'read' | 'written') => ({
  code: 'STORAGE_FAILED',
  message: expect.stringMatching(`^${path.join(dir, name)} cannot be ${verb}: EIO`),
});

async function stop(): Promise<void> {
  disk.fault = null;
  await opened?.close();
  opened = null;
}

async function start(layout: Layout = 'leveldb') {
  opened = await DataDirectory.open(dir, { nodeId: 'n1', durability: 'fsync', layout });
  const log = opened.logStore(1);
  const restored = await log.load(1e6);
  const snapshots = await opened.snapshotStore(1);
  await snapshots.accept?.();
  return { directory: opened, log, restored, snapshots };
}

/** Starts a node whose log has the entries 1 to 3. */
async function startWithEntries(layout?: Layout) {
  const node = await start(layout);
  await node.log.write(append(range(1, 3, 1)));
  return node;
}

/** Repairs the disk and restarts. Returns the indexes of the entries in the log. */
async function indexesAfterRestart(layout?: Layout): Promise<number[]> {
  await stop();
  return (await start(layout)).restored.entries.map(({ index }) => index);
}

describe.each(['open', 'fsync', 'rename'])('if %s fails in the repair of a MANIFEST', (call) => {
  beforeEach(async () => {
    await startWithEntries();
    await stop();
    await appendTornRecord(path.join(dir, 'log'));
  });

  it('during the trial, the files stay unchanged', async () => {
    const before = contentsOf(dir);
    fail(call, /replacement$/);
    const error = await start().catch((thrown) => thrown);
    expect(error).toMatchObject({ code: 'STORAGE_FAILED' });
    expect(error.message).toMatch(/log.MANIFEST-\d+ cannot be written: EIO/);
    expect(contentsOf(dir)).toEqual(before);
    expect(await indexesAfterRestart()).toEqual([1, 2, 3]);
  });

  it('at the end of the trial, a start after a crash repeats the repair', async () => {
    const database = await LevelDb.open(path.join(dir, 'log'));
    fail(call, /replacement$/);
    await expect(database.endTrial()).rejects.toMatchObject(
      failure('log/MANIFEST-\\d+', 'written'),
    );
    // Keep the files as a crash would leave them, because closing cleans up.
    const crashed = mkdtempSync(path.join(memoryDir, 'tgcache-failing-'));
    cpSync(dir, crashed, { recursive: true, verbatimSymlinks: true });
    await database.close();
    rmSync(dir, { recursive: true });
    dir = crashed;

    expect(await indexesAfterRestart()).toEqual([1, 2, 3]);
    expect(opened?.tornDatabases).toEqual([path.join(dir, 'log')]);
    expect(await indexesAfterRestart()).toEqual([1, 2, 3]);
    expect(opened?.tornDatabases).toEqual([]);
    await stop();
    expect(readdirSync(path.join(dir, 'log')).join()).not.toContain('trial-');
  });
});

describe('a start', () => {
  it.each([
    ['mkdir', /failing-\w+$/, '', 'written'],
    ['readdir', /failing-\w+$/, '', 'read'],
    ['stat', /identity$/, 'identity', 'read'],
    ['readFile', /log.CURRENT$/, 'log/CURRENT', 'read'],
    ['open', /\.ldb$/, 'log/\\d+.ldb', 'read'],
    ['mkdtemp', /log.trial-$/, 'log', 'written'],
    ['symlink', /MANIFEST/, 'log', 'written'],
    ['stat', /journal-1$/, 'journal-1', 'written'],
    ['open', /journal-1$/, 'journal-1', 'written'],
  ] as const)('fails if %s fails for %s, and loses nothing', async (call, file, name, verb) => {
    await startWithEntries();
    // LevelDB writes a table when it is opened again.
    await indexesAfterRestart();
    await stop();
    fail(call, file);
    await expect(start()).rejects.toMatchObject(failure(name, verb));
    await stop();
    expect(readdirSync(path.join(dir, 'log')).join()).not.toContain('trial-');
    expect(await indexesAfterRestart()).toEqual([1, 2, 3]);
  });

  it("fails if it can't delete a leftover trial directory", async () => {
    await startWithEntries();
    await stop();
    mkdirSync(path.join(dir, 'log', 'trial-old'));
    fail('rm', /trial-old$/);
    await expect(start()).rejects.toMatchObject(failure('log/trial-old', 'written'));
    expect(await indexesAfterRestart()).toEqual([1, 2, 3]);
    expect(readdirSync(path.join(dir, 'log'))).not.toContain('trial-old');
  });

  it("fails if it can't look for leftover snapshots", async () => {
    const snapshots = await (await start()).directory.snapshotStore(1);
    fail('readdir', /failing-\w+$/);
    await expect(snapshots.accept!()).rejects.toMatchObject(failure('', 'read'));
    await expect(snapshots.stage(metaAt(1, 1))).rejects.toMatchObject(failure('', 'read'));
  });

  it("fails if it can't tell whether a restore was interrupted", async () => {
    await beginRebuild(dir, { by: 'restore', members: [] }, 0);
    fail('stat', /unfinished$/);
    await expect(start()).rejects.toMatchObject(failure('unfinished', 'read'));
    expect(readdirSync(dir)).toEqual(['unfinished']);
  });
});

describe('the log', () => {
  it.each([
    ['fsync', /identity\.new$/],
    ['rename', /identity\.new$/],
  ])('keeps the old vote and refuses later writes if %s fails for a new one', async (...fault) => {
    const { log } = await startWithEntries();
    fail(...fault);
    const vote = append([], { hardState: { term: 2, votedFor: 'n2', commit: 0 } });
    await expect(log.write(vote)).rejects.toMatchObject(failure('identity', 'written'));
    disk.fault = null;
    await expect(log.write(appendOnly(range(4, 4, 1)))).rejects.toThrow('identity cannot be');
    await stop();
    const { restored } = await start();
    expect(restored.hardState).toMatchObject({ term: 1, votedFor: 'n1' });
    expect(restored.entries).toHaveLength(3);
  });

  it("doesn't acknowledge an entry if its index can't be recorded", async () => {
    const { log } = await startWithEntries();
    fail('writeSync', /durable-1$/);
    const failed = failure('durable-1', 'written');
    await expect(log.write(appendOnly(range(4, 4, 1)))).rejects.toMatchObject(failed);
    disk.fault = null;
    await expect(log.write(appendOnly(range(5, 5, 1)))).rejects.toMatchObject(failed);
    expect(await indexesAfterRestart()).toEqual([1, 2, 3, 4]);
  });

  it('gives up on a journal write that makes no progress', async () => {
    const { log } = await startWithEntries();
    const writeNothing = (...args: unknown[]) =>
      process.nextTick(args.at(-1) as () => void, null, 0);
    vi.mocked(writev).mockImplementationOnce(writeNothing);
    const text = /journal-1 cannot be written: none of \d+ bytes was written/;
    await expect(log.write(appendOnly(range(4, 4, 1)))).rejects.toThrow(text);
    await expect(log.write(appendOnly(range(5, 5, 1)))).rejects.toThrow(text);
    expect(await indexesAfterRestart()).toEqual([1, 2, 3]);
  });

  it("on macOS, doesn't acknowledge an entry whose separate sync fails", async () => {
    const { platform } = process;
    Object.defineProperty(process, 'platform', { value: 'darwin' });
    vi.resetModules();
    const { Journal } = await import('../../src/storage/journal/journal.js').finally(() => {
      Object.defineProperty(process, 'platform', { value: platform });
    });
    const capacity = 16 * blockBytes;
    const file = path.join(dir, 'journal-1');
    const journal = await Journal.open({ file, capacity, capacityMax: capacity, fsync: true });
    await journal.recover([{ salt: Buffer.alloc(saltBytes, 1), through: Number.MAX_VALUE }], 0);
    await journal.append(range(1, 1, 1));
    fail('fdatasync', /journal-1$/);
    const failed = failure('journal-1', 'written');
    await expect(journal.append(range(2, 2, 1))).rejects.toMatchObject(failed);
    disk.fault = null;
    await expect(journal.append(range(3, 3, 1))).rejects.toMatchObject(failed);
    expect((await journal.read(1, 1e6))!.map(({ index }) => index)).toEqual([1]);
  });

  it('keeps working after a failed read of the journal', async () => {
    const { log } = await startWithEntries('files');
    fail('read', /journal-1$/);
    await expect(log.read(1, 1e6)).rejects.toMatchObject(failure('journal-1', 'read'));
    disk.fault = null;
    await log.write(appendOnly(range(4, 4, 1)));
    expect((await log.read(1, 1e6)).map(({ index }) => index)).toEqual([1, 2, 3, 4]);
  });

  it('reports a failed sync at a stop, and still unlocks the directory', async () => {
    const { directory } = await startWithEntries();
    opened = null;
    fail('fdatasyncSync', /durable-1$/);
    await expect(directory.close()).rejects.toMatchObject(failure('durable-1', 'written'));
    expect(await indexesAfterRestart()).toEqual([1, 2, 3]);
  });
});

describe('a snapshot in a file', () => {
  const chunks = ['one', 'two', 'three'];
  const files = () => readdirSync(dir).filter((name) => name.startsWith('snapshot-'));

  async function save(store: SnapshotStore, index: number): Promise<void> {
    const writer = await store.stage(metaAt(index, 1), 0);
    try {
      for (const chunk of chunks) await writer.write(Buffer.from(chunk));
      await writer.commit();
    } catch (error) {
      await writer.abort();
      throw error;
    }
  }

  async function newest(store: SnapshotStore) {
    const meta = (await store.latest())!;
    const found: string[] = [];
    for await (const chunk of store.read(meta)) found.push(Buffer.from(chunk).toString());
    return [meta.lastIncludedIndex, found];
  }

  it.each([
    ['open', /snapshot-1-2$/, 'snapshot-1-2', 1],
    ['fdatasync', /snapshot-1-2$/, 'snapshot-1-2', 1],
    ['fsync', /failing-\w+$/, 'snapshot-1-2', 1],
    // The old snapshot is only deleted once the new one is complete.
    ['rm', /snapshot-1-1$/, 'snapshot-1-1', 2],
  ])('is complete or absent if %s fails for %s', async (call, file, name, index) => {
    const { snapshots } = await start('files');
    await save(snapshots, 1);
    fail(call, file);
    await expect(save(snapshots, 2)).rejects.toMatchObject(failure(name, 'written'));
    expect(await newest(snapshots)).toEqual([index, chunks]);
    await stop();
    expect(await newest((await start('files')).snapshots)).toEqual([index, chunks]);
    expect(files()).toEqual([`snapshot-1-${index}`]);
  });

  it('reports a failed read to a slow reader, without an unhandled rejection', async () => {
    const { snapshots } = await start('files');
    await save(snapshots, 1);
    const unhandled = vi.fn();
    process.on('unhandledRejection', unhandled);
    onTestFinished(() => void process.off('unhandledRejection', unhandled));
    const reader = snapshots.read(metaAt(1, 1))[Symbol.asyncIterator]();
    await reader.next();
    // The second chunk is already being prefetched, so it's the third one that fails.
    fail('read', /snapshot-1-1$/);
    await reader.next();
    await nextIteration();
    await expect(reader.next()).rejects.toMatchObject(failure('snapshot-1-1', 'read'));
    expect(unhandled).not.toHaveBeenCalled();
    disk.fault = null;
    expect(await newest(snapshots)).toEqual([1, chunks]);
  });

  it("stays in LevelDB if it can't be moved to the file", async () => {
    await save((await start('leveldb')).snapshots, 1);
    await stop();
    const { snapshots } = await start('files');
    fail('fdatasync', /snapshot-1-2$/);
    const moved = snapshots.followLayout!();
    await expect(moved).rejects.toMatchObject(failure('snapshot-1-2', 'written'));
    expect(files()).toEqual([]);
    expect(await newest(snapshots)).toEqual([1, chunks]);
  });

  it('is refused if it was damaged while it waited in the spool', async () => {
    const spool = await (await start('files')).snapshots.openSpool(0);
    spool.add(Buffer.from('one'));
    writeFileSync(path.join(dir, 'snapshot-1-spool'), 'owe');
    const read = spool.read()[Symbol.asyncIterator]().next();
    await expect(read).rejects.toThrow('snapshot-1-spool is damaged: check the disk');
    await spool.remove();
    expect(files()).toEqual([]);
  });
});

describe('a restore', () => {
  const begin = () => beginRebuild(dir, { by: 'restore', members: [] }, 0);

  it.each([
    ['mkdir', /failing-\w+$/, ''],
    ['rename', /unfinished\.new$/, 'unfinished'],
  ])('leaves the old data usable if %s fails at its beginning', async (call, file, name) => {
    await startWithEntries();
    await stop();
    fail(call, file);
    await expect(begin()).rejects.toMatchObject(failure(name, 'written'));
    expect(await indexesAfterRestart()).toEqual([1, 2, 3]);
  });

  it.each([
    ['the old data', /journal-1$/, ''],
    ['its marker', /unfinished$/, 'unfinished'],
  ])("stays unfinished if it can't delete %s, and can be repeated", async (_, file, name) => {
    const restore = async () => {
      await begin();
      await deleteContents(dir);
      await endRebuild(dir);
    };
    await startWithEntries();
    await stop();
    fail('rm', file);
    await expect(restore()).rejects.toMatchObject(failure(name, 'written'));
    disk.fault = null;
    await expect(start()).rejects.toMatchObject({ code: 'UNFINISHED' });
    await restore();
    expect(readdirSync(dir)).toEqual([]);
  });

  it("as root fails if it can't give the files to the node's user", async () => {
    await startWithEntries();
    await stop();
    const { getuid } = process;
    onTestFinished(() => void Object.assign(process, { getuid }));
    process.getuid = () => 0;
    fail('chown', /failing-/);
    const given = giveToOwner(dir, { uid: 1000, gid: 1000 });
    await expect(given).rejects.toMatchObject(failure('', 'written'));
  });
});

it.each([
  ['mkdtemp', /tgcache-read-$/, /can't create a temporary directory \(EIO.*set TMPDIR/],
  ['copyFile', /durable-1$/, /failing-\w+ cannot be read: EIO/],
])('a tool that only reads changes nothing if %s fails', async (call, file, text) => {
  await startWithEntries();
  await stop();
  const [before, read] = [contentsOf(dir), vi.fn()];
  fail(call, file);
  const message = expect.stringMatching(text);
  await expect(withShadow(dir, read)).rejects.toMatchObject({ code: 'STORAGE_FAILED', message });
  expect(read).not.toHaveBeenCalled();
  expect(contentsOf(dir)).toEqual(before);
});

it("a tool without write access doesn't read a directory whose lock it can't test", async () => {
  await startWithEntries();
  await stop();
  vi.mocked(access).mockRejectedValue(new Error('EACCES'));
  onTestFinished(() => void vi.mocked(access).mockReset());
  const read = vi.fn();
  fail('open', /LOCK$/);
  await expect(withShadow(dir, read)).rejects.toMatchObject(failure('log/LOCK', 'read'));
  expect(read).not.toHaveBeenCalled();
});

it.each([
  ['open', 1],
  ['fsync', 1],
  ['rename', 1],
  // A large backup is also synced along the way.
  ['fdatasync', 16 * 2 ** 20],
])('a backup keeps the previous file if %s fails', async (call, bytes) => {
  const file = path.join(dir, 'backup');
  writeFileSync(file, 'previous');
  async function* pieces() {
    yield Buffer.alloc(bytes);
  }
  fail(call, /\.part$/);
  const failed = failure('backup(.\\d+.part)?', 'written');
  await expect(writeBackupFile(file, pieces())).rejects.toMatchObject(failed);
  expect([readdirSync(dir), readFileSync(file, 'utf8')]).toEqual([['backup'], 'previous']);
});

it("changes for other clusters aren't taken to be absent if they can't be listed", async () => {
  const changes = new ChangeDirectory(dir);
  expect(await changes.list()).toEqual([]);
  await changes.append(7, Buffer.from('abc'));
  for (const call of ['readdir', 'stat']) {
    fail(call, /changes/);
    await expect(changes.list()).rejects.toThrow(`EIO: i/o error, ${call}`);
  }
  disk.fault = null;
  expect(await changes.list()).toEqual([{ file: 7, bytes: 3 }]);
});
