/** The garbage of a node stays small beside what it uses, without more collections than needed. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { BufferLimit, NearBound } from '../../cmd/garbage.js';
import { HeavyLoad } from '../../cmd/released-memory.js';

const MiB = 1024 * 1024;

it('collects young objects after 6 MiB of buffers, and then checks more often for a time', () => {
  let [buffers, collections, most] = [100, 0, 0];
  const limit = new BufferLimit(
    () => buffers * MiB,
    () => {
      buffers = 100;
      collections++;
    },
  );
  expect(limit.check()).toBe(100);
  for (let added = 0; added < 70; added++) {
    most = Math.max(most, ++buffers);
    limit.check();
    limit.check();
  }
  expect([collections, most]).toEqual([10, 107]);
  const pausesMs = Array.from({ length: 300 }, () => limit.check());
  expect([pausesMs[0], pausesMs.at(-1), collections]).toEqual([10, 100, 10]);
});

it.each([
  ['near the bound', 128, 340, false, 16, ['fixed', 'minor', 'minor', 'all']],
  ['with little space for young objects', 128, 340, false, 8, ['minor', 'minor', 'all']],
  ['further from the bound', 128, 320, false, 16, ['fixed']],
  ['far from the bound', 1024, 1400, false, 16, []],
  ['while the node is idle', 128, 340, true, 16, []],
  ['without a bound', 0, 340, false, 16, []],
])('saves as much memory as is needed %s', (_, maxmemory, resident, isIdle, young, expected) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let buffers = 0;
  const done: string[] = [];
  const nearBound = new NearBound({
    residentBytes: () => resident * MiB,
    bufferBytes: () => buffers * MiB,
    youngSpaceBytes: () => young * MiB,
    collect: (options) => done.push(options?.type ?? 'all'),
    letYoungSpaceGrow: (mayGrow) => done.push(mayGrow ? 'growing' : 'fixed'),
  });
  nearBound.check(maxmemory * MiB, isIdle);
  for (; buffers < 20; buffers++) vi.advanceTimersByTime(10);
  expect(done.splice(0)).toEqual(expected);
  nearBound.check(0, false);
  for (; buffers < 40; buffers++) vi.advanceTimersByTime(10);
  expect(done).toEqual(expected[0] === 'fixed' ? ['growing'] : []);
});

it.each([
  ['a second of full load with page faults', true, 5, [10]],
  ['no full load without them', true, 3, []],
  ['long values', false, 50, [1]],
  ['nothing else', false, 40, []],
])('released memory is kept from the first time of %s on', (_, isBusy, step, expected) => {
  const found: number[] = [];
  let check = 0;
  const load = new HeavyLoad(() => found.push(check));
  for (; check < 30; check++) load.check(isBusy, (check * step * MiB) / 4096);
  expect(found).toEqual(expected);
});
