/** The preview must list the keys that are then evicted, for every policy and limit. */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { inspectionLimits } from '../../../../src/features/inspection/limits.js';
import { newestLevel } from '../../../../src/levels.js';
import type { Previewed } from '../../../../src/statemachine/keyspace/eviction/eviction.js';
import { Keyspace } from '../../../../src/statemachine/keyspace/keyspace.js';
import { hashBytes } from '../../../../src/statemachine/keyspace/records/key-hash.js';
import type { PolicyName } from '../../../../src/statemachine/keyspace/state/policy-numbers.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { ascii, find, keyText, put, random, snapshot } from '../keyspace-helpers.js';

const FAR = 10 ** 9;
type Limit = 'maxmemory' | 'maxkeys';

function configure(keyspace: Keyspace, policy: PolicyName, limit: Limit, most: number): void {
  keyspace.configure({ maxmemory: 0, maxkeys: 0, policy, [limit]: most });
}

/**
 * Returns a keyspace after several rounds of eviction, with keys of various sizes and numbers of
 * reads.
 */
function filled(seed: number, policy: PolicyName, limit: Limit): Keyspace {
  const keyspace = new Keyspace();
  // Some seeds check the rules of earlier levels.
  if (seed % 4 !== 0 || policy.endsWith('-lru')) keyspace.level = newestLevel();
  const next = random(seed);
  const keys = 20 + next(400);
  const most = Math.ceil(keys / (1 + next(3)));
  configure(keyspace, policy, limit, limit === 'maxkeys' ? most : most * 200);
  for (let at = 0; at < keys * 6; at++) {
    const name = `k${next(keys)}`;
    const held = find(keyspace, name);
    const dueMs = next(9) === 0 ? 0 : (1 + next(3)) * FAR;
    if (held >= 0 && next(3) > 0) keyspace.uses.touch(held);
    else put(keyspace, name, new Uint8Array(4 + next(next(9) === 0 ? 900 : 200)), dueMs);
  }
  return keyspace;
}

/** Returns an array that receives the names of evicted keys, in order. */
function listen(keyspace: Keyspace): string[] {
  const evicted: string[] = [];
  keyspace.listen({
    changed: () => {},
    flushed: () => {},
    settled: () => {},
    removed: (bytes, start, end, why) => {
      if (why === 'evicted') evicted.push(Buffer.from(bytes.subarray(start, end)).toString());
    },
  });
  return evicted;
}

interface PreviewedKey extends Previewed {
  readonly name: string;
  readonly charge: number;
}

/** New keys that begin on probation, whether or not the duel detects a loop. */
const newNames = Array.from({ length: 1000 }, (_, at) => `n${at + 100}`).filter((name) => {
  const bytes = ascii(name);
  return hashBytes(bytes, 0, bytes.length) >>> 26 === 0;
});

function leaving(keyspace: Keyspace): PreviewedKey[] {
  return keyspace.limits.evictionPreview
    .next(inspectionLimits.previewKeysMax)
    .filter(({ leaves }) => leaves)
    .map((key) => {
      const { record: slot } = key;
      return { ...key, name: keyText(keyspace, slot), charge: keyspace.charge(slot) };
    });
}

const cases = (
  ['allkeys-tlru', 'volatile-tlru', 'tlru-due', 'allkeys-lru', 'volatile-lru'] as const
).flatMap((policy) => (['maxmemory', 'maxkeys'] as const).map((limit) => [policy, limit] as const));

