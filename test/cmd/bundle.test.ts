/** The bundle from which the program starts, for a small program. */

import { execFileSync } from 'node:child_process';
import fs, { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Bundle } from '../../cmd/bundle.js';
import { compiledUrl } from '../harness/processes/shared/compiled.js';

const builder = new URL('../../cmd/build-bundle.mjs', import.meta.url).href;

let dist: string;
beforeEach(async () => {
  // These characters are special in URLs, patterns and replacements.
  dist = realpathSync(mkdtempSync(path.join(tmpdir(), 'tgcache c++ (é$&) ')));
  mkdirSync(path.join(dist, 'cmd'));
  write('package.json', '{"type":"module"}');
  write(
    'cmd/part.js',
    '// A comment.\n\nexport const fail = () => {\n  throw new Error("no");\n};',
  );
  write(
    'cmd/program.js',
    "import { fail } from './part.js';\nexport const url = import.meta.url;\nexport { fail };",
  );
  await build();
});
afterEach(() => rmSync(dist, { recursive: true, force: true }));

const write = (name: string, text: string) => writeFileSync(path.join(dist, name), text);

async function build(): Promise<void> {
  const { buildBundle } = await import(builder);
  await buildBundle(dist);
}

it('is used until a compiled file changes, and again when it was built again', async () => {
  const bundle = new Bundle(dist);
  expect(bundle.program).toMatch(/\/bundle\/program\.js$/);
  write('cmd/part.js', 'export const fail = () => "changed";');
  expect(bundle.program).toBeNull();
  await build();
  const { fail } = await import(bundle.program!);
  expect(fail()).toBe('changed');
  rmSync(path.join(dist, 'cmd', 'part.js'));
  expect(bundle.program).toBeNull();
});

it('is used in a package, which has no list of its files', () => {
  rmSync(path.join(dist, 'bundle', 'files.json'));
  write('cmd/part.js', '');
  expect(new Bundle(dist).program).not.toBeNull();
});

it('is not used if the next build was killed while it deleted the old one', async () => {
  write('cmd/part.js', 'export const fail = () => "changed";');
  const remove = fs.rmSync;
  const removal = vi.spyOn(fs, 'rmSync').mockImplementation((target, options) => {
    if (options?.recursive !== true) return remove(target, options);
    remove(path.join(String(target), 'files.json'));
    throw new Error('killed');
  });
  syncBuiltinESMExports();
  try {
    await expect(build()).rejects.toThrow('killed');
  } finally {
    removal.mockRestore();
    syncBuiltinESMExports();
  }
  expect(new Bundle(dist).program).toBeNull();
});

it('is not used if modules that change the program are loaded before it', () => {
  const bundle = new Bundle(dist);
  bundle.isWanted = false;
  expect(bundle.program).toBeNull();
});

it('gives modules their own URLs, and stack traces the lines of the compiled files', () => {
  const script = `
    import { Bundle } from ${JSON.stringify(compiledUrl('cmd/bundle.js'))};
    const bundle = new Bundle(${JSON.stringify(dist)});
    const { url, fail } = await import(bundle.program);
    console.log(url);
    try { fail(); } catch ({ stack }) { console.log(bundle.mapStack(stack)); }`;
  const words = ['--input-type=module', '--eval', script];
  const [url, error, place] = execFileSync(process.execPath, words, { encoding: 'utf8' }).split(
    '\n',
  );
  expect(url).toMatch(/\/cmd\/program\.js$/);
  expect(error).toBe('Error: no');
  expect(place).toBe(`    at fail (${pathToFileURL(path.join(dist, 'cmd/part.js'))}:4:9)`);
});
