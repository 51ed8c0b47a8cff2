// @module-tag system
/**
 * The same log must give the same state, whatever the time, environment and random numbers of the
 * process, and whatever the version of Node.js.
 */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { beforeAll, describe, expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { compiled } from '../../harness/processes/shared/compiled.js';
import { needs, otherNode } from '../../harness/processes/tools.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { LogMaker, writesOf } from '../../statemachine/log-maker.js';
import { scriptLog } from '../../statemachine/script-log.js';

interface Surroundings {
  readonly skewMs: number;
  readonly zone: string;
  readonly locale: string;
  readonly seed: number;
  /** Path of the program. By default it is the one that runs this test. */
  readonly node?: string;
}

const places: readonly [Surroundings, Surroundings, ...Surroundings[]] = [
  { skewMs: -3_600_000, zone: 'Asia/Tokyo', locale: 'de_DE.UTF-8', seed: 1 },
  { skewMs: 90_000_000, zone: 'America/Lima', locale: 'en_US.UTF-8', seed: 2 },
  { skewMs: 5000, zone: 'Asia/Kolkata', locale: 'tr_TR.UTF-8', seed: 3, node: otherNode },
];

/** Returns what the process reported about its environment, and its digests. */
async function replayIn(
  { skewMs, zone, locale, seed, node = process.execPath }: Surroundings,
  log: readonly Uint8Array[],
): Promise<{ saw: string; digests: string[] }> {
  const clock = new URL('skewed-clock.mjs', import.meta.url).href;
  const flags = [`--random-seed=${seed}`, `--hash-seed=${seed}`, '--import', clock];
  const file = compiled('test/statemachine/replay.js');
  const env = { ...process.env, SKEW_MS: String(skewMs), TZ: zone, LC_ALL: locale, LANG: locale };
  const child = spawn(node, [...flags, file, 'replay'], { env });
  child.stdin.end(log.map((entry) => `${Buffer.from(entry).toString('base64')}\n`).join(''));
  const [out, complaints] = await Promise.all([text(child.stdout), text(child.stderr)]);
  expect(complaints).toBe('');
  const [saw, ...digests] = out.trim().split('\n');
  return { saw: saw!, digests };
}

/** Returns the first index at which the digests differ, or -1 if there is none. */
function firstDifference(digests: readonly string[], found: readonly { digests: string[] }[]) {
  expect(found.map((each) => each.digests.length)).toEqual(found.map(() => digests.length));
  return digests.findIndex((digest, at) => found.some((each) => each.digests[at] !== digest));
}

const writes = writesOf(newestLevel()).sort();

describe('determinism', () => {
  beforeAll(() => needs('another Node.js'));

  it('processes with other versions, clocks, zones and seeds agree at each index', async () => {
    const maker = new LogMaker(newestLevel());
    maker.make();
    maker.completeWrites();
    expect([...maker.succeeded].sort()).toEqual(writes);
    const [, before, byCount, byMemory, byTime] = maker.evicted as [number, ...number[]];
    expect([before, byCount! > before!, byMemory! > byCount!, byTime! > byMemory!]).toEqual([
      0,
      true,
      true,
      true,
    ]);
    const log = maker.machine.entries;
    const found = await Promise.all(places.map((place) => replayIn(place, log)));
    const [left, right] = [found[0]!.saw.split(' '), found[1]!.saw.split(' ')];
    expect(Math.abs(Number(left[0]) - Number(right[0]))).toBeGreaterThan(80_000_000);
    expect(left[1]).not.toBe(right[1]);
    expect(left[2]).not.toBe(right[2]);
    const { digests } = maker;
    expect(new Set(digests).size).toBeGreaterThan(digests.length * 0.9);
    expect(firstDifference(digests, found), 'the first index with different digests').toBe(-1);
  });

  it(
    'so do they over generated scripts',
    async () => {
      const { log, digests } = scriptLog(byTier({ usual: 150, full: 5000 }));
      const found = await Promise.all(places.map((place) => replayIn(place, log)));
      expect(firstDifference(digests, found), 'the first index with different digests').toBe(-1);
      expect(new Set(digests).size).toBeGreaterThan(digests.length * 0.9);
    },
    byTier({ usual: 450_000, full: 3_600_000 }),
  );
});
