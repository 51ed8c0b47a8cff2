/**
 * Three clusters that are linked to each other in a bad night. Whatever fails, the command line
 * says what is wrong and what to do.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { call } from '../cmd/call.js';
import { full } from '../full.js';
import { TestCluster, waitFor } from '../system/harness.js';

const names = ['eu', 'us', 'asia'] as const;
type Name = (typeof names)[number];
const clusters = new Map<Name, TestCluster>();
const of = (name: Name) => clusters.get(name)!;
const addressOf = (name: Name) => `127.0.0.1:${of(name).port('n1')}`;
const command = (name: Name, ...words: string[]) => of(name).command('n1', ...words);
const link = (name: Name, ...words: string[]) =>
  call('link', ...words, '--connect', addressOf(name));

beforeAll(async () => {
  if (!full) return;
  for (const name of names) clusters.set(name, await TestCluster.start({ nodes: 1 }));
});
afterAll(async () => {
  for (const cluster of clusters.values()) await cluster.destroy();
});

/** Waits until the list of links contains this. */
function shows(name: Name, pattern: RegExp): Promise<string> {
  return waitFor(`${pattern} in ${name}`, async () => {
    const { out } = await link(name, 'list');
    return pattern.test(out) ? out : null;
  });
}

it.runIf(full)('three linked clusters say what is wrong, and what to do', async () => {
  const rules = ['on', '>first', '~user:*', '+tgcache|link-read'];
  await command('eu', 'ACL', 'SETUSER', 'link', ...rules);
  await command('eu', 'SET', 'user:1', 'a');
  const login = (password: string) => ['--link-user', 'link', '--link-password', password];
  const add = async (at: Name, from: Name, ...options: string[]) => {
    const words = [`${from}=${addressOf(from)}`, '--as', at, '--prefix', 'user:', ...options];
    const { code, out, error } = await link(at, 'add', ...words);
    expect({ code, error }).toEqual({ code: 0, error: '' });
    return out;
  };
  // The keys are copies from one home, so no link asks for --replace.
  for (const name of ['us', 'asia'] as const) await add(name, 'eu', ...login('first'));
  await waitFor('the copies', async () => {
    const values = [await command('us', 'GET', 'user:1'), await command('asia', 'GET', 'user:1')];
    return values.every((value) => value === 'a') || null;
  });
  await add('us', 'asia');
  await add('asia', 'us');
  for (const name of ['us', 'asia'] as const) await add('eu', name);

  await command('eu', 'ACL', 'SETUSER', 'link', '<first', '>second');
  await command('eu', 'CLIENT', 'KILL', 'USER', 'link');
  await shows('us', /WRONGPASS .*: add the link again with the right user and password/);
  const refused = await link('us', 'home', 'user:', 'us');
  expect(refused.error).toMatch(/home stays in the cluster 'eu', .* WRONGPASS .* --force$/m);
  for (const name of ['us', 'asia'] as const) await add(name, 'eu', ...login('second'));

  of('eu').pause('n1');
  const silent = await link('us', 'home', 'user:', 'us');
  expect(silent.error).toMatch(/home stays in the cluster 'eu', .* nothing was received for 10 s/);
  expect(await link('us', 'home', 'user:', 'us', '--force')).toMatchObject({ code: 0 });
  expect(await command('us', 'SET', 'user:1', 'b')).toBe('OK');
  of('eu').resume('n1');
  for (const name of ['eu', 'asia'] as const) {
    await shows(name, /us +follows.*'user:' is written in 'us'/s);
    await expect(command(name, 'SET', 'user:1', 'x')).rejects.toThrow(/^NOTHOME .* 'us'/);
  }

  await of('us').kill('n1');
  const lost = await link('asia', 'home', 'user:', 'asia');
  expect(lost.error).toMatch(/ECONNREFUSED.*Only if that cluster is lost, take over with --force/);
  expect(await link('asia', 'home', 'user:', 'asia', '--force')).toMatchObject({ code: 0 });
  of('us').restart('n1');
  for (const name of ['eu', 'us'] as const) {
    await shows(name, /asia +follows.*'user:' is written in 'asia'/s);
    await waitFor('the value', async () => (await command(name, 'GET', 'user:1')) === 'b' || null);
  }
});
