/** The log as each of three nodes shows it, while nodes pause, end and come. */
import { beforeAll, expect, it } from 'vitest';
import type { LogEntry, LogPage } from '../../../src/features/inspection/shapes/log.js';
import { type Cluster, type Sent, startCluster, waitFor } from '../../harness/scenario/index.js';
import { expectDescribed, operations } from '../http/described-answers.js';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
});

const command = (...words: string[]) => cluster.leader.command(...words);
const ids = ['n1', 'n2', 'n3'];

const ask = (id: string, path: string, options: Sent = {}) =>
  cluster.node(id).http('GET', path, options);

async function look(id: string, query = '', options: Sent = {}): Promise<LogPage> {
  const { status, body } = await ask(id, `/v1/log${query}`, options);
  expect([status, body.toString()]).toMatchObject([200, expect.any(String)]);
  return JSON.parse(body.toString());
}

const keyOf = ({ did }: LogEntry) => (did.kind === 'commands' ? (did.first?.key ?? null) : null);
const throughOf = ({ disks }: LogPage, node: string) => {
  const disk = disks.find((each) => each.node === node)!;
  return disk.through!;
};

it('shows an entry at each node, which nodes have it and how long it took', async () => {
  // Times are taken from the first look on.
  for (const id of ids) await look(id);
  const sentMs = cluster.leader.wallMs;
  await command('SET', 'first', '1');
  for (const id of ids) {
    const page = await waitFor(`the entry at ${id}, on all disks`, async () => {
      const page = await look(id);
      const entry = page.entries.find((each) => keyOf(each) === 'first');
      const isThere = ids.every((node) => throughOf(page, node) >= (entry?.index ?? 1e9));
      return isThere && entry?.tookMs !== null ? page : null;
    });
    expect(page.disks.map(({ node }) => node)).toEqual(['n1', 'n2', 'n3']);
    expect(page.leader).toBe(cluster.leader.id);
    const entry = page.entries.find((each) => keyOf(each) === 'first')!;
    expect(Math.abs(entry.at! - sentMs)).toBeLessThanOrEqual(2);
    expect(page.entries.map(({ did }) => did.kind)).toContain('term');
    expect(page.entries.at(-1)).toMatchObject({ index: 1, did: { kind: 'members' } });
  }
});

it('all nodes answer as the OpenAPI document says', async () => {
  await command('SET', 'some', 'value');
  const readable = operations.filter(({ path, method }) => method === 'GET' && !path.includes('{'));
  for (const { path, operation } of readable) {
    // A stream without an end.
    if (path === '/v1/changes') continue;
    for (const id of ids) {
      const { status, headers, body } = await ask(id, path);
      expectDescribed(operation, { status, headers, text: body.toString() });
      expect([path, status]).toEqual([path, 200]);
    }
  }
});

it('returns parts of the log, and finds keys', async () => {
  for (let at = 0; at < 10; at++) await command('SET', `part:${at}`, '1');
  const found = await waitFor('the last entry at n1', async () => {
    const page = await look('n1', '?match=part:*');
    return page.entries.some((each) => keyOf(each) === 'part%3A9') ? page : null;
  });
  expect(found.lookedTo).toBe(1);
  const [newer, older] = [found.entries[0]!.index, found.entries.at(-1)!.index];
  const between = await look('n1', `?after=${older}&before=${newer}&match=part:*`);
  expect(between.entries).toEqual(found.entries.slice(1, -1));
  expect((await look('n1', '?count=1')).entries.map(({ did }) => did.kind)).toContain('term');
  const kinds = new Set((await look('n1', '?kind=members')).entries.map(({ did }) => did.kind));
  expect([...kinds]).toEqual(['members']);
  for (const query of ['kind=x', 'kind=terms&match=a', `match=${'a'.repeat(2000)}`, 'count=0']) {
    expect((await ask('n1', `/v1/log?${query}`)).status, query).toBe(400);
  }
});

it('shows only keys that the user may read, and requires permission', async () => {
  const rules = (name: string, ...more: string[]) =>
    command('ACL', 'SETUSER', name, 'on', `>${name}`, '~app:*', ...more);
  await rules('some', '+@all');
  await rules('few', '+@all', '-monitor');
  await rules('none', '+@all', '-cluster');
  await command('MSET', 'secret:1', '1', 'app:1', '1');
  await command('SET', 'secret:2', '1');
  const as = (name: string): Sent => ({
    headers: { authorization: `Basic ${btoa(`${name}:${name}`)}` },
  });
  const page = await waitFor('the entries', async () => {
    const page = await look('n2', '', as('some'));
    return page.entries.some((each) => keyOf(each) === 'app%3A1') ? page : null;
  });
  expect(JSON.stringify(page)).not.toContain('secret');
  expect((await look('n2', '?match=secret*', as('some'))).entries).toEqual([]);
  expect((await ask('n2', '/v1/log', as('few'))).status).toBe(403);
  expect((await ask('n2', '/v1/log', as('none'))).status).toBe(403);
});

it('shows that a paused follower has nothing new', async () => {
  const [leader, paused, other] = ids as [string, string, string];
  cluster.node(paused).pause();
  await command('SET', 'while-paused', '1');
  const seen = await waitFor('its silence', async () => {
    const page = await look(other);
    return page.disks.find(({ node }) => node === paused)!.answers ? null : page;
  });
  const { index } = seen.entries.find((each) => keyOf(each) === 'while-paused')!;
  expect(throughOf(seen, paused)).toBeLessThan(index);
  expect(throughOf(seen, leader)).toBeGreaterThanOrEqual(index);
  expect(seen.commitIndex).toBeGreaterThanOrEqual(index);
  cluster.node(paused).resume();
  await waitFor(
    'it to catch up',
    async () => throughOf(await look(other), paused) >= index || null,
  );
});

it('shows new members, and the new leader after the old one was killed', async () => {
  await cluster.place().start();
  const old = cluster.leader.id;
  const changes = await waitFor('n4 to vote', async () => {
    const { entries } = await look(old, '?kind=members');
    const all = entries.flatMap(({ did }) => (did.kind === 'members' ? did.changes : []));
    return all.some(({ node, now }) => node === 'n4' && now === 'votes') ? all : null;
  });
  expect(changes).toContainEqual({ node: 'n4', now: 'learns', isKnown: false });
  const { term } = await look(old);
  cluster.node(old).crash();
  const leader = (await cluster.ready()).id;
  const [newest] = (await look(leader, '?kind=terms')).entries;
  expect(newest).toMatchObject({ did: { kind: 'term', leader } });
  expect(newest!.term).toBeGreaterThan(term);
});
