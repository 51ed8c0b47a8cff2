/** The gate shows that other unusual paths work, because it runs `npm test` in one. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { compiled } from '../harness/processes/shared/compiled.js';

it.each([
  ['test', 'C#', '#'],
  ['test', '100%', '%'],
  ['test', '12:30', ':'],
  ['start', 'why?', '?'],
])('npm %s in the directory %s says what to rename', (mode, name, character) => {
  const parent = mkdtempSync(path.join(tmpdir(), 'tgcache-prepare-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const clone = path.join(parent, name, 'tgcache');
  for (const dir of ['cmd', 'src/features']) mkdirSync(path.join(clone, dir), { recursive: true });
  for (const script of readdirSync(compiled('../cmd')).filter((each) => each.endsWith('.mjs'))) {
    writeFileSync(path.join(clone, 'cmd', script), readFileSync(compiled(`../cmd/${script}`)));
  }
  const options = { cwd: clone, encoding: 'utf8' } as const;
  const { status, stderr } = spawnSync(process.execPath, ['cmd/prepare.mjs', mode], options);
  expect(status).toBe(1);
  expect(stderr).toContain(
    `can't handle the "${character}" in the path of this clone. Rename the directory "${name}"`,
  );
});