describe.each(byTier({ quick: 1 }, cases))('under %s with %s', (policy, limit) => {
  const runs = { numRuns: byTier({ usual: 16, full: 400 }), seed: 5 };

  it('keys are evicted in the predicted order when a limit is lowered', { tags: 'release' }, () => {
    let seen = 0;
    const lowered = fc.property(fc.nat(), fc.integer({ min: 1, max: 9 }), (seed, tenths) => {
      const keyspace = filled(seed, policy, limit);
      const held = limit === 'maxkeys' ? keyspace.size : keyspace.usedBytes;
      configure(keyspace, policy, limit, Math.ceil((held * tenths) / 10));
      const rows = keyspace.limits.evictionPreview.next(inspectionLimits.previewKeysMax);
      const predicted = leaving(keyspace).map(({ name }) => name);
      const evicted = listen(keyspace);
      while (keyspace.workOwed) keyspace.advance(0);
      const both = Math.min(predicted.length, evicted.length);
      expect(evicted.slice(0, both)).toEqual(predicted.slice(0, both));
      if (rows.length < inspectionLimits.previewKeysMax) expect(both).toBe(evicted.length);
      seen += both;
    });
    fc.assert(lowered, runs);
    expect(seen).toBeGreaterThan(100);
  });

  it('keys are evicted in the predicted order when new keys are written', () => {
    let seen = 0;
    const replaced = fc.property(fc.nat(), (seed) => {
      const keyspace = filled(seed, policy, limit);
      configure(keyspace, policy, limit, keyspace[limit === 'maxkeys' ? 'size' : 'usedBytes']);
      const predicted = leaving(keyspace);
      const evicted = listen(keyspace);
      const some = predicted.slice(0, newNames.length);
      for (const [at, { charge }] of some.entries()) {
        const name = newNames[at]!;
        const value = new Uint8Array(charge - 56 - name.length);
        put(keyspace, name, value, policy === 'tlru-due' ? 0 : FAR);
      }
      expect(evicted).toEqual(some.map(({ name }) => name));
      seen += evicted.length;
    });
    fc.assert(replaced, runs);
    expect(seen).toBeGreaterThan(100);
  });
});

describe('the preview', () => {
  it('changes nothing, and gives a reason for each key', () => {
    const keyspace = filled(3, 'allkeys-tlru', 'maxkeys');
    const before = snapshot(keyspace);
    const rows = keyspace.limits.evictionPreview.next(inspectionLimits.previewKeysMax);
    keyspace.limits.evictionPreview.queues();
    expect(Buffer.concat(snapshot(keyspace)).equals(Buffer.concat(before))).toBe(true);
    for (const { leaves, why, uses } of rows) {
      if (why === 'unproven') expect([leaves, uses! < 2]).toEqual([true, true]);
      if (why === 'proven' || why === 'small') expect([leaves, uses! >= 2]).toEqual([false, true]);
    }
  });

  it('counts the keys that stay if there are many', () => {
    const keyspace = new Keyspace();
    configure(keyspace, 'allkeys-tlru', 'maxkeys', 1000);
    for (let at = 0; at < 1000; at++) keyspace.uses.touch(put(keyspace, `k${at}`));
    for (let at = 0; at < 1000; at++) keyspace.uses.touch(find(keyspace, `k${at}`));
    const rows = keyspace.limits.evictionPreview.next(5);
    expect(rows.map(({ leaves, why }) => [leaves, why])).toEqual([
      [false, 'proven'],
      [false, 'proven'],
      [false, 'proven'],
      [true, 'rounds-given'],
      [false, 'proven'],
    ]);
    expect(rows[3]!.alsoStay).toBe(agreedLimits.evictionStepsMax - 3);
  });

  it('is empty if no key can be evicted', () => {
    const keyspace = new Keyspace();
    put(keyspace, 'a');
    expect(keyspace.limits.evictionPreview.next(9)).toEqual([]);
    configure(keyspace, 'noeviction', 'maxkeys', 1);
    expect(keyspace.limits.evictionPreview.next(9)).toEqual([]);
  });

  it('reports the uses of the keys in each queue, also for many keys', () => {
    const keyspace = new Keyspace();
    for (let at = 0; at < 10_000; at++) {
      const slot = put(keyspace, `k${at}`, new Uint8Array(100));
      if (at % 4 === 0) keyspace.uses.touch(slot);
    }
    const { probation, main } = keyspace.limits.evictionPreview.queues();
    expect(probation.keys + main.keys).toBe(10_000);
    expect(probation.bytes / keyspace.usedBytes).toBeCloseTo(probation.keys / 10_000, 2);
    const [none, once] = probation.uses as [number, number];
    expect(once / (none + once)).toBeCloseTo(0.25, 1);
  });
});
