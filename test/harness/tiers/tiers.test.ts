// @module-tag slow

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { leftOutReporter } from './left-out.js';
import { Results } from './results.js';
import { readTests, selectFiles, type Tier, tiersOf } from './tiers.js';

const root = path.resolve(import.meta.dirname, '../../..');
const sources = readTests(root);
const files = [...sources.keys()];

/** Returns the files that vitest would run. One that two projects include appears twice. */
async function listRun(form: string, project: string): Promise<string[]> {
  const words = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--project', project];
  const options = { cwd: root, env: { ...process.env, TESTS: form } };
  const { stdout } = await promisify(execFile)(process.execPath, words, options);
  return stdout.match(/test\/\S+\.test\.ts/g)!.sort();
}

it('each test file belongs to a tier, whose command runs it once', async () => {
  const inTier = (tier: Tier) =>
    files.filter((file) => tiersOf(file, sources.get(file)!).includes(tier));
  expect(await listRun('quick', 'quick*')).toEqual(inTier('quick'));
  expect(await listRun('slow', 'quick*')).toEqual(inTier('slow'));
  expect(await listRun('system', 'system*')).toEqual(inTier('system'));
  expect(await listRun('vm', 'vm')).toEqual(inTier('vm'));
  expect([...(await listRun('release', '*')), ...inTier('vm')].sort()).toEqual(files);
});

it('the gate runs each test of the client library, with all its cases', () => {
  const shortened = [...sources]
    .filter(([file]) => file.startsWith('test/client/'))
    .filter(
      ([file, text]) => tiersOf(file, text).includes('release') || /byTier\(\{\s*quick/.test(text),
    );
  expect(shortened.map(([file]) => file)).toEqual([]);
});

it('a run says what it has left out', () => {
  const some = new Map([
    ['a', 'it(1)'],
    ['b', 'it(1)\n  it.each(2)\nwait(3)'],
  ]);
  const children = { allTests: () => [1, 2, 3] };
  const ran = { moduleId: '/a', children, meta: () => ({ omittedCases: 4 }) };
  const lines: string[] = [];
  void leftOutReporter('/', some, (line) => lines.push(line)).onTestRunEnd!(
    [ran as never],
    [],
    'passed',
  );
  expect(lines.join()).toMatch(/3 tests and 4 cases .* 1 other files with at least 2 tests/);
});

it('a folder selects its tests in all tiers', () => {
  const some = ['a/x', 'system/a/y', 'soak/a/b/z', 'ab/x'].map((name) => `test/${name}.test.ts`);
  expect(selectFiles(some, [])).toEqual(some);
  expect(selectFiles(some, ['a', 'src/a/'])).toEqual(some.slice(0, 3));
  expect(selectFiles(some, ['./test/a'])).toEqual([some[0]]);
  expect(selectFiles(some, ['a/y', some[3]!])).toEqual([some[1], some[3]]);
  expect(() => selectFiles(some, ['a', 'c'])).toThrow('c has no tests');
});

it('a run resumes with the files that it has not passed, whatever earlier runs did', () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-results-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const open = () => new Results(path.join(dir, 'results.json'));
  const all = ['passed', 'failed', 'earlier', 'new'];
  open().record('earlier', { hasPassed: true, seconds: 1, code: '' });
  open().reset(all);
  open().record('passed', { hasPassed: true, seconds: 1, code: '' });
  open().record('failed', { hasPassed: false, seconds: 1, code: '' });
  expect(open().unpassed(all)).toEqual(all.slice(1));
});
