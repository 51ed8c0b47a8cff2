/** The cluster `us` removes all its links, and then hears of the homes from lagging clusters. */

import { beforeEach, expect, it } from 'vitest';
import * as features from '../../../src/features/features.js';
import { type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';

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

it('it is the home again if the first reader says so', { tags: 'release' }, async () => {
  await link('us', 'REMOVE', 'eu');
  await resume('eu', 'us', 'follows');
  await run('us', 'SET', 'k:2', 'new');
  await run('us', 'TGCACHE', 'LINK-WAIT', 'eu', '0');
  expect(await run('eu', 'MGET', 'k:1', 'k:2')).toEqual(['kept', 'new']);
});

it('it stays the home if the first reader names an earlier one', async () => {
  await link('us', 'REMOVE', 'eu');
  await add('ap', 'us');
  await resume('eu', 'us', 'follows');
  expect(await run('us', 'SET', 'k:2', 'v')).toBe('OK');
  for (const name of ['us', 'eu', 'ap'] as const)
    expect(await run(name, 'GET', 'k:1')).toBe('kept');
});

it('it does not replace the keys of a cluster that was forced meanwhile', {
  tags: 'release',
}, async () => {
  await link('us', 'REMOVE', 'eu');
  await link('ap', 'HOME', 'k:', 'ap', 'FORCE');
  await run('ap', 'SET', 'k:1', 'newest');
  await add('ap', 'us', 'idle');
  await resume('eu', 'us', 'idle');
  await refuses('us');
  expect(await run('ap', 'APPEND', 'k:1', '!')).toBe('newest!'.length);
});

it('it takes no older keys of its line, even with REPLACE', { tags: 'release' }, async () => {
  await link('us', 'REMOVE', 'eu');
  await add('us', 'ap', 'idle');
  await link('us', 'REMOVE', 'ap');
  await resume('eu', 'us', 'follows');
  expect([await run('us', 'GET', 'k:1'), await run('eu', 'GET', 'k:1')]).toEqual(['kept', 'kept']);
});

async function leaveAfterNextMove(): Promise<void> {
  await move('us', 'sa');
  await run('sa', 'SET', 'k:1', 'newest');
  await link('sa', 'PAUSE', 'us');
  await link('us', 'REMOVE', 'eu');
  await link('us', 'REMOVE', 'sa');
}

it('it sends no keys after it has moved the home on, and its own need REPLACE', {
  tags: 'release',
}, async () => {
  await leaveAfterNextMove();
  await run('us', 'SET', 'k:1', 'own');
  await link('eu', 'RESUME', 'us');
  await until(() => /'us' does not share 'k:'/.test(statusesOf('eu')[0]?.error ?? ''));
  expect(isHome('us')).toBe(false);
  for (const source of ['sa', 'ap'] as const) {
    const server = `127.0.0.1:${clusters[source].port}`;
    await expect(link('us', 'ADD', source, server, 'PREFIX', 'k:')).rejects.toThrow('add REPLACE');
  }
  expect([await run('us', 'GET', 'k:1'), await run('eu', 'GET', 'k:1')]).toEqual(['own', 'kept']);
  expect(await run('sa', 'SET', 'k:2', 'v')).toBe('OK');
});

it('it does not become a second home by a move that it has passed on', {
  tags: 'release',
}, async () => {
  await link('ap', 'RESUME', 'eu');
  await until(() => clusters.ap.machine.homes.elsewhere[0]!.via.join() === 'us,eu');
  await leaveAfterNextMove();
  await add('us', 'ap', 'idle');
  await refuses('us');
  expect(await run('sa', 'GET', 'k:1')).toBe('newest');
});

it.each(byTier({ quick: 1 }, ['us', 'eu'] as const))(
  'one FORCE in %s ends a state without a home',
  async (home) => {
    await leaveAfterNextMove();
    await add('us', 'eu', 'idle');
    await resume('eu', 'us', 'idle');
    for (const name of ['us', 'eu'] as const) await refuses(name);
    await link(home, 'HOME', 'k:', home, 'FORCE', 'INCOMPLETE');
    await run(home, 'SET', 'k:3', 'new');
    const other = home === 'us' ? 'eu' : 'us';
    expect(await run(home, 'TGCACHE', 'LINK-WAIT', other, '0')).toBe(1);
    expect(await run(other, 'MGET', 'k:1', 'k:3')).toEqual([await run(home, 'GET', 'k:1'), 'new']);
    await refuses(other);
  },
);
