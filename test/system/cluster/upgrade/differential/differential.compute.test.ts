/** The same programs behave alike with the previous release's library and with the current one. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { afterAll, describe, expect, it } from 'vitest';
import * as current from '../../../../../src/client/index.js';
import { KeyvStore } from '../../../../../src/client/keyv/keyv-store.js';
import { Lock } from '../../../../../src/client/locks/lock.js';
import { Locks } from '../../../../../src/client/locks/locks.js';
import { NearCache } from '../../../../../src/client/near/near-cache.js';
import { takeWarnings } from '../../../../client/application.js';
import { ClientProject } from '../../../client/client-project.js';
import { loadReleasedLibrary } from '../releases.js';
import type { Library } from './application.js';
import { type Observations, observe } from './observe.js';
import { programs } from './programs.js';
import { withoutReviewed } from './reviewed.js';
import { situations } from './situations.js';

const project = new ClientProject();
afterAll(() => project.remove());
await project.install('keyv@6');
const { Keyv: Keyv6 } = createRequire(`${project.dir}/`)('keyv');

const read = (name: string) => readFileSync(new URL(name, import.meta.url), 'utf8');

const libraries = { previous: loadReleasedLibrary<Library>(), current };
const isGate = process.env.TESTS === 'system';
const chosen = isGate ? ['network outage', 'shutdown'] : Object.keys(situations);
const observed = new Map<string, Observations>();

function findDifferences(): string[] {
  return chosen.flatMap((situation) => {
    const [before, after] = Object.keys(libraries).map(
      (name) => observed.get(`${name} ${situation}`)!,
    );
    return [...before!]
      .filter(([name, value]) => value !== after!.get(name))
      .map(([name, value]) => `${name} ${value} => ${after!.get(name)}`);
  });
}

describe.each(Object.entries(libraries))('with the %s library', (name, library) => {
  it.each(chosen)('all programs finish: %s', async (situation) => {
    takeWarnings();
    observed.set(`${name} ${situation}`, await observe(library, Keyv6, situation));
  });
});

it('every difference from the last release has been reviewed', () => {
  expect(withoutReviewed(findDifferences())).toEqual([]);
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
