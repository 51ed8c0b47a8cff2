/** The cluster `us` removes all its links, and then hears of the homes from clusters that are behind. */

import { beforeEach, expect, it } from 'vitest';
import * as features from '../../../src/features/features.js';
import { type ScenarioNode, startNode, until } from '../../scenario/index.js';

type Name = 'eu' | 'us' | 'ap' | 'sa';

let clusters: Record<Name, ScenarioNode>;

const run = (name: Name, ...words: string[]) => clusters[name].command(...words);
const link = (name: Name, ...words: string[]) => run(name, 'TGCACHE', 'LINK', ...words);
const statusesOf = (name: Name) => clusters[name].use(features.links).linkClients.statuses;
const isHome = (name: Name) => clusters[name].machine.homes.here.length === 1;
const refuses = (name: Name) => expect(run(name, 'SET', 'k:2', 'v')).rejects.toThrow('NOTHOME');

function reach(to: Name, from: Name, state: string): Promise<void> {
  return until(() => statusesOf(to).find(({ name }) => name === from)?.state === state);
}

async function add(to: Name, from: Name, state = 'follows'): Promise<void> {
  const server = `127.0.0.1:${clusters[from].port}`;
  await link(to, 'ADD', from, server, 'AS', to, 'PREFIX', 'k:', 'REPLACE');
  await reach(to, from, state);
}

async function move(from: Name, to: Name): Promise<void> {
  await add(to, from);
  await add(from, to, 'idle');
  await link(from, 'HOME', 'k:', to);
  await until(() => isHome(to));
}

async function resume(to: Name, from: Name, state: string): Promise<void> {
  await link(to, 'RESUME', from);
  await reach(to, from, state);
}

/** `ap` takes `eu` for the home, and `eu` takes `us` for it, which is true. Both are paused. */
beforeEach(async () => {
  const [eu, us] = [await startNode(), await startNode()];
  clusters = { eu, us, ap: await startNode(), sa: await startNode() };
  await run('eu', 'SET', 'k:1', 'old');
  await add('ap', 'eu');
  await link('ap', 'PAUSE', 'eu');
  await move('eu', 'us');
  await run('us', 'SET', 'k:1', 'kept');
  await run('us', 'TGCACHE', 'LINK-WAIT', 'eu', '0');
  await link('eu', 'PAUSE', 'us');
});

it('it is the home again if the first reader says so', async () => {
  await link('us', 'REMOVE', 'eu');
  await resume('eu', 'us', 'follows');
  await run('us', 'SET', 'k:2', 'new');
  await run('us', 'TGCACHE', 'LINK-WAIT', 'eu', '0');
  expect(await run('eu', 'MGET', 'k:1', 'k:2')).toEqual(['kept', 'new']);
});

it('it refuses writes if the first reader names an earlier home', async () => {
  await link('us', 'REMOVE', 'eu');
  await add('ap', 'us', 'idle');
  await resume('eu', 'us', 'idle');
  await refuses('us');
  expect([await run('us', 'GET', 'k:1'), await run('eu', 'GET', 'k:1')]).toEqual(['kept', 'kept']);
});

it('it does not replace the keys of a cluster that was forced meanwhile', async () => {
  await link('us', 'REMOVE', 'eu');
  await add('ap', 'us', 'idle');
  await link('ap', 'HOME', 'k:', 'ap', 'FORCE');
  await run('ap', 'SET', 'k:1', 'newest');
  await resume('eu', 'us', 'idle');
  await refuses('us');
  expect(await run('ap', 'APPEND', 'k:1', '!')).toBe('newest!'.length);
});

it.each([false, true])(
  'it does not pass on older keys that it has copied since (an earlier home was named: %s)',
  async (wasNamed) => {
    await link('us', 'REMOVE', 'eu');
    await add('us', 'ap');
    await link('us', 'REMOVE', 'ap');
    if (wasNamed) await add('ap', 'us', 'idle');
    await resume('eu', 'us', 'idle');
    await refuses('us');
    expect([await run('us', 'GET', 'k:1'), await run('eu', 'GET', 'k:1')]).toEqual(['old', 'kept']);
  },
);

async function leaveAfterNextMove(): Promise<void> {
  await move('us', 'sa');
  await run('sa', 'SET', 'k:1', 'newest');
  await link('sa', 'PAUSE', 'us');
  await link('us', 'REMOVE', 'eu');
  await link('us', 'REMOVE', 'sa');
}

it.each([false, true])(
  'it does not become a second home after it has moved the home on (an earlier home was named: %s)',
  async (wasNamed) => {
    await leaveAfterNextMove();
    if (wasNamed) await add('ap', 'us', 'idle');
    await resume('eu', 'us', 'idle');
    await refuses('us');
    expect(await run('sa', 'SET', 'k:2', 'v')).toBe('OK');
  },
);

it.each(['us', 'eu', 'ap', 'sa'] as const)(
  'clusters that disagree follow %s when all links are removed and added again',
  async (home) => {
    await leaveAfterNextMove();
    await add('ap', 'us', 'idle');
    await resume('eu', 'us', 'idle');
    const value = await run(home, 'GET', 'k:1');
    await link('ap', 'REMOVE', 'us');
    await link('ap', 'REMOVE', 'eu');
    await link('eu', 'REMOVE', 'us');
    await link('sa', 'REMOVE', 'us');
    const others = (Object.keys(clusters) as Name[]).filter((name) => name !== home);
    for (const name of others) await add(name, home);
    await run(home, 'SET', 'k:3', 'new');
    for (const name of others) {
      await run(home, 'TGCACHE', 'LINK-WAIT', name, '0');
      expect(await run(name, 'MGET', 'k:1', 'k:3')).toEqual([value, 'new']);
      await refuses(name);
    }
    // The home keeps its role when it is reminded of it.
    await link(others[0]!, 'PAUSE', home);
    for (const name of others.slice(1)) await link(name, 'REMOVE', home);
    await link(home, 'REMOVE', others[0]!);
    await resume(others[0]!, home, 'follows');
    expect(isHome(home)).toBe(true);
  },
);
