/** Pending links, and clusters of different lineages: what they refuse, and what they say. */
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import * as features from '../../../src/features/features.js';
import { LinkChanges } from '../../../src/features/links/link-changes.js';
import { linkMetrics } from '../../../src/features/links/link-metrics.js';
import { call } from '../../cmd/call.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';

type Name = 'eu' | 'us' | 'ap';
let nodes: Record<Name, ScenarioNode>;

const run = (name: Name, ...words: string[]) => nodes[name].command(...words);
const link = (name: Name, ...words: string[]) => run(name, 'TGCACHE', 'LINK', ...words);
const addressOf = (name: Name) => `127.0.0.1:${nodes[name].port}`;
const typed = async (name: Name, ...words: string[]) =>
  (await call('link', ...words, '--connect', addressOf(name))).out;
const add = (to: Name, from: Name, ...options: string[]) =>
  link(to, 'ADD', from, addressOf(from), 'AS', to, 'PREFIX', 'k:', ...options);
const statusOf = (to: Name, from: Name) =>
  nodes[to].use(features.links).linkClients.statuses.find(({ name }) => name === from);
const follows = (to: Name, from: Name) => until(() => statusOf(to, from)?.state === 'follows');
const says = (to: Name, from: Name, text: RegExp) =>
  until(() => text.test(statusOf(to, from)?.error ?? ''));

beforeEach(async () => {
  nodes = { eu: await startNode(), us: await startNode(), ap: await startNode() };
  hostApplications();
  await run('eu', 'SET', 'k:1', 'eu');
});

