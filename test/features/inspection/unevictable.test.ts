/** What a node reports about the keys that can't be evicted, and about the settings for them. */
import { describe, expect, it } from 'vitest';
import { findCommonPrefixes } from '../../../src/features/inspection/unevictable/prefix-groups.js';
import type { NoticeReport } from '../../../src/group/node-reports.js';
import { pass, type ScenarioNode, startNode } from '../../harness/scenario/index.js';

const value = 'x'.repeat(1000);
const range = (count: number) => Array.from({ length: count }, (_, at) => at);

async function write(node: ScenarioNode, prefix: string, count: number, text = value) {
  await node.command('MSET', ...range(count).flatMap((at) => [`${prefix}${at}`, text]));
}

async function noticeAt(node: ScenarioNode, check: string, login?: string) {
  await pass(1000);
  const headers = login === undefined ? {} : { authorization: `Basic ${btoa(login)}` };
  const { body } = await node.http('POST', '/', { headers, body: '["INFO","notices"]' });
  const lines = String(JSON.parse(body.toString()).result).matchAll(/^notice\d+:(.*)/gm);
  return [...lines]
    .map(([, text]): NoticeReport => JSON.parse(text!))
    .find((each) => each.check === check);
}

const get = async (node: ScenarioNode, path: string) =>
  JSON.parse((await node.http('GET', `/v1/eviction/${path}`)).body.toString());

it.each([
  [{ superset_data_: 50 }, ['superset_data_']],
  [{ superset_data_: 50, superset_filter_: 2 }, ['superset_data_', 'superset_filter_']],
  [{ ':1:views.cache_page.': 50, ':1:session': 5 }, [':1:views.cache_page.']],
  [{ 'page-': 3, '/api/': 2, 'a|': 1 }, ['page-', '/api/', 'a|']],
  [{ 'log:2027-01-09:': 50 }, ['log:']],
  [{ 'user:': 50, 'user:old:': 5, plain: 1 }, ['user:', '']],
])('finds the prefixes of %j', (counts, expected) => {
  const names = Object.entries(counts).flatMap(([prefix, count]) =>
    range(count).map((at) => ({ name: prefix + at, isCut: false, isProtected: false, weight: 1 })),
  );
  expect(findCommonPrefixes(names).map(({ prefix }) => prefix)).toEqual(expected);
});

it('finds one large key among more small ones than it samples, and counts exactly', async () => {
  const node = await startNode();
  await write(node, 'web_sess_', 5000, '');
  await write(node, 'report.', 1, value.repeat(100));
  expect((await get(node, 'unevictable')).prefixes).toMatchObject([
    { prefix: 'web_sess_', keys: 5000 },
    { prefix: 'report.', keys: 1 },
  ]);
});

describe('the notice about the largest prefixes', () => {
  const check = 'unevictable-prefixes';

  it.each([
    ['reloadable-tlru', ''],
    ['noeviction', 'maxmemory-policy reloadable-tlru '],
  ])('has a command that works under %s, and keeps the listed prefixes', async (policy, more) => {
    const set = { maxmemory: '100kb', 'maxmemory-policy': policy, 'evict-prefixes': "it's:" };
    const node = await startNode(set);
    await write(node, 'session:', 9);
    expect(await noticeAt(node, check)).toBeUndefined();
    await write(node, "$(a b)*'\n_", 81);
    const { cause, remedy } = (await noticeAt(node, check))!;
    const prefix = '%24%28a%20b%29%2A%27%0A_';
    expect(cause).toContain(`'${prefix}' (about 90%), 'session:' (about 10%).`);
    const [, command, list] = /run: (.*) '(.*)'$/.exec(remedy)!;
    expect([command, list]).toEqual([`CONFIG SET ${more}evict-prefixes`, `it%27s: ${prefix}`]);
    await node.command(...command!.split(' '), list!);
    await write(node, "it's:", 1);
    expect(await noticeAt(node, check)).toBeUndefined();
    expect(node.machine.keyspace.unevictable.keys).toBe(9);
  });

  it("doesn't suggest a protected prefix, or a small one in its place", async () => {
    const node = await startNode({ maxmemory: '100kb', 'keep-prefixes': 'jobs:' });
    await write(node, 'session:', 5);
    await write(node, 'jobs:', 85);
    const { cause, remedy } = (await noticeAt(node, check))!;
    expect(cause).toMatch(/'jobs:'.*'session:'/);
    expect(remedy).not.toContain('evict-prefixes');
  });

  it('counts keys if maxkeys is the limit', async () => {
    const node = await startNode({ maxkeys: '100' });
    await write(node, 'large:', 9);
    await write(node, 'many:', 81, '');
    expect((await noticeAt(node, check))?.cause).toContain("'many:' (about 90%), 'large:'");
  });

  it('only names keys that the user may list', async () => {
    const node = await startNode({ maxmemory: '100kb' });
    await write(node, 'own:', 20);
    await write(node, 'secret:', 70);
    await node.command('ACL', 'SETUSER', 'app', 'on', '>a', '~own:*', '+@read', '+info');
    await node.command('ACL', 'SETUSER', 'blind', 'on', '>b', '~*', '+type', '+info');
    const notice = JSON.stringify(await noticeAt(node, check, 'app:a'));
    expect(notice).toContain('own:');
    expect(notice).not.toContain('secret');
    expect(await noticeAt(node, check, 'blind:b')).toBeUndefined();
  });
});

it('a notice says when the policy ignores evict-prefixes', async () => {
  const node = await startNode({ 'evict-prefixes': 'page:' });
  const causeAfter = async (...pair: string[]) => {
    await node.command('CONFIG', 'SET', ...pair);
    return (await noticeAt(node, 'ignored-prefixes'))?.cause;
  };
  expect(await causeAfter('maxmemory-policy', 'reloadable-tlru')).toBeUndefined();
  expect(await causeAfter('maxmemory-policy', 'noeviction')).toContain('is noeviction');
  expect(await causeAfter('maxmemory-policy', 'allkeys-lru')).toContain('is allkeys-lru');
  expect(await causeAfter('evict-prefixes', '')).toBeUndefined();
});

it.each(['reloadable-tlru', 'allkeys-lru', 'volatile-ttl', 'noeviction'])(
  'the forecast matches what other prefixes then do under %s',
  async (policy) => {
    const before = { 'evict-prefixes': 'a:', 'keep-prefixes': 'b:' };
    const node = await startNode({ maxmemory: '1mb', 'maxmemory-policy': policy, ...before });
    for (const [at, prefix] of ['a:', 'b:', 'c d:', 'e:'].entries()) {
      await write(node, prefix, 2 ** at);
    }
    await node.command('SET', 'row', value, 'RELOADABLE', 'EX', 100);
    await node.command('SET', 'b:lock', value, 'EX', 100);
    const after = { 'evict-prefixes': 'b:,c%20d: e:', 'keep-prefixes': 'e:' };
    const forecast = await get(node, `forecast?${new URLSearchParams(after)}`);
    await node.command('CONFIG', 'SET', ...Object.entries(after).flat());
    await pass(1000);
    expect(forecast).toEqual(node.machine.keyspace.unevictable);
    expect((await get(node, 'forecast?keep-prefixes=a*')).error).toContain('not patterns');
  },
);
