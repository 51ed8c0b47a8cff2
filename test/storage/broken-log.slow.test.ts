/** Logs that no correct node writes, made by hand: a start refuses each of them (requirement 6). */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { encodeConfiguration } from '../../src/codec/configuration.js';
import { encodeEntry } from '../../src/codec/log-record.js';
import { seal } from '../../src/codec/sealed.js';
import { Loading } from '../../src/node/consensus/loading.js';
import { finishRestore, recover } from '../../src/node/snapshots/recovery.js';
import { StateMachine, StateMachineRestorer } from '../../src/statemachine/state-machine.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import { blockBytes } from '../../src/storage/journal/journal-record.js';
import { LevelDb } from '../../src/storage/leveldb/leveldb-database.js';
import {
  baseKey,
  chunkKey,
  entryKey,
  hardStateKey,
  manifestKey,
} from '../../src/storage/leveldb/leveldb-keys.js';
import { writeSealedFile } from '../../src/storage/sealed-file.js';
import { append, configuration, entryAt, metaAt, range } from '../harness/conformance/log-store.js';
import { currentLimits, setLimits } from '../harness/set-limits.js';
import { memoryDir } from './memory-dir.js';
import { afterAllVerbs } from './unchanged.js';

const options = { nodeId: 'n1', durability: 'os' } as const;
const real = currentLimits();
let dir: string;
beforeEach(() => {
  // A journal that takes nothing: all of the log is in LevelDB.
  setLimits({ journalBytes: blockBytes, journalBytesMax: blockBytes });
  dir = mkdtempSync(path.join(memoryDir, 'tgcache-broken-'));
});
afterEach(() => {
  setLimits(real);
  rmSync(dir, { recursive: true, force: true });
});

/** Entries 1 to 10 of term 2; `compacted`: those up to 5 are in a snapshot and gone. */
async function build(compacted: boolean): Promise<void> {
  const directory = await DataDirectory.open(dir, options);
  const store = directory.logStore(1);
  await store.load(1e6);
  const hardState = { term: 2, votedFor: 'n1', commit: 8 };
  await store.write(append(range(1, 10, 2), { hardState }));
  if (compacted) {
    await saveSnapshot(directory, 5);
    await store.compact(5, metaAt(5, 2));
  }
  await directory.close();
}

async function saveSnapshot(directory: DataDirectory, index: number): Promise<void> {
  const machine = new StateMachine();
  for (let at = 1; at <= index; at++) machine.skipEntry(at);
  const writer = await (await directory.snapshotStore(1)).stage(metaAt(index, 2));
  const view = machine.openSnapshot();
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) await writer.write(chunk);
  view.close();
  await writer.commit();
}

interface Damage {
  readonly compacted?: boolean;
  readonly remove?: readonly Uint8Array[];
  readonly put?: readonly (readonly [Uint8Array, Uint8Array])[];
}

async function damage({ remove = [], put = [] }: Damage, name = 'log'): Promise<void> {
  const database = await LevelDb.open(path.join(dir, name));
  await database.batch(
    [
      ...remove.map((key) => ({ type: 'del', key }) as const),
      ...put.map(([key, value]) => ({ type: 'put', key, value }) as const),
    ],
    { sync: true },
  );
  await database.close();
}

/** Commit index and last index of what starts. */
async function start(): Promise<[commit: number, last: number, applied: number]> {
  const directory = await DataDirectory.open(dir, options);
  try {
    const { log, machine } = await recover(
      directory.logStore(1),
      await directory.snapshotStore(1),
      new Loading(0),
    );
    const last = log.beforeIndex + log.entries.length;
    return [log.hardState.commit, last, machine.appliedIndex];
  } finally {
    await directory.close();
  }
}

const key = (index: number) => entryKey(1, index);
const record = (index: number, term: number) => encodeEntry(entryAt(index, term));
const base = (snapshotIndex: number, firstIndex: number, beforeTerm = 2) =>
  seal([snapshotIndex, 2, encodeConfiguration(configuration), firstIndex, beforeTerm]);

