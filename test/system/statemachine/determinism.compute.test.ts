/**
 * The same log must give the same replies, counts and state on every replica, whatever its time,
 * environment, random numbers and Node.js version, and whatever else it has done in between.
 */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { beforeAll, describe, expect, it } from 'vitest';
import { Level, newestLevel } from '../../../src/levels.js';
import { subcommandsOf } from '../../../src/server/command-table.js';
import { fullName } from '../../../src/statemachine/api/specs.js';
import { compiled } from '../../harness/processes/shared/compiled.js';
import { needs, otherNode } from '../../harness/processes/tools.js';
import { startRealNode } from '../../harness/scenario/real-node.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { LogMaker, writesOf } from '../../statemachine/log-maker.js';
import { MixedLog } from '../../statemachine/mixed-log.js';
import { type Observation, Replica, type replicaKinds } from '../../statemachine/replicas.js';
import { scriptLog } from '../../statemachine/script-log.js';

interface Surroundings {
  readonly kind: keyof typeof replicaKinds;
  readonly skewMs: number;
  readonly zone: string;
  readonly locale: string;
  readonly seed: number;
  /** Path of the program. By default it is the one that runs this test. */
  readonly node?: string;
}

const environments: readonly [Surroundings, Surroundings, ...Surroundings[]] = [
  { kind: 'restoring', skewMs: -3_600_000, zone: 'Asia/Tokyo', locale: 'de_DE.UTF-8', seed: 1 },
  { kind: 'recovering', skewMs: 90_000_000, zone: 'America/Lima', locale: 'en_US.UTF-8', seed: 2 },
  {
    kind: 'plain',
    skewMs: 5000,
    zone: 'Asia/Kolkata',
    locale: 'tr_TR.UTF-8',
    seed: 3,
    node: otherNode,
  },
];

/** Returns what the process reported about its environment, and about each entry. */
async function replayIn(
  { kind, skewMs, zone, locale, seed, node = process.execPath }: Surroundings,
  log: readonly Uint8Array[],
): Promise<{ saw: string; observations: Observation[] }> {
  const clock = new URL('skewed-clock.mjs', import.meta.url).href;
  const flags = [`--random-seed=${seed}`, `--hash-seed=${seed}`, '--import', clock];
  const file = compiled('test/statemachine/replay.js');
  const env = { ...process.env, SKEW_MS: String(skewMs), TZ: zone, LC_ALL: locale, LANG: locale };
  const child = spawn(node, [...flags, file, kind], { env });
  child.stdin.end(log.map((entry) => `${Buffer.from(entry).toString('base64')}\n`).join(''));
  const [out, complaints] = await Promise.all([text(child.stdout), text(child.stderr)]);
  expect(complaints).toBe('');
  const [saw, ...lines] = out.trim().split('\n');
  return { saw: saw!, observations: lines.map((line) => JSON.parse(line)) };
}

/**
 * Replays the log in each environment, and fails at the first entry that differs. What `expected`
 * leaves out is compared with the last environment.
 */
async function expectAgreement(
  log: readonly Uint8Array[],
  expected: readonly Partial<Observation>[],
) {
  const found = await Promise.all(environments.map((environment) => replayIn(environment, log)));
  expect(expected).toHaveLength(log.length);
  for (const { observations } of found) expect(observations).toHaveLength(log.length);
  for (const [at, entry] of log.entries()) {
    const wanted = { ...found.at(-1)!.observations[at]!, ...expected[at] };
    const text = JSON.stringify(Buffer.from(entry.subarray(0, 400)).toString('latin1'));
    for (const [nth, { kind }] of environments.entries()) {
      const what = `entry ${at + 1} on the ${kind} replica: ${text}`;
      const reply = kind === 'recovering' ? null : wanted.reply;
      expect(found[nth]!.observations[at], what).toEqual({ ...wanted, reply });
    }
  }
  return found;
}

const asObservations = (digests: readonly string[]) => digests.map((digest) => ({ digest }));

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
    const { digests } = maker;
    const found = await expectAgreement(maker.machine.entries, asObservations(digests));
    const [left, right] = [found[0]!.saw.split(' '), found[1]!.saw.split(' ')];
    expect(Math.abs(Number(left[0]) - Number(right[0]))).toBeGreaterThan(80_000_000);
    expect(left[1]).not.toBe(right[1]);
    expect(left[2]).not.toBe(right[2]);
    expect(new Set(digests).size).toBeGreaterThan(digests.length * 0.9);
  });

  // The lower levels matter because stored logs are replayed at them.
  const levels = [newestLevel(), Level.fixedJsonSortCost - 1, 11, 10, 9];
  const seeds = Array.from({ length: byTier({ usual: 1, full: 4 }) }, (_, at) => at + 1);
  const runs = seeds.flatMap((seed) =>
    levels.slice(0, byTier({ usual: 2, full: 5 })).map((level) => [level, seed] as const),
  );

  it.for(runs)(
    'so do they over all commands, users, sessions, links and shards at level %i, seed %i',
    async ([level, seed], { onTestFinished }) => {
      // The log is first applied with the permission checks of a running node.
      const node = await startRealNode();
      onTestFinished(() => node.stop());
      const allNames = node.server.table.all.flatMap((spec) => [spec, ...subcommandsOf(spec)]);
      const replica = new Replica(node.machine.scripts.host);
      const log = new MixedLog(replica, allNames.map(fullName), level, seed + 100 * level);
      log.make(byTier({ usual: 1200, full: 6000 }));
      expect(log.specs.map(fullName).filter((name) => !log.succeeded.has(name))).toEqual([]);
      const replies = log.observations.map(({ reply }) => reply).join('');
      for (const part of ['The user executing', 'NOTHOME', 'MOVED', 'another shard claims'])
        expect(replies.includes(part), `a reply with '${part}'`).toBe(true);
      await expectAgreement(log.entries, log.observations);
    },
  );

  it(
    'so do they over generated scripts',
    async () => {
      const { log, digests } = scriptLog(byTier({ usual: 150, full: 5000 }));
      await expectAgreement(log, asObservations(digests));
      expect(new Set(digests).size).toBeGreaterThan(digests.length * 0.9);
    },
    byTier({ usual: 450_000, full: 3_600_000 }),
  );
});
