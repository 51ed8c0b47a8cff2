/** The cluster `us` removes all its links, and then hears of the homes from lagging clusters. */

import { beforeEach, describe, expect, it } from 'vitest';
import * as features from '../../../src/features/features.js';
import { type ScenarioNode, startNode, until } from '../../scenario/index.js';

const names = ['eu', 'us', 'ap', 'sa'] as const;
type Name = (typeof names)[number];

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

it.each([
  ['the home that it has left', 'eu', 'sa'],
  ['a home that a reader names', 'ap', 'eu'],
] as const)('its own writes are not taken for copies from %s', async (_, reader, home) => {
  await leaveAfterNextMove();
  await run('us', 'SET', 'k:1', 'own');
  await (reader === 'eu' ? resume('eu', 'us', 'idle') : add('ap', 'us', 'idle'));
  expect(clusters.us.machine.homes.elsewhere).toMatchObject([{ home }]);
  const source = home === 'sa' ? 'sa' : 'ap';
  const server = `127.0.0.1:${clusters[source].port}`;
  await expect(link('us', 'ADD', source, server, 'PREFIX', 'k:')).rejects.toThrow('add REPLACE');
  expect(await run('us', 'GET', 'k:1')).toBe('own');
});

it('FORCE makes it the home with the keys that it has copied', async () => {
  await link('us', 'REMOVE', 'eu');
  await add('us', 'ap');
  await link('us', 'REMOVE', 'ap');
  await resume('eu', 'us', 'idle');
  await link('us', 'HOME', 'k:', 'us', 'FORCE', 'INCOMPLETE');
  await run('us', 'SET', 'k:2', 'new');
  await reach('eu', 'us', 'follows');
  await run('us', 'TGCACHE', 'LINK-WAIT', 'eu', '0');
  expect(await run('eu', 'MGET', 'k:1', 'k:2')).toEqual(['old', 'new']);
});

it('the home that it has left does not win against that of new links', async () => {
  await leaveAfterNextMove();
  await startAgainFrom('us');
  await link('eu', 'PAUSE', 'us');
  await link('sa', 'REMOVE', 'us');
  await link('ap', 'HOME', 'k:', 'ap', 'FORCE');
  await until(() => !isHome('us'));
  await link('ap', 'PAUSE', 'us');
  await link('us', 'REMOVE', 'ap');
  await link('us', 'REMOVE', 'eu');
  await resume('eu', 'us', 'idle');
  await resume('ap', 'us', 'idle');
  expect(clusters.us.machine.homes.elsewhere).toMatchObject([{ home: 'ap' }]);
  expect(await run('ap', 'SET', 'k:2', 'v')).toBe('OK');
});

/** Does what the manual advises for clusters that disagree about the home. */
async function startAgainFrom(home: Name): Promise<void> {
  const reportOf = (name: Name) => clusters[name].use(features.links).links.report();
  const sourcesOf = async (name: Name) => (await reportOf(name)).links.map((each) => each.name);
  for (const name of names) {
    for (const source of await sourcesOf(name)) await link(name, 'PAUSE', source);
  }
  for (const name of names) {
    const sources = await sourcesOf(name);
    const readers = (await reportOf(name)).readers.filter((each) => !sources.includes(each));
    for (const other of [...readers, ...sources]) await link(name, 'REMOVE', other);
  }
  for (const name of names) if (name !== home) await add(name, home);
}

const disagreements = {
  async 'after another move'() {
    await leaveAfterNextMove();
    await add('ap', 'us', 'idle');
    await resume('eu', 'us', 'idle');
  },
  async 'in a ring'() {
    await run('us', 'SET', 'k:1', 'newest');
    await link('us', 'REMOVE', 'eu');
    await add('ap', 'us', 'idle');
    await link('ap', 'REMOVE', 'eu');
    await add('eu', 'ap', 'idle');
    await link('eu', 'REMOVE', 'us');
    await add('us', 'eu', 'idle');
  },
};

describe.each(Object.entries(disagreements))('clusters that disagree %s', (_, disagree) => {
  it.each(['us', 'eu'] as const)('follow %s when their links are added again', async (home) => {
    await disagree();
    const value = await run(home, 'GET', 'k:1');
    await startAgainFrom(home);
    await run(home, 'SET', 'k:3', 'new');
    const [first, ...rest] = names.filter((name) => name !== home) as [Name, ...Name[]];
    for (const name of [first, ...rest]) {
      await run(home, 'TGCACHE', 'LINK-WAIT', name, '0');
      expect(await run(name, 'MGET', 'k:1', 'k:3')).toEqual([value, 'new']);
      await refuses(name);
    }
    // The home that it had left before does not keep it from being reminded of its role.
    await link(first, 'PAUSE', home);
    for (const name of rest) await link(name, 'REMOVE', home);
    await link(home, 'REMOVE', first);
    await resume(first, home, 'follows');
    expect(isHome(home)).toBe(true);
  });
});