describe('a hand-made log', () => {
  it.each([[false], [true]])(
    'requirement 6: starts when it is whole (compacted: %s)',
    async (is) => {
      await build(is);
      expect(await start()).toEqual([8, 10, is ? 5 : 0]);
    },
  );

  it.each<[string, Damage, RegExp]>([
    ['lacks its first entry', { remove: [key(1)] }, /entry 1 is missing/],
    ['lacks one in the middle', { remove: [key(7)] }, /entry 7 is missing/],
    ['lacks its last entry', { remove: [key(10)] }, /ends at entry 9 but had promised 10/],
    ['has an entry under the key of another', { put: [[key(7), record(8, 2)]] }, /jumps/],
    ['has a term that goes back', { put: [[key(7), record(7, 1)]] }, /term goes back at entry 7/],
    [
      'lacks the entry after its snapshot',
      { compacted: true, remove: [key(6)] },
      /entry 6 is missing/,
    ],
    [
      'goes back in term after its snapshot',
      { compacted: true, put: [[key(6), record(6, 1)]] },
      /term goes back at entry 6/,
    ],
    ['lacks its hard state', { remove: [hardStateKey(1)] }, /hard state is missing/],
    [
      'has a later term than the identity file',
      { put: [[hardStateKey(1), seal([3, 'n1', 8])]] },
      /identity file is older than the log/,
    ],
    [
      'has a malformed key',
      { put: [[Buffer.concat([key(10), Buffer.of(0)]), record(11, 2)]] },
      /a key of the log is damaged/,
    ],
    [
      'begins later than its snapshot ends',
      { compacted: true, put: [[baseKey(1), base(5, 7)]] },
      /the log begins at 7, its snapshot ends at 5/,
    ],
    [
      'ends before its snapshot does',
      { put: [[baseKey(1), base(12, 1, 0)]] },
      /the log ends at 10, its snapshot at 12/,
    ],
  ])('requirement 6: is refused when it %s', async (_, how, text) => {
    await build(how.compacted === true);
    await damage(how);
    await expect(afterAllVerbs(dir, start)).rejects.toMatchObject({
      code: 'CORRUPT',
      message: expect.stringMatching(text),
    });
  });

  it('requirement 6: is refused without the snapshot that it rests on', async () => {
    await build(true);
    rmSync(path.join(dir, 'snapshots'), { recursive: true });
    await expect(afterAllVerbs(dir, start)).rejects.toMatchObject({
      code: 'CORRUPT',
      message: expect.stringContaining('snapshots/CURRENT is missing'),
    });
    await (await LevelDb.open(path.join(dir, 'snapshots'), true)).close();
    await expect(afterAllVerbs(dir, start)).rejects.toMatchObject({
      code: 'CORRUPT',
      message: expect.stringContaining('needs a snapshot at index 5, but the newest one is at 0'),
    });
  });

  it.each([
    ['is shorter than its header', Buffer.alloc(3)],
    ['has the wrong checksum', Buffer.alloc(100)],
  ])('is refused if a chunk of its snapshot %s', async (_, value) => {
    await build(true);
    await damage({ put: [[chunkKey(1, 1, 0), value]] }, 'snapshots');
    await expect(afterAllVerbs(dir, start)).rejects.toMatchObject({
      code: 'CORRUPT',
      message: expect.stringContaining('the snapshot at 5: chunk 0 is damaged'),
    });
  });

  it('is refused if its snapshot is shorter than the manifest says', async () => {
    await build(true);
    const manifest = seal([5, 2, encodeConfiguration(configuration), 1, 0, 100]);
    await damage({ put: [[manifestKey(1, 5, 2), manifest]] }, 'snapshots');
    await expect(afterAllVerbs(dir, start)).rejects.toMatchObject({
      code: 'CORRUPT',
      message: expect.stringContaining('the snapshot at 5: its length is wrong'),
    });
  });

  it('reports an entry that disappears after the start, and never skips it', async () => {
    await build(false);
    const opening = vi.spyOn(LevelDb, 'open');
    onTestFinished(() => opening.mockRestore());
    const directory = await DataDirectory.open(dir, options);
    try {
      const store = directory.logStore(1);
      await store.load(1e6);
      const database: LevelDb = await opening.mock.results[0]!.value;
      await database.batch([{ type: 'del', key: key(7) }], { sync: true });
      await expect(store.read(5, 1e6)).rejects.toMatchObject({
        code: 'CORRUPT',
        message: `${database.path}: entry 7 is missing`,
      });
    } finally {
      await directory.close();
    }
  });

  it('is refused if its identity file has an invalid term', async () => {
    await build(false);
    await writeSealedFile(path.join(dir, 'identity'), ['n1', null, 'a', 'two', null], {
      sync: false,
    });
    await expect(start()).rejects.toMatchObject({
      code: 'CORRUPT',
      message: `${path.join(dir, 'identity')} is damaged`,
    });
  });

  it("isn't given a new identity if all other files are lost", async () => {
    await build(false);
    for (const name of readdirSync(dir)) {
      if (name !== 'log') rmSync(path.join(dir, name), { recursive: true });
    }
    await expect(start()).rejects.toMatchObject({
      code: 'CORRUPT',
      message: `${dir} has data but no identity file`,
    });
    expect(readdirSync(dir)).toEqual(['log']);
  });

  it('requirement 6: a snapshot that holds the state of another index is refused', () => {
    const view = new StateMachine().openSnapshot();
    const restorer = new StateMachineRestorer();
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) restorer.chunk(chunk);
    view.close();
    expect(() => finishRestore(restorer, metaAt(5, 2))).toThrow(/holds the state at 0/);
  });
});
