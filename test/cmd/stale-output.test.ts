/** A package contains no compiled files whose source is gone. */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const script = new URL('../../cmd/stale-output.mjs', import.meta.url).href;

it('deletes the output of moved files, and nothing else', async () => {
  const root = mkdtempSync(path.join(tmpdir(), 'tgcache-stale-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const stale = ['dist/cmd/moved.js', 'dist/src/a/gone.js', 'dist/src/a/gone.d.ts'];
  const kept = ['src/a/b.ts', 'dist/src/a/b.js', 'dist/src/a/b.d.ts', 'dist/src/a/package.json'];
  const all = [...stale, ...kept];
  for (const name of all) {
    mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    writeFileSync(path.join(root, name), '');
  }
  (await import(script)).deleteStaleOutput(root);
  expect(all.filter((name) => existsSync(path.join(root, name)))).toEqual(kept);
});
