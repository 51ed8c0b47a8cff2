/** In the spelling without a verb, a word that looks like one is a file name. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { type RealNode, startRealNode } from '../harness/scenario/real-node.js';
import { call } from './call.js';

const home = process.cwd();
const warning = /^Warning: '\w+' is treated as a file name/;
let node: RealNode;

beforeAll(async () => {
  node = await startRealNode();
});
afterAll(() => node.stop());
beforeEach(() => process.chdir(mkdtempSync(path.join(tmpdir(), 'tgcache-verbs-'))));
afterEach(() => {
  const dir = process.cwd();
  process.chdir(home);
  rmSync(dir, { recursive: true });
});

async function run(line: string) {
  const { code, error } = await call(...line.split(' '), '--connect', `127.0.0.1:${node.port}`);
  return { code, error, files: readdirSync('.') };
}

it("'backup check' shows the size in the decimal units that scripts read", async () => {
  await run('backup create saved');
  expect((await call('backup', 'check', 'saved')).out).toMatch(/^size +\d+ kB$/m);
});

it("'backup check' without a file fails instead of writing a backup", async () => {
  const error = expect.stringContaining('./check');
  expect(await run('backup check')).toEqual({ code: 2, error, files: [] });
});

it.each([
  ['backup list', 'list', true],
  ['backup create', 'create', true],
  ['export status', 'status', true],
  ['backup nightly', 'nightly', false],
  ['backup ./check', 'check', false],
  ['export file list', 'list', false],
])("'%s' writes the file %s (warning: %s)", async (line, file, isWarned) => {
  const { code, error, files } = await run(line);
  expect([code, files, warning.test(error)]).toEqual([0, [file], isWarned]);
});

it('still reads a file named check, with a warning', async () => {
  const warned = { code: 0, error: expect.stringMatching(warning) };
  await run('backup create check');
  expect(await run('backup check --check')).toMatchObject(warned);
  writeFileSync('check', '{"key":"a","value":"x"}\n');
  expect(await run('import check')).toMatchObject(warned);
});
