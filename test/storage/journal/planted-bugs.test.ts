/** Each bug that is planted in the journal trips an assertion before any entry is lost. */
import { mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { LogStore } from '../../../src/ports.js';
import type { Entry } from '../../../src/raft/types.js';
import { DataDirectory } from '../../../src/storage/data-directory.js';
import { Journal } from '../../../src/storage/journal/journal.js';
import { blockBytes, type Generation } from '../../../src/storage/journal/journal-record.js';
import { JournalSize } from '../../../src/storage/journal/journal-size.js';
import type { Layout } from '../../../src/storage/layout.js';
import { LevelDbLogStore } from '../../../src/storage/leveldb/leveldb-log-store.js';
import { append, appendOnly, entryAt, metaAt } from '../../harness/conformance/log-store.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { type Inside, type Plant, replace } from '../../harness/sim/planted/plant.js';
import { copyStill } from '../copy-still.js';
import { memoryDir } from '../memory-dir.js';

const real = currentLimits();
let root: string;

beforeEach(() => {
  root = mkdtempSync(path.join(memoryDir, 'tgcache-planted-'));
  setLimits({
    journalBytes: 16 * blockBytes,
    journalBytesMax: 16 * blockBytes,
    journalMoveBytes: 2 * blockBytes,
    journalDelayMs: 2 ** 30,
    loadPeriodMs: 2 ** 30,
  });
});
afterEach(() => {
  setLimits(real);
  rmSync(root, { recursive: true });
});

/** Writes a log, and remembers which of its entries were acknowledged. */
class Writer {
  readonly acknowledged: Entry[] = [];
  private next = 1;
  private term = 1;

  constructor(private readonly log: LogStore) {}

  /** Takes the ring around several times, with each kind of write. */
  async run(): Promise<void> {
    await this.log.write(append([]));
    for (let round = 0; round < 4; round++) {
      for (let step = 0; step < 6; step++) await this.writeAtOnce(3000, 100, 5000);
      await this.writeAtOnce(20 * blockBytes);
      await this.writeAtOnce(100, 100, 100);
      await this.replaceLast();
      await this.log.compact(this.next - 3, metaAt(this.next - 3, this.term - 1));
    }
  }

  private async writeAtOnce(...sizes: number[]): Promise<void> {
    const writes = sizes.map(async (bytes) => {
      const entry = entryAt(this.next++, this.term, bytes);
      await this.log.write(appendOnly([entry]));
      this.acknowledged.push(entry);
    });
    await Promise.allSettled(writes);
    await Promise.all(writes);
  }

  private async replaceLast(): Promise<void> {
    this.acknowledged.pop();
    const hardState = { term: ++this.term, votedFor: null, commit: 0 };
    await this.log.write(append([], { hardState, truncateFrom: --this.next }));
  }
}

/** Returns the error that stopped the writer, after checking the log that a kill would leave. */
async function runAndKill(layout: Layout, plant: Plant): Promise<unknown> {
  const options = { nodeId: 'n1', durability: 'fsync', layout } as const;
  const [dir, killed] = [path.join(root, 'data'), path.join(root, 'killed')];
  const directory = await DataDirectory.open(dir, options);
  const log = directory.logStore(1);
  await log.load(1e9);
  const writer = new Writer(log);
  const removeBug = plant();
  const error = await writer.run().catch((cause: unknown) => cause);
  copyStill(dir, killed);
  removeBug();
  await directory.close();

  const restarted = await DataDirectory.open(killed, options);
  try {
    const { entries, beforeIndex } = await restarted.logStore(1).load(1e9);
    const outline = ({ index, term, data }: Entry) => [index, term, data.length];
    const promised = writer.acknowledged.filter(({ index }) => index > beforeIndex);
    expect(entries.slice(0, promised.length).map(outline)).toEqual(promised.map(outline));
  } finally {
    await restarted.close();
  }
  return error;
}

interface Bug {
  readonly plant: Plant;
  readonly layout: Layout;
  readonly assertion: string;
}

const bugs: Record<string, Bug> = {
  'a record wraps around without looking at the tail': {
    plant: replace(
      Journal,
      'offsetFor',
      () =>
        function (this: Inside, bytes: number) {
          if (bytes > this.size.length) return null;
          return this.head + bytes <= this.size.length ? this.head : 0;
        },
    ),
    layout: 'files',
    assertion: 'a write would overlap a kept record',
  },
  'a release is off by one': {
    plant: replace(
      Journal,
      'release',
      (release) =>
        function (this: Inside, through: number) {
          return release.call(this, through + 1);
        },
    ),
    layout: 'files',
    assertion: 'a record is released',
  },
  'unsynced batches are not flushed': {
    plant: replace(
      LevelDbLogStore,
      'addFlushed',
      () =>
        function (this: Inside, entries: Entry[]) {
          return this.add(entries, false);
        },
    ),
    layout: 'leveldb',
    assertion: 'a record is released before its entries are durable elsewhere',
  },
  'a write is reported without waiting for earlier ones': {
    plant: replace(
      Journal,
      'ended',
      () =>
        function end(this: Inside, write: Inside): void {
          // The disk finishes the oldest write last.
          const isOvertaken = write === this.writes[0] && this.writes.length > 1;
          if (isOvertaken) return void setImmediate(() => end.call(this, write));
          this.writes.splice(this.writes.indexOf(write), 1);
          write.record.durable = true;
          write.resolve();
        },
    ),
    layout: 'files',
    assertion: 'a write is reported before an earlier one',
  },
  'a truncation leaves the replaced entries valid': {
    plant: replace(
      Journal,
      'generationsAfter',
      (generationsAfter) =>
        function (this: Inside, through: number, salt: Uint8Array) {
          return generationsAfter.call(this, through + 1, salt);
        },
    ),
    layout: 'files',
    assertion: "the older generations don't end where the log is cut",
  },
  'a truncation forgets the older generations': {
    plant: replace(
      Journal,
      'generationsAfter',
      (generationsAfter) =>
        function (this: Inside, through: number, salt: Uint8Array): Generation[] {
          return generationsAfter.call(this, through, salt).slice(-1);
        },
    ),
    layout: 'files',
    assertion: "a kept record's generation is dropped",
  },
  'the file is shortened as soon as no long record is left': {
    plant: replace(
      JournalSize,
      'endExtension',
      () =>
        function (this: Inside) {
          if (!this.isExtended || this.kept.some(({ bytes }: Inside) => this.isLong(bytes))) return;
          this.extended = 0;
          this.startShortening();
        },
    ),
    layout: 'files',
    assertion: 'shortening the file would cut off a kept record',
  },
};

it.each(['leveldb', 'files'] as const)('no assertion fails without a bug (%s)', async (layout) => {
  expect(await runAndKill(layout, () => () => {})).toBeUndefined();
});

it.each(Object.entries(bugs))('no entry is lost if %s', async (_, { plant, layout, assertion }) => {
  expect(await runAndKill(layout, plant)).toMatchObject({
    code: 'INVARIANT',
    message: expect.stringContaining(assertion),
  });
});
