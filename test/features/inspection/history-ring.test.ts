import { describe, expect, it } from 'vitest';
import {
  HistoryRing,
  type RecordedEvent,
} from '../../../src/features/inspection/key-history/history-ring.js';
import { inspectionLimits } from '../../../src/features/inspection/limits.js';

const change = (hash: number, index: number, timeMs: number): RecordedEvent => ({
  hash,
  tail: -7,
  database: 15,
  index,
  ordinal: 1,
  timeMs,
  event: 120,
  command: 1000,
  isNew: true,
  sender: 77,
  node: 255,
});

describe('the ring of changes', () => {
  it('returns all parts of a change', () => {
    const ring = new HistoryRing(8);
    ring.add(change(-5, 3, 1000));
    ring.add({ ...change(-5, 3, 1000), isNew: false, ordinal: 2 });
    ring.add(change(6, 4, 2000));
    const both = [{ ...change(-5, 3, 1000), isNew: false, ordinal: 2 }, change(-5, 3, 1000)];
    expect(ring.find(-5, -7, 15, 10)).toEqual(both);
    expect(ring.find(-5, -7, 15, 1)).toEqual(both.slice(0, 1));
    expect(ring.find(-5, -7, 14, 10)).toEqual([]);
    expect(ring.sinceMs).toBe(0);
  });

  it('replaces the oldest change, and knows since when it is complete', () => {
    const ring = new HistoryRing(4);
    for (let at = 1; at <= 6; at++) ring.add(change(at, at, at * 1000));
    expect(ring.find(2, -7, 15, 10)).toEqual([]);
    expect(ring.find(3, -7, 15, 10)).toEqual([change(3, 3, 3000)]);
    expect(ring.sinceMs).toBe(3000);
    ring.missedUntil(5500);
    expect(ring.sinceMs).toBe(5500);
  });

  it('keeps all changes while it grows to its capacity', () => {
    const ring = new HistoryRing(8192);
    for (let at = 1; at <= 8193; at++) ring.add(change(at, at, at * 1000));
    for (const at of [2, 1024, 1025, 4096, 4097, 8192, 8193]) {
      expect(ring.find(at, -7, 15, 10)).toEqual([change(at, at, at * 1000)]);
    }
    expect(ring.find(1, -7, 15, 10)).toEqual([]);
  });

  it('keeps the entries of its changes if there are far fewer of them', { tags: 'release' }, () => {
    const ring = new HistoryRing(8192);
    const changeAt = (at: number) => change(at, at >> 3, (at >> 3) * 1000);
    for (let at = 0; at < 70_000; at++) {
      ring.add(changeAt(at));
      const oldest = Math.max(0, at - 8191);
      if (at % 1000 === 0) expect(ring.find(oldest, -7, 15, 10)).toEqual([changeAt(oldest)]);
    }
  });

  it('forgets changes that were undone', () => {
    const ring = new HistoryRing(4);
    for (let at = 1; at <= 3; at++) ring.add(change(at, at, at * 1000));
    const { total } = ring;
    for (let at = 1; at <= 2; at++) ring.add(change(at, 4, 4000));
    ring.forgetAfter(total);
    const found = [1, 2, 3].map((hash) => ring.find(hash, -7, 15, 10).length);
    expect(found).toEqual([0, 1, 1]);
    expect(ring.ofNodeAfter(255, 0, 10).map(({ index }) => index)).toEqual([3, 2]);
  });

  it('leaves out changes that would only displace recent ones', () => {
    const ring = new HistoryRing(4);
    for (let at = 1; at <= 4; at++) {
      expect(ring.takes(1000)).toBe(true);
      ring.add(change(at, at, 1000));
    }
    const soonMs = 1000 + inspectionLimits.keyHistorySpanMs - 1;
    expect(ring.takes(soonMs)).toBe(false);
    expect(ring.sinceMs).toBe(soonMs);
    expect(ring.takes(soonMs + 1)).toBe(true);
  });
});
