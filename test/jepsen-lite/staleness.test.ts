/** The judge of near caches, on histories that are known to be right or wrong. */
import { describe, expect, it } from 'vitest';
import { type Given, tooOld } from '../../jepsen-lite/applications/staleness.js';
import { Recorder } from '../../jepsen-lite/recorder.js';

const ms = 1e6;

/** Operations on one key, by the times in ms at which they were sent and answered. */
function history(...operations: [f: string, a: string | null, call: number, ret: number | null][]) {
  const recorder = new Recorder();
  for (const [f, a, call, ret] of operations) {
    const times = { call: call * ms, ret: (ret ?? call) * ms };
    const argument = a === null ? {} : { a };
    const result = ret === null ? { st: 'unknown' as const } : { st: 'ok' as const, r: null };
    recorder.add({ p: 0, k: 'k', f, ...argument, ...times, ...result });
  }
  return recorder.operations;
}

/** Asked for at that time, when it might be a second old. */
const given = (version: number | null, at: number): Given => ({
  key: 'k',
  version,
  askedAt: at * ms,
  givenAt: at * ms,
  ageMs: 1000,
  by: 'get',
});

const plain = history(['write', '1', 0, 10], ['write', '2', 100, 110]);
const deleted = history(['write', '1', 0, 10], ['del', null, 100, 110]);
const ending = history(['write', '1', 0, 10], ['expiring', '2', 100, 110]);
const looked = history(['expiring', '1', 0, 10], ['look', null, 100, 110]);
const unknown = history(['write', '1', 0, null], ['write', '2', 100, 110]);
const unknownEnd = history(['del', null, 0, null], ['write', '2', 100, 110]);

describe('a near cache may return', () => {
  it.each([
    ['the newest value', plain, 2, 5000],
    ['an old value for as long as promised', plain, 1, 1110 - 1],
    ['a value before its write was acknowledged', plain, 2, 105],
    ['no value before the first write is old enough', plain, null, 900],
    ['no value after a deletion', deleted, null, 5000],
    ['no value if the key may have expired', ending, null, 5000],
    ['a value whose write had an unknown outcome', unknown, 1, 5000],
    ['no value if a deletion with an unknown outcome may follow', unknownEnd, null, 5000],
  ])('%s', (_, operations, version, at) => {
    expect(tooOld(operations, [given(version, at)])).toEqual([]);
  });
});

describe('a near cache must not return', () => {
  it.each([
    ['an old value for longer than promised', plain, 1, 1110, '2 was written 1000 ms before'],
    ['a deleted value', deleted, 1, 1200, 'the key was deleted 1090 ms before'],
    ['a value that its writer did not find', looked, 1, 1200, 'the key was deleted 1090 ms before'],
    ['no value for an existing key', plain, null, 1200, 'nothing, though 2 was written'],
    ['a version that was never written', plain, 3, 200, '3, which was never written'],
  ])('%s', (_, operations, version, at, text) => {
    expect(tooOld(operations, [given(version, at)]).join()).toContain(text);
  });

  it('no value for an existing key, unless keys are evicted', () => {
    expect(tooOld(plain, [given(null, 5000)], true)).toEqual([]);
  });
});
