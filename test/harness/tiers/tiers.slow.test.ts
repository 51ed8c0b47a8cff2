import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { CodeVersion } from './code-version.js';
import { leftOutReporter } from './left-out.js';
import { installScript, partNames, partOf, selectFiles } from './parts.js';
import { Results } from './results.js';
import { hasFullSize } from './test-sources.js';
import { readTests, type Tier, tierOf } from './tiers.js';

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
  const inTier = (tier: Tier) => files.filter((file) => tierOf(file) === tier);
  expect(await listRun('quick', 'quick*')).toEqual(inTier('quick'));
  expect(await listRun('slow', 'quick*')).toEqual(inTier('slow'));
  expect(await listRun('system', 'system*')).toEqual(inTier('system'));
  expect(await listRun('vm', 'vm')).toEqual(inTier('vm'));
  expect([...(await listRun('release', '*')), ...inTier('vm')].sort()).toEqual(files);
});

it('file names have only the suffixes that apply in their directory', () => {
  const allowed = (file: string) => {
    if (file.startsWith('test/vm/')) return /^$/;
    if (file.startsWith('test/system/cluster/sim/')) return /^(\.slow)?$/;
    if (file.startsWith('test/system/')) return /^(\.slow)?(\.compute|\.parallel)?$/;
    return /^(\.slow)?(\.isolated)?$/;
  };
  const suffixesOf = (file: string) => path.basename(file, '.test.ts').replace(/^[^.]*/, '');
  expect(files.filter((file) => !allowed(file).test(suffixesOf(file)))).toEqual([]);
});

it('files that mock modules are isolated', () => {
  const mocking = files.filter((file) => /^vi\.mock\(/m.test(sources.get(file)!));
  expect(mocking.filter((file) => !file.includes('.isolated.'))).toEqual([]);
});

it('the gate runs each test of the client library, with all its cases', () => {
  const shortened = [...sources]
    .filter(([file]) => file.startsWith('test/client/'))
    .filter(([, text]) => /tags: 'release'|byTier\(\{\s*quick/.test(text));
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
  const some = ['a/x', 'system/a/y.slow.parallel', 'system/a/b/z', 'ab/x'].map(
    (name) => `test/${name}.test.ts`,
  );
  expect(selectFiles(some, [])).toEqual(some);
  expect(selectFiles(some, ['a', 'src/a/'])).toEqual(some.slice(0, 3));
  expect(selectFiles(some, ['./test/a'])).toEqual([some[0]]);
  expect(selectFiles(some, ['a/y', some[3]!])).toEqual([some[1], some[3]]);
  expect(() => selectFiles(some, ['a', 'c'])).toThrow('c is not a part, and has no tests');
});

it("every part has files, and a part's name isn't also a directory's", () => {
  const all = [...files.filter((file) => tierOf(file) !== 'vm'), installScript];
  expect(new Set(all.map(partOf))).toEqual(new Set(partNames));
  const upgrades = selectFiles(all, ['upgrades']);
  expect(upgrades).toEqual(all.filter((file) => /^test\/\w+\/cluster\/upgrade/.test(file)));
  expect(partNames.filter((name) => existsSync(path.join(root, 'test', name)))).toEqual([]);
});

it('a test has a full size if it or one of its helpers chooses one', () => {
  const some = ['raft/scenarios', 'client/near/seeds.slow', 'layout'];
  const found = some.map((name) => hasFullSize(root, `test/${name}.test.ts`));
  expect(found).toEqual([true, true, false]);
});

function newDirectory(): string {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-results-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

it('a pass only counts for the code that it ran on, and a retry is reported', () => {
  const store = path.join(newDirectory(), 'results.json');
  const open = (code: string) => new Results(store, () => code);
  open('old').record('earlier', true, 1);
  open('old').record('passed', false, 1);
  open('new').record('passed', true, 1);
  for (const hasPassed of [true, false]) open('new').record('failed', hasPassed, 1);
  for (const hasPassed of [false, true]) open('new').record('retried', hasPassed, 1);
  const all = ['earlier', 'passed', 'failed', 'retried', 'new'];
  expect(all.filter((file) => open('new').hasPassed(file))).toEqual(['passed', 'retried']);
  expect(all.filter((file) => open('new').wasRetried(file))).toEqual(['retried']);
});

it('a change to the docs only affects the tests that read them, even through a helper', () => {
  const dir = newDirectory();
  const write = (name: string, text: string) => {
    mkdirSync(path.dirname(path.join(dir, name)), { recursive: true });
    writeFileSync(path.join(dir, name), text);
  };
  execFileSync('git', ['init', '--quiet'], { cwd: dir });
  write('.gitignore', 'dist');
  write('test/plain.test.ts', "/** See docs/README.md. */\nimport '../src/a.js';");
  write('test/reads.test.ts', "import { page } from './page.js';");
  write('test/page.ts', "export const page = read('README.md');");
  write('src/a.ts', "export const link = 'docs/README.md';");
  const affectedBy = (name: string) => {
    const before = new CodeVersion(dir);
    write(name, `${name} has changed`);
    const after = new CodeVersion(dir);
    const isAffected = (file: string) => before.of(file) !== after.of(file);
    return ['plain', 'reads'].filter((test) => isAffected(`test/${test}.test.ts`));
  };
  expect(affectedBy('dist/a.js')).toEqual([]);
  expect(affectedBy('docs/chart.svg')).toEqual(['reads']);
  expect(affectedBy('src/ARCHITECTURE.md')).toEqual(['reads']);
  expect(affectedBy('examples/new.yaml')).toEqual(['plain', 'reads']);
  expect(affectedBy('src/a.ts')).toEqual(['plain', 'reads']);
});

it("doesn't count a run of chosen cases as a run of the whole file", () => {
  const dir = newDirectory();
  execFileSync('git', ['init', '--quiet'], { cwd: dir });
  writeFileSync(path.join(dir, 'a.test.ts'), '');
  const versionWith = (env: NodeJS.ProcessEnv) => new CodeVersion(dir, env).of('a.test.ts');
  const whole = versionWith({});
  expect(versionWith({ NO_COLOR: '1' })).toBe(whole);
  const chosen = [{ SEEDS: '17' }, { SEEDS: '18' }, { DIFFERENTIAL_COMMANDS: '10' }];
  expect(new Set([whole, ...chosen.map(versionWith)]).size).toBe(4);
});
