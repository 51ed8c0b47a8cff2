/** In each tier, the folder of a test has the path of the folder that it tests. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { projectFiles } from './harness/project-files.js';

const root = new URL('../', import.meta.url);
const files = projectFiles(fileURLToPath(root), 'test')
  .filter((name) => name.endsWith('.ts'))
  .map((name) => path.posix.relative('test', name));

/** Whether the folder of this file, without its tier, exists in src or beside it. */
function followsSource(file: string): boolean {
  const folder = path.posix.dirname(file.replace(/^(system|vm)\//, ''));
  return [`src/${folder}`, folder].some((each) => existsSync(new URL(each, root)));
}

it('each test follows its source, unless it is about a whole cluster or a harness', () => {
  const others = /^(harness|(system\/)?cluster)\//;
  const tests = files.filter((name) => name.endsWith('.test.ts') && !others.test(name));
  expect(tests.filter((name) => !followsSource(name))).toEqual([]);
});

it('only the rules about the repository lie at the top of a tier', () => {
  const loose = files.filter((name) => /^((system|vm)\/)?[^/]+$/.test(name));
  expect(loose.sort()).toEqual([
    'layout.test.ts',
    'requirements.isolated.test.ts',
    'tidy.isolated.test.ts',
  ]);
});
