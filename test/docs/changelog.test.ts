/** The changelog has an entry for the version that is being built. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { version } from '../../src/version.js';

const changelog = readFileSync(new URL('../../docs/changelog.md', import.meta.url), 'utf8');

it('begins with the version of package.json, and covers the last release too', () => {
  const versions = [...changelog.matchAll(/^## (\S+)/gm)].map(([, name]) => name!);
  expect(versions[0]).toBe(version);
  expect(versions).toHaveLength(2);
  for (const entry of changelog.split(/^## /m).slice(1)) {
    expect(entry).toMatch(/\n\*\*(New|Fixed)\*\*\n\n- /);
  }
});

it('has the date of each release', () => {
  const dates = [...changelog.matchAll(/^## \S+ ?(.*)$/gm)].map(([, date]) => date!);
  if (dates[0] === '(unreleased)') dates.shift();
  for (const date of dates) expect(date).toMatch(/^\(\d{4}-\d\d-\d\d\)$/);
  expect(dates).toEqual([...dates].sort().reverse());
});

it('begins each release with what is new, and what most users must do', () => {
  for (const entry of changelog.split(/^## /m).slice(1)) {
    const titles = [...entry.matchAll(/^\*\*(.+)\*\*$/gm)].map(([, title]) => title);
    expect(titles.slice(0, 2)).toEqual(['New', 'What you must do']);
  }
});
