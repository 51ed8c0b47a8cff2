/** The same programs behave alike with the released libraries and with the current one. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { afterAll, describe, expect, it } from 'vitest';
import * as current from '../../../../../src/client/index.js';
import { KeyvStore } from '../../../../../src/client/keyv/keyv-store.js';
import { Lock } from '../../../../../src/client/locks/lock.js';
import { Locks } from '../../../../../src/client/locks/locks.js';
import { NearCache } from '../../../../../src/client/near/near-cache.js';
import { version } from '../../../../../src/version.js';
import { takeWarnings } from '../../../../client/application.js';
import { ClientProject } from '../../../client/client-project.js';
import { loadReleasedLibrary, releases } from '../releases.js';
import type { Library } from './application.js';
import { type Observations, observe } from './observe.js';
import { programs } from './programs.js';
import { isAfter, withoutReviewed } from './reviewed.js';
import { situations } from './situations.js';

const project = new ClientProject();
afterAll(() => project.remove());
await project.install('keyv@6');
const { Keyv: Keyv6 } = createRequire(`${project.dir}/`)('keyv');

const read = (name: string) => readFileSync(new URL(name, import.meta.url), 'utf8');

/** Earlier releases have no Keyv store. */
const baselines = releases.map(([name]) => name).filter((name) => isAfter(name, '0.8.0'));
const libraries = new Map<string, Library>([
  ...baselines.map((name) => [name, loadReleasedLibrary<Library>(name)] as const),
  [version, current],
]);
const isGate = process.env.TESTS === 'system';
const chosen = isGate ? ['network outage', 'shutdown'] : Object.keys(situations);
const observed = new Map<string, Observations>();

function findDifferences(older: string, newer: string): string[] {
  return chosen.flatMap((situation) => {
    const [before, after] = [older, newer].map((name) => observed.get(`${name} ${situation}`)!);
    return [...before!]
      .filter(([name, value]) => value !== after!.get(name))
      .map(([name, value]) => `${name} ${value} => ${after!.get(name)}`);
  });
}

function findUnexplained(older: string, newer: string): string[] {
  return withoutReviewed(findDifferences(older, newer), older, newer);
}

describe.each([...libraries])('with the library of %s', (name, library) => {
  it.each(chosen)('all programs finish: %s', async (situation) => {
    takeWarnings();
    observed.set(`${name} ${situation}`, await observe(library, Keyv6, situation));
  });
});

it.each(baselines)('every difference from %s has been reviewed', (release) => {
  expect(findUnexplained(release, version)).toEqual([]);
});

// The gate doesn't build this release.
const beforeRegressions = baselines.filter((name) => name === '0.9.0');
it.each(beforeRegressions)('finds the regressions between %s and 0.10.0', (release) => {
  const found = findUnexplained(release, '0.10.0').join('\n');
  expect(found).toContain('worker.blPop returns 1 => 0');
  expect(found).toMatch(/get of a large value returns .* => 'TIMEOUT'/);
  expect(found).toMatch(/frozen leader.* Keyv.get returns '1' => undefined/);
  expect(found).toContain("StrictKeyv.has returns 'TIMEOUT' => false");
  expect(found).toMatch(/shutdown.* Keyv.set stores .* => nothing/);
  expect(found).toMatch(/Keyv6.namespace a and none returns \[ 0.* => \[ 1/);
});

const beforeStalls = baselines.filter((name) => name === '0.11.0');
it.each(beforeStalls)('finds the regressions between %s and 0.12.0', (release) => {
  const found = findUnexplained(release, '0.12.0').join('\n');
  expect(found).toMatch(/stalled upload.* a large value returns 'OK' => 'UNCERTAIN'/);
  expect(found).toContain("MixedStrictKeyv.has returns 'TIMEOUT' => false");
  expect(found).toContain('lists its methods returns true => false');
});

it('each released method of near caches, locks and the Keyv store has a program', () => {
  const released = Object.values(JSON.parse(read('../released-names.json'))).flat();
  const methods = Object.entries({ NearCache, Locks, Lock, KeyvStore })
    .flatMap(([type, { prototype }]) =>
      Object.entries(Object.getOwnPropertyDescriptors(prototype))
        .filter(([, { value }]) => typeof value === 'function')
        .map(([name]) => `${type}.${name}`),
    )
    .filter((name) => released.includes(name));
  expect(methods).toContain('NearCache.get');
  expect(methods.filter((name) => !programs.has(name.replace('KeyvStore', 'Keyv')))).toEqual([]);
});
