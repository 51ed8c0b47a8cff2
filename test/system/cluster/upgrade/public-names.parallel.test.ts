/**
 * What others rely on keeps its name. released-names.json holds the names of the newest release;
 * a run of this file with `REWRITE=1` writes it again for the next one.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { missingNames, publicNames } from './public-names.js';

const file = new URL('released-names.json', import.meta.url);

it('no released name of a setting, route, field, metric, command or export is gone', async () => {
  const present = await publicNames();
  for (const [list, names] of Object.entries(present)) {
    expect(names.length, `names found in the list ${list}`).toBeGreaterThan(5);
  }
  if (process.env.REWRITE === '1') writeFileSync(file, `${JSON.stringify(present, null, 2)}\n`);
  const released = JSON.parse(readFileSync(file, 'utf8'));
  expect(missingNames(released, present)).toEqual([]);
});