describe('a pending link', () => {
  it('accepts no write and serves no reader until it has reached its source', {
    tags: 'release',
  }, async () => {
    nodes.eu.crash();
    const out = await typed('us', 'add', `eu=${addressOf('eu')}`, '--as', 'us', '--prefix', 'k:');
    expect(out).toMatch(/hasn't connected yet.*'k:' is pending/s);
    expect(await typed('us', 'list')).toContain("'k:' is pending");
    await expect(run('us', 'SET', 'k:2', 'v')).rejects.toThrow(/^NOTHOME .* the link is pending/);
    await add('ap', 'us');
    await says('ap', 'us', /'us' has no home for 'k:' yet/);
    expect(await run('us', 'TGCACHE', 'LINK-WAIT', 'ap', '500')).toBe(0);
    await nodes.eu.start();
    await follows('ap', 'us');
    expect(await run('ap', 'GET', 'k:1')).toBe('eu');
    expect(await run('eu', 'SET', 'k:2', 'v')).toBe('OK');
  });

  it('does not arise from a link back, even at once or without an answer', async () => {
    await add('us', 'eu');
    nodes.us.crash();
    await add('eu', 'us', 'REPLACE');
    expect(await run('eu', 'SET', 'k:2', 'v')).toBe('OK');
  });

  it('does not arise from a link back if the first node of the source is down', async () => {
    nodes.ap.crash();
    const servers = `${addressOf('ap')},${addressOf('eu')}`;
    await link('us', 'ADD', 'eu', servers, 'AS', 'us', 'PREFIX', 'k:');
    await add('eu', 'us', 'REPLACE');
    expect(await run('eu', 'APPEND', 'k:1', '!')).toBe(3);
  });

  it('that waits for another one is ended by one FORCE', async () => {
    await link('us', 'ADD', 'eu', 'host:1', 'AS', 'us', 'PREFIX', 'k:');
    await add('eu', 'us', 'REPLACE');
    await add('us', 'eu');
    await says('us', 'eu', /If all links wait for each other, take over with FORCE/);
    await link('eu', 'HOME', 'k:', 'eu', 'FORCE', 'INCOMPLETE');
    await follows('us', 'eu');
    expect(await run('us', 'GET', 'k:1')).toBe('eu');
  });

  it('keeps a key that was written while the command looked for keys', async () => {
    const change = vi.spyOn(LinkChanges.prototype, 'change');
    onTestFinished(() => change.mockRestore());
    change.mockImplementationOnce(async function (this: LinkChanges, compute) {
      await run('us', 'SET', 'k:1', 'us');
      return this.change(compute);
    });
    await add('us', 'eu');
    await says('us', 'eu', /keys were written .* add it again with REPLACE/);
    expect(await run('us', 'GET', 'k:1')).toBe('us');
    await add('us', 'eu', 'REPLACE');
    await follows('us', 'eu');
    expect(await run('us', 'GET', 'k:1')).toBe('eu');
  });
});

async function pointUsAtAp(): Promise<void> {
  await run('ap', 'SET', 'k:1', 'ap');
  await add('us', 'eu');
  await add('eu', 'us');
  await link('us', 'REMOVE', 'eu');
  await add('us', 'ap', 'REPLACE');
  await follows('us', 'ap');
}

describe('a link from another lineage', () => {
  it('copies nothing and says why, until it is added with REPLACE', {
    tags: 'release',
  }, async () => {
    await pointUsAtAp();
    await says('eu', 'us', /different lineages/);
    expect(await typed('eu', 'list')).toMatch(/us +waits.*different lineages.* with --replace/s);
    expect(JSON.stringify(nodes.eu.log)).toContain('different lineages');
    expect(JSON.stringify(linkMetrics([statusOf('eu', 'us')!])[0])).toContain('[0,{"link":"us"}]');
    await add('eu', 'us');
    await pass(10_000);
    expect(await run('eu', 'APPEND', 'k:1', '!')).toBe(3);
    await add('eu', 'us', 'REPLACE');
    await follows('eu', 'us');
    expect(await run('eu', 'GET', 'k:1')).toBe('ap');
  });

  it('does not confirm writes that it has not copied', { tags: 'release' }, async () => {
    await pointUsAtAp();
    await says('eu', 'us', /different lineages/);
    expect(await run('us', 'TGCACHE', 'LINK-WAIT', 'eu', '1000')).toBe(0);
  });

  it('is not added while a third cluster shares the keys', async () => {
    await pointUsAtAp();
    await expect(add('us', 'eu', 'REPLACE')).rejects.toThrow(
      /another lineage .* first remove .* 'ap'/,
    );
  });

  it('still copies its other prefixes', async () => {
    await add('us', 'eu');
    await add('eu', 'us', 'PREFIX', 'other:');
    await link('us', 'REMOVE', 'eu');
    await says('eu', 'us', /'us' does not share 'k:'/);
    await run('us', 'SET', 'other:1', 'v');
    expect(await run('us', 'TGCACHE', 'LINK-WAIT', 'eu', '0')).toBe(1);
    expect(await run('eu', 'MGET', 'k:1', 'other:1')).toEqual(['eu', 'v']);
  });

  it('keeps the copies if an empty cluster has taken the place of the home', async () => {
    await add('us', 'eu');
    await follows('us', 'eu');
    await link('us', 'ADD', 'eu', addressOf('ap'), 'PREFIX', 'k:');
    await says('us', 'eu', /'eu' does not share 'k:'/);
    await link('us', 'HOME', 'k:', 'us', 'FORCE');
    expect(await run('us', 'APPEND', 'k:1', '!')).toBe(3);
  });
});

describe('a part of a linked prefix', () => {
  const addPart = (to: Name, from: Name) =>
    link(to, 'ADD', from, addressOf(from), 'AS', to, 'PREFIX', 'k:a:');

  it.each(byTier({ quick: 1 }, ['eu', 'us'] as const))(
    'loses no write if it is read from %s',
    async (source) => {
      await add('us', 'eu');
      await add('eu', 'us');
      await addPart('ap', source);
      for (const [from, to] of [
        ['eu', 'us'],
        ['us', 'eu'],
      ] as const) {
        await run(from, 'SET', 'k:a:1', from);
        await link(to, 'HOME', 'k:', to);
        await follows(from, to);
        expect(await run(to, 'GET', 'k:a:1')).toBe(from);
        expect(await run(source, 'TGCACHE', 'LINK-WAIT', 'ap', '1000')).toBe(1);
        expect(await run('ap', 'GET', 'k:a:1')).toBe(from);
      }
    },
  );

  async function chain(): Promise<void> {
    await add('us', 'eu');
    await addPart('ap', 'us');
    await follows('ap', 'us');
  }

  it('is not forced away from a copy, also while that is down', async () => {
    await chain();
    nodes.us.crash();
    const forced = link('ap', 'HOME', 'k:a:', 'ap', 'FORCE');
    await expect(forced).rejects.toThrow(/the cluster 'eu'.* move the home of 'k:' instead/);
  });

  it('closes no ring', async () => {
    await chain();
    await expect(addPart('eu', 'ap')).rejects.toThrow(/use the prefix 'k:' in all links/);
    expect(await run('eu', 'SET', 'k:a:1', 'v')).toBe('OK');
  });

  it('says so and copies nothing if it has closed a ring unawares', {
    tags: 'release',
  }, async () => {
    await chain();
    nodes.ap.crash();
    await addPart('eu', 'ap');
    await nodes.ap.start();
    await says('eu', 'ap', /remove this link, which closes a ring/);
    expect(statusOf('eu', 'ap')).toMatchObject({ state: 'waits', copies: 0 });
    await link('eu', 'REMOVE', 'ap');
    await run('eu', 'SET', 'k:a:1', 'v');
    await pass(2000);
    expect(await run('ap', 'GET', 'k:a:1')).toBe('v');
  });

  it('says so if it was forced while the whole prefix moved', { tags: 'release' }, async () => {
    await add('us', 'eu');
    await add('eu', 'us');
    await addPart('ap', 'eu');
    await follows('ap', 'eu');
    await link('ap', 'PAUSE', 'eu');
    await link('us', 'HOME', 'k:', 'us');
    await link('ap', 'HOME', 'k:a:', 'ap', 'FORCE');
    await link('ap', 'RESUME', 'eu');
    await pass(2000);
    for (const name of ['us', 'ap'] as const)
      expect(await typed(name, 'list')).toMatch(/waits.*two homes/s);
    await link('ap', 'REMOVE', 'eu');
    await add('ap', 'eu', 'REPLACE');
    await follows('ap', 'eu');
    await follows('eu', 'us');
    await until(() => statusOf('us', 'eu')?.state === 'idle');
  });

  it('gets no link back, as its keys would go in a circle', async () => {
    await add('us', 'eu');
    await expect(addPart('eu', 'us')).rejects.toThrow(/a link back needs the same prefix/);
  });
});

it('the last FORCE wins, also in a cluster that has missed a move', async () => {
  for (const [to, from] of [
    ['us', 'eu'],
    ['eu', 'us'],
    ['ap', 'eu'],
  ] as const)
    await add(to, from);
  await follows('ap', 'eu');
  await link('ap', 'PAUSE', 'eu');
  await link('us', 'HOME', 'k:', 'us');
  await follows('eu', 'us');
  await link('ap', 'HOME', 'k:', 'ap', 'FORCE');
  await run('ap', 'SET', 'k:1', 'forced');
  await add('us', 'ap', 'REPLACE');
  await follows('us', 'ap');
  expect(await run('us', 'GET', 'k:1')).toBe('forced');
});

it('a home without a line keeps its keys, and gets a line with new links', async () => {
  // Homes that were stored below level 7 have no line.
  const newLine = vi.spyOn(LinkChanges.prototype, 'newLine').mockReturnValue(undefined as never);
  onTestFinished(() => newLine.mockRestore());
  await pointUsAtAp();
  newLine.mockRestore();
  await says('eu', 'us', /different homes and no common lineage/);
  expect(await typed('eu', 'list')).toContain("'k:' has no lineage");
  await link('eu', 'REMOVE', 'us');
  await link('us', 'REMOVE', 'ap');
  await add('us', 'eu', 'REPLACE');
  await follows('us', 'eu');
  expect(await run('us', 'GET', 'k:1')).toBe('eu');
  for (const name of ['eu', 'us'] as const)
    expect(await typed(name, 'list')).not.toContain('no line');
});
