/** The log of changed keys: positions, limits, files, and what a restart keeps. */
import { afterEach, expect, it } from 'vitest';
import { endOf, KeyLog, type KeyLogCursor } from '../../../src/features/links/key-log.js';
import { RecordKind } from '../../../src/features/links/key-record.js';
import { linkLimits } from '../../../src/features/links/limits.js';
import type { ChangeFiles } from '../../../src/storage/change-files.js';

class Files implements ChangeFiles {
  readonly all = new Map<number, Buffer>();
  error: Error | null = null;

  async list() {
    const all = [...this.all].map(([file, { length }]) => ({ file, bytes: length }));
    return all.sort((one, other) => one.file - other.file);
  }

  async read(file: number, bytesMax?: number) {
    if (this.error !== null) throw this.error;
    return Buffer.from(this.all.get(file)!.subarray(0, bytesMax));
  }

  async append(file: number, bytes: Uint8Array) {
    if (this.error !== null) throw this.error;
    this.all.set(file, Buffer.concat([this.all.get(file) ?? Buffer.alloc(0), bytes]));
  }

  async remove(file: number) {
    this.all.delete(file);
  }
}

const files = new Files();
const errors: unknown[] = [];
const newLog = () => new KeyLog(files, (error) => errors.push(error));
afterEach(() => {
  files.all.clear();
  files.error = null;
  errors.length = 0;
});

function add(log: KeyLog, index: number, key: string, members: readonly string[] = []): void {
  const kind = members.length > 0 ? RecordKind.members : RecordKind.key;
  const bytes = Buffer.from(key);
  const change = { kind, database: 0, bytes, start: 0, end: bytes.length };
  log.add(index, { ...change, members: members.map((member) => Buffer.from(member)) });
}

async function read(cursor: KeyLogCursor | null): Promise<string[]> {
  const found: string[] = [];
  await cursor!.load();
  for (;;) {
    const { record } = cursor!;
    if (cursor!.next()) {
      const key = record.bytes.toString('latin1', record.keyStart, record.keyEnd);
      found.push([key, ...record.members()].join('+'));
    } else if (cursor!.needsLoad) await cursor!.load();
    else return found;
  }
}

it('returns the changes after a position, and counts equal ones in a row once', async () => {
  const log = newLog();
  add(log, 5, 'a');
  add(log, 5, 'a');
  add(log, 5, 'b', ['m', 'n']);
  add(log, 6, 'b');
  add(log, 7, 'b');
  expect(await read(log.after(endOf(0)))).toEqual(['a', 'b+m+n', 'b', 'b']);
  expect(await read(log.after({ index: 5, ordinal: 1 }))).toEqual(['b+m+n', 'b', 'b']);
  const cursor = log.after(endOf(6));
  expect(await read(cursor)).toEqual(['b']);
  add(log, 8, 'c');
  expect(await read(cursor)).toEqual(['c']);
  log.restart(endOf(9));
  expect(cursor!.isLost).toBe(true);
  expect(log.after(endOf(8))).toBeNull();
});

it('reads old changes from files, and deletes the oldest ones', { tags: 'release' }, async () => {
  const log = newLog();
  const long = 'x'.repeat(linkLimits.linkSegmentBytes / 2);
  const count = 2 * linkLimits.linkSegmentsInMemory + 10;
  const first = log.after(endOf(0));
  for (let index = 1; index <= count; index++) {
    add(log, index, `${index} ${long}`);
    await log.store(index);
  }
  expect(files.all.size).toBeGreaterThan(linkLimits.linkSegmentsInMemory);
  const found = await read(first);
  expect(found.map((key) => Number.parseInt(key, 10))).toEqual(
    Array.from({ length: count }, (_, at) => at + 1),
  );
  const limit = Object.getOwnPropertyDescriptor(linkLimits, 'linkLogBytesMax')!;
  Object.defineProperty(linkLimits, 'linkLogBytesMax', {
    ...limit,
    value: 4 * linkLimits.linkSegmentBytes,
  });
  await log.store(count + 1);
  Object.defineProperty(linkLimits, 'linkLogBytesMax', limit);
  expect(log.after(endOf(1))).toBeNull();
  expect(log.after(endOf(count - 1))).not.toBeNull();
  expect(files.all.size).toBeLessThan(8);
});

it('does not append to a file whose beginning is torn', async () => {
  const first = newLog();
  add(first, 3, 'a');
  await first.store(3);
  files.all.set(Math.max(...files.all.keys()) + 1, Buffer.alloc(5));
  const second = newLog();
  await second.open();
  add(second, 4, 'b');
  await second.store(4);
  const third = newLog();
  await third.open();
  expect(third.through).toBe(4);
  expect(await read(third.after(endOf(0)))).toEqual(['a', 'b']);
});

it('continues after a restart at the last mark', async () => {
  const log = newLog();
  add(log, 3, 'a');
  await log.store(7);
  add(log, 8, 'b');
  await log.store(7);
  const next = newLog();
  await next.open();
  expect(next.through).toBe(7);
  add(next, 8, 'b');
  add(next, 9, 'c');
  await next.store(9);
  expect(await read(next.after(endOf(2)))).toEqual(['a', 'b', 'c']);
  const last = newLog();
  await last.open();
  expect(last.through).toBe(9);
  expect(await read(last.after(endOf(2)))).toEqual(['a', 'b', 'c']);
});

it('records an entry again if only a part of it was stored', async () => {
  const log = newLog();
  add(log, 3, 'a');
  await log.store(7);
  const long = 'x'.repeat(linkLimits.linkSegmentBytes / 2);
  const names = ['b', 'c', 'd', 'e', 'f'];
  for (const name of names) add(log, 8, name + long);
  // Written without a mark, as the entry is not complete.
  await log.store(7);
  expect(files.all.size).toBeGreaterThan(2);
  const next = newLog();
  await next.open();
  expect(next.through).toBe(7);
  for (const name of names) add(next, 8, name + long);
  const found = await read(next.after(endOf(2)));
  expect(found.map((key) => key[0])).toEqual(['a', ...names]);
});

it('works without its files when they fail', async () => {
  const log = newLog();
  add(log, 1, 'a');
  files.error = new Error('the disk is full');
  await log.store(1);
  await log.store(2);
  expect(errors).toEqual([files.error]);
  add(log, 3, 'b');
  expect(await read(log.after(endOf(0)))).toEqual(['a', 'b']);
});
