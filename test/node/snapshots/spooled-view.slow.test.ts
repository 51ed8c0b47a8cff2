/** Snapshots that are slower than the writes of clients. */

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { MiB } from '../../../src/limits.js';
import { SpooledView } from '../../../src/node/snapshots/spooled-view.js';
import { MemorySnapshotStore } from '../../harness/in-memory/memory-snapshot-store.js';
import { pass, type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { SimSnapshotStore } from '../../harness/sim/sim-disk.js';

const keys = Array.from({ length: 40 }, (_, at) => `key:${at}`);
const valueBytes = 10_000;
let node: ScenarioNode;
let openStore: () => void;

beforeEach(async () => {
  node = await startNode({ maxmemory: '10mb', 'maxmemory-policy': 'allkeys-tlru' });
  vi.spyOn(node.parts.memory, 'cowBytesMax', 'get').mockReturnValue(4 * valueBytes);
  for (const key of keys) await node.command('SET', key, 'v'.repeat(valueBytes));
  const opened = new Promise<void>((resolve) => {
    openStore = resolve;
  });
  const { stage } = SimSnapshotStore.prototype;
  vi.spyOn(SimSnapshotStore.prototype, 'stage').mockImplementation(async function (
    this: SimSnapshotStore,
    meta,
  ) {
    const writer = await stage.call(this, meta);
    let count = 0;
    // The store reads its third chunk only when the test lets it.
    const write = async (chunk: Uint8Array) => {
      if (++count === 3) await opened;
      await writer.write(chunk);
    };
    return { ...writer, write };
  });
});
afterEach(() => vi.restoreAllMocks());

/** Changes all values while the store hangs. Returns the reply to SAVE and what was copied. */
async function saveSlowly() {
  const saved = (await node.connect()).reply('SAVE');
  await pass(100);
  for (const key of keys) await node.command('APPEND', key, 'w'.repeat(valueBytes));
  for (const key of keys) await node.command('SET', `new:${key}`, 'n'.repeat(valueBytes));
  const { cowBytesTotal: copiedBytes } = node.machine.keyspace.stats;
  openStore();
  return { reply: await saved, copiedBytes };
}

async function expectWholeAfterCrash(): Promise<void> {
  node.crash();
  await node.start();
  const value = 'v'.repeat(valueBytes) + 'w'.repeat(valueBytes);
  expect(await node.command('MGET', ...keys)).toEqual(keys.map(() => value));
}

it('copies little, and has the state of its beginning', async () => {
  const { reply, copiedBytes } = await saveSlowly();
  expect(reply).toBe('OK');
  expect(copiedBytes).toBeLessThan((keys.length * valueBytes) / 2);
  await expectWholeAfterCrash();
});

it('stays in memory if the disk has no space for a spool', async () => {
  vi.spyOn(SimSnapshotStore.prototype, 'openSpool').mockRejectedValue(new Error('no space'));
  const { reply, copiedBytes } = await saveSlowly();
  expect(reply).toBe('OK');
  expect(copiedBytes).toBeGreaterThan(keys.length * valueBytes);
  expect(JSON.stringify(node.log)).toContain('will use more memory');
  await expectWholeAfterCrash();
});

it('fails alone if its spool does', async () => {
  const remove = vi.fn(async () => {});
  const add = () => {
    throw new Error('the disk is full');
  };
  const spool = { add, remove, read: vi.fn() };
  vi.spyOn(MemorySnapshotStore.prototype, 'openSpool').mockResolvedValue(spool);
  expect((await saveSlowly()).reply).toBeInstanceOf(Error);
  expect(JSON.stringify(node.log)).toContain('the disk is full');
  expect(remove).toHaveBeenCalledOnce();
  expect(await node.command('SAVE')).toBe('OK');
  await expectWholeAfterCrash();
});

it('holds entries back while the data changes faster than a slow spool can follow', async () => {
  const chunk = new Uint8Array(MiB);
  let [left, changed, nowMs] = [1000, 0, 0];
  const due: (() => void)[] = [];
  const add = () => {
    nowMs += 10;
  };
  const view = new SpooledView({
    view: { next: () => (left-- > 0 ? chunk : null), close() {}, giveBack: () => false },
    clock: { nextIteration: (run) => due.push(run), monotonicMs: () => nowMs },
    openSpool: async () => ({ add, read: vi.fn(), remove: vi.fn() }),
    changedBytes: () => changed * MiB,
    changedBytesMax: 100 * MiB,
    viewBytes: 1000 * MiB,
  });
  while (left >= 0) {
    if (!view.isBehind) changed += 2;
    view.check();
    for (const run of due.splice(0)) run();
    await Promise.resolve();
  }
  expect(changed).toBeLessThan(110);
  expect(view.isBehind).toBe(false);
});

it.each([
  [6, false],
  [30, true],
])('after one entry has changed %i of 8 MiB, holding the next one is %s', (changed, isHeld) => {
  const view = new SpooledView({
    view: { next: () => new Uint8Array(MiB), close() {}, giveBack: () => false },
    clock: { nextIteration: () => {}, monotonicMs: () => 0 },
    openSpool: () => new Promise(() => {}),
    changedBytes: () => changed * MiB,
    changedBytesMax: 8 * MiB,
    viewBytes: 300 * MiB,
  });
  view.check();
  expect(view.isBehind).toBe(isHeld);
});

it.each([
  [1, false],
  [30, true],
])('holding an entry of %i MiB until an unchanged view is spooled is %s', async (size, isHeld) => {
  let left = 300;
  const due: (() => void)[] = [];
  const view = new SpooledView({
    view: {
      next: () => (left-- > 0 ? new Uint8Array(MiB) : null),
      close() {},
      giveBack: () => false,
    },
    clock: { nextIteration: (run) => due.push(run), monotonicMs: () => 0 },
    openSpool: async () => ({ add() {}, read: vi.fn(), remove: vi.fn() }),
    changedBytes: () => 0,
    changedBytesMax: 8 * MiB,
    viewBytes: 300 * MiB,
  });
  while (view.mustDelayEntry(size * MiB)) {
    for (const run of due.splice(0)) run();
    await Promise.resolve();
  }
  expect(left <= 0).toBe(isHeld);
});
