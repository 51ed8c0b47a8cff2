/** Cursors of FT.AGGREGATE: their rows, their owner, their time and their memory. */
import { expect, it } from 'vitest';
import { search } from '../../../src/features/search/feature.js';
import { pass, startNode } from '../../harness/scenario/index.js';
import { ask, logIn } from '../../harness/scenario/users.js';
import { slowDown, times, useLimits } from './searches.js';

const aggregate = 'FT.AGGREGATE i * LOAD 1 n WITHCURSOR COUNT';

async function start() {
  const node = await startNode();
  const run = (line: string) => node.command(...line.split(' '));
  await run('FT.CREATE i SCHEMA n NUMERIC');
  for (const n of times(5, Number)) await run(`HSET k${n} n ${n} long ${'x'.repeat(10_000)}`);
  const open = async (more = '') => ((await run(`${aggregate} 1${more}`)) as [unknown, number])[1];
  return { node, run, open, cursors: node.use(search).indexes.cursors };
}

it('returns the rows of one moment in parts, in both protocols', async () => {
  const { node, run, open, cursors } = await start();
  expect(await run(`${aggregate} 5`)).toEqual([[5, ...times(5, (n) => ['n', `${n}`])], 0]);
  const id = await open();
  await run('DEL k1 k2 k3');
  const read = `FT.CURSOR READ i ${id}`;
  expect(await ask(await node.pipe(3), read)).toEqual([
    expect.stringContaining(`[[+extra_attributes [n 1] +values []]] +warning []] :${id}]`),
  ]);
  expect(await ask(await node.pipe(), `${read} COUNT 2`, read, read)).toEqual([
    `[[:5 [n 2] [n 3]] :${id}]`,
    '[[:5 [n 4]] :0]',
    '-Cursor not found',
  ]);
  expect(cursors.bytes).toBe(0);
});

it('belongs to its user and its index, and ends with them', async () => {
  const { node, run, open, cursors } = await start();
  await run('FT.CREATE other SCHEMA n TAG');
  const ann = await logIn(node, 'ann', '+@search', '~*');
  const [id, own] = [await open(), /(\d+)\]$/.exec((await ask(ann, `${aggregate} 1`))[0]!)![1]];
  const lines = [`READ i ${id}`, `DEL i ${id}`, `READ other ${own}`, `READ i ${own}`];
  expect(await ask(ann, ...lines.map((line) => `FT.CURSOR ${line}`))).toEqual([
    '-Cursor not found',
    '-Cursor does not exist',
    '-Cursor not found',
    `[[:5 [n 1]] :${own}]`,
  ]);
  await run('ACL SETUSER ann resetkeys');
  expect(await ask(ann, `FT.CURSOR READ i ${own}`)).toEqual([expect.stringContaining('NOPERM')]);
  for (const [line, left] of [
    ['ACL DELUSER ann', 1],
    ['FT.DROPINDEX i', 0],
  ] as const) {
    await run(line);
    await pass(1100);
    expect(cursors.size).toBe(left);
  }
});

it('expires when it is not read, also if it asks for more time than the limit', async () => {
  useLimits({ searchCursorIdleMsMax: 5000 });
  const { run, open, cursors } = await start();
  const [short, long] = [await open(' MAXIDLE 2000'), await open(' MAXIDLE 60000')];
  await pass(4000);
  await expect(run(`FT.CURSOR READ i ${short}`)).rejects.toThrow('Cursor not found');
  await run(`FT.CURSOR READ i ${long}`);
  await pass(4000);
  expect(cursors.size).toBe(1);
  await pass(2100);
  expect(cursors.bytes).toBe(0);
});

it('shares the memory of the searches of its node', async () => {
  useLimits({ searchCopiedBytesMax: 140_000, searchStepsPerMs: 1 });
  const { node, run, open } = await start();
  slowDown(node);
  const twice = '4 long long AS again';
  await expect(open(` LOAD ${twice}`)).rejects.toThrow('a cursor holds at most 70000 bytes');
  const id = await open(' LOAD 1 long');
  await expect(open(' LOAD 1 long')).rejects.toThrow('TRYAGAIN too many cursors');
  await expect(run(`FT.SEARCH i * RETURN ${twice}`)).rejects.toThrow('too many large searches');
  expect(await run(`FT.CURSOR DEL i ${id}`)).toBe('OK');
  expect(await run(`FT.SEARCH i * RETURN ${twice}`)).toHaveLength(11);
});
