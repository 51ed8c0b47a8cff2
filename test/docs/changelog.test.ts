/** The changelog has an entry for the version that is being built. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { version } from '../../src/version.js';

const changelog = readFileSync(new URL('../../docs/changelog.md', import.meta.url), 'utf8');

it('begins with the version of package.json, and goes down to the first release', () => {
  const versions = [...changelog.matchAll(/^## (.*)$/gm)].map(([, name]) => name!);
  expect(versions[versions[0] === 'Unreleased' ? 1 : 0]).toBe(version);
  expect(versions.at(-1)).toBe('0.1.0');
  for (const entry of changelog.split(/^## /m).slice(1)) {
    expect(entry).toMatch(/\n\*\*(Added|Changed|Fixed)\*\*\n\n- /);
  }
});
