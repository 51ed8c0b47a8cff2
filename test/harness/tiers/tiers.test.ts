import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { Results } from './results.js';
import { gateFiles, listTestFiles, selectFiles, slowFiles, tierOf } from './tiers.js';

const root = path.resolve(import.meta.dirname, '../../..');
const files = listTestFiles(root);

/** Returns the files that vitest would run. One that two projects include appears twice. */
async function listRun(form: string, project: string): Promise<string[]> {
  const words = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--project', project];
  const options = { cwd: root, env: { ...process.env, TESTS: form } };
  const { stdout } = await promisify(execFile)(process.execPath, words, options);
  return stdout.match(/test\/\S+\.test\.ts/g)!.sort();
}

it('each test file belongs to a tier, whose command runs it once', async () => {
  const inTier = (tier: string) => files.filter((file) => tierOf(file) === tier);
  expect(inTier('system')).toEqual([...gateFiles].sort());
  expect(await listRun('quick', 'quick*')).toEqual(inTier('quick'));
  expect(await listRun('slow', 'quick*')).toEqual([...slowFiles].sort());
  expect(await listRun('system', 'system*')).toEqual(inTier('system'));
  expect(await listRun('release', '*')).toEqual(files);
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
