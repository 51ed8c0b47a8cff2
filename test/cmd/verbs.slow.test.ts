/** A missing or mistyped verb is never taken for a file name. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { type RealNode, startRealNode } from '../harness/scenario/real-node.js';
import { call } from './call.js';

const home = process.cwd();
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

it.each(['backup check', 'backup create', 'backup list', 'backup nightly', 'export status'])(
  "'%s' is refused, and writes no file",
  async (line) => {
    const error = expect.stringMatching(/^error: (unknown (command|option)|missing required)/);
    expect(await run(line)).toEqual({ code: 2, error, files: [] });
  },
);

it('a file may be named like a verb', async () => {
  expect(await run('backup create check')).toMatchObject({ code: 0, files: ['check'] });
  expect(await call('backup', 'check', 'check')).toMatchObject({ code: 0 });
});
