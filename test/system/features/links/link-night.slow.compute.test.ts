/**
 * Three clusters that are linked to each other in a bad night. Whatever fails, the command line
 * says what is wrong and what to do.
 */

import { expect, it } from 'vitest';
import { call } from '../../../cmd/call.js';
import { hostApplications } from '../../../harness/scenario/applications.js';
import { type ScenarioNode, startNode, waitFor } from '../../../harness/scenario/index.js';

const names = ['eu', 'us', 'asia'] as const;
type Name = (typeof names)[number];
const nodes = new Map<Name, ScenarioNode>();
const of = (name: Name) => nodes.get(name)!;
const addressOf = (name: Name) => `127.0.0.1:${of(name).port}`;
const command = (name: Name, ...words: string[]) => of(name).command(...words);
const link = (name: Name, ...words: string[]) =>
  call('link', ...words, '--connect', addressOf(name));

/** Waits until the list of links contains this. */
function shows(name: Name, pattern: RegExp): Promise<string> {
  return waitFor(`${pattern} in ${name}`, async () => {
    const { out } = await link(name, 'list');
    return pattern.test(out) ? out : null;
  });
}

it('three linked clusters say what is wrong, and what to do', async () => {
  for (const name of names) nodes.set(name, await startNode());
  hostApplications();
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
  const refused = await link('us', 'home', 'us', '--prefix', 'user:');
  expect(refused.error).toMatch(/home stays in the cluster 'eu', .* WRONGPASS .* --force$/m);
  for (const name of ['us', 'asia'] as const) await add(name, 'eu', ...login('second'));

  of('eu').pause();
  const silent = await link('us', 'home', 'us', '--prefix', 'user:');
  expect(silent.error).toMatch(/home stays in the cluster 'eu', .* nothing was received for 10 s/);
  expect(await link('us', 'home', 'us', '--prefix', 'user:', '--force')).toMatchObject({ code: 0 });
  expect(await command('us', 'SET', 'user:1', 'b')).toBe('OK');
  of('eu').resume();
  for (const name of ['eu', 'asia'] as const) {
    await shows(name, /us +follows.*'user:' is written in 'us'/s);
    await expect(command(name, 'SET', 'user:1', 'x')).rejects.toThrow(/^NOTHOME .* 'us'/);
  }

  of('us').crash();
  // This is the released spelling.
  const lost = await link('asia', 'home', 'asia', '--prefix', 'user:');
  expect(lost.error).toMatch(/ECONNREFUSED.*Only if that cluster is lost, take over with --force/);
  expect(await link('asia', 'home', 'asia', '--prefix', 'user:', '--force')).toMatchObject({
    code: 0,
  });
  await of('us').start();
  for (const name of ['eu', 'us'] as const) {
    await shows(name, /asia +follows.*'user:' is written in 'asia'/s);
    await waitFor('the value', async () => (await command(name, 'GET', 'user:1')) === 'b' || null);
  }
});
