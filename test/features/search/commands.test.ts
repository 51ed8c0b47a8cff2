/** The replies and errors of the commands of search. */
import { beforeAll, expect, it } from 'vitest';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { ask, logIn } from '../../harness/scenario/users.js';
import { blob, times, useLimits } from './searches.js';

let node: ScenarioNode;
const run = (line: string, ...more: string[]) => node.command(...line.split(' '), ...more);
const utf8 = (text: string) => Buffer.from(text).toString('latin1');
const find = (query: string) =>
  run('FT.SEARCH i', query, 'NOCONTENT', 'PARAMS', '6', 'q', blob(1, 0), 'low', '7', 'xy', 'x\\ y');

beforeAll(async () => {
  node = await startNode();
  const vector = 'v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE';
  await run(`FT.CREATE i PREFIX 1 d: SCHEMA t TEXT g TAG n NUMERIC SORTABLE ${vector}`);
  await run('HSET d:1 g a n 8 t', 'Red shoes for the running man', 'v', blob(0, 1));
  await run('HSET d:2 g a n 6 t', 'shoes', 'v', blob(1, 1));
  await run('HSET d:3 n 12 t', utf8('ann\\-1.notes ÄPFEL'), 'g', utf8('X y, voilà'));
  await run('HSET d:wrong n many');
  await run('FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.a[*] AS a TAG');
  await run('JSON.SET j:1 $ {"a":["x",true],"b":{"c":1.5}}');
});

it.each([
  ['shoe', [2, 1]],
  ['"shoes running"', [1]],
  ['"running shoes"', []],
  ['the', []],
  ['@g:{a} the', [1, 2]],
  ['@g:{a} @t:"the"', []],
  ['@g:{a} @t:"--"', []],
  ['"shoes for"', [1]],
  ['"will shoes"', []],
  ['@t:"ann\\-1.notes"', [3]],
  [utf8('äpfel @g:{VOILÀ} @g:{x\\ y} @g:{vo*}'), [3]],
  ['@n>=$low @n!=12', [1]],
  ["(red'shoes) | (man's)", [1]],
  ['shoes -5', []],
  ['@g:{a\\ * | x\\ *}', [3]],
  ['@g:{$xy}', [3]],
  ['the=>[KNN 1 @v $q]', [2]],
  ['*=>[KNN 5 @v $q]', [2, 1]],
])('%s finds %j', async (query, keys) => {
  expect(await find(query)).toEqual([keys.length, ...keys.map((key) => `d:${key}`)]);
});

it.each([
  ['Syntax error at offset 4 near )', 'red )'],
  ['Unknown field at offset 2 near z', '@z:red'],
  ['No such parameter `z`', '@g:{$z}'],
  ['empty values', '@g:{""}'],
  ['empty values', '@t:""'],
  ['* as the text of a field', '@t:(*)'],
  ['fuzzy', '%red%'],
  ['dialect 1', '-red shoes'],
  ['dialect 1', '@t:red shoes'],
  ['dialect 1', 'red shoes | man'],
  ['in a union', 'red | @v:[VECTOR_RANGE 1 $q]'],
  ['blob size (1)', '*=>[KNN 1 @v $low]'],
  ['levels of nesting', '('.repeat(60_000)],
  ['levels of nesting', '-'.repeat(60_000)],
  ['4096 terms', 'x '.repeat(5000)],
  ['65536 bytes', 'x'.repeat(70_000)],
])('a query is refused with: %s', async (error, query) => {
  await expect(find(query)).rejects.toThrow(error);
});

it.each([
  ['FT.CREATE i SCHEMA t TEXT', 'Index already exists'],
  ['FT.CREATE x SCHEMA p GEO', 'does not support the field type GEO'],
  ['FT.CREATE x SCHEMA t TAG INDEXMISSING', 'does not support INDEXMISSING'],
  ['FT.INFO x', 'Unknown index name'],
  ['FT.DROPINDEX x', 'Unknown Index name'],
  ['FT.SEARCH x *', 'x: no such index'],
  ['FT.SEARCH i * HIGHLIGHT', 'does not support the argument `HIGHLIGHT`'],
  ['FT.AGGREGATE i * GROUPBY 1 @z', 'Property `z` not loaded'],
  ['FT.SEARCH i * SORTBY n SORTBY g', 'several SORTBY'],
  ['FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 AS g', '`g` specified more than once'],
  ['FT.ALTER i', "'FT.ALTER': tgcache does not support this command of search"],
  ["EVAL redis.call('FT.SEARCH') 0", 'does not support search in scripts'],
])('%s is refused', async (line, error) => {
  await expect(run(line)).rejects.toThrow(error);
});

it('replies have the shapes of Redis in both protocols', async () => {
  const lines = ['FT.SEARCH j @a:{true} RETURN 4 a $.b AS b', 'FT.INFO i'];
  const [two, three] = [
    await ask(await node.pipe(), ...lines),
    await ask(await node.pipe(3), ...lines),
  ];
  expect(two[0]).toBe('[:1 j:1 [a x b {"c":1.5}]]');
  expect(three[0]).toBe(
    '[+attributes [] +total_results :1 +format +STRING +results ' +
      '[[+id j:1 +extra_attributes [a x b {"c":1.5}] +values []]] +warning []]',
  );
  expect(two[1]).toContain('[identifier n attribute n type NUMERIC SORTABLE UNF]');
  expect(three[1]).toContain('[identifier n attribute n type NUMERIC flags [SORTABLE UNF]]');
  expect(two[1]).toMatch(/num_docs :3 .* hash_indexing_failures :1 indexing :0 percent_indexed 1/);
});

it.each(['', 'STOPWORDS 1 x '])('node-redis 4 can read FT.INFO by position %s', async (option) => {
  await run(`FT.CREATE old PREFIX 1 d: ${option}SCHEMA n NUMERIC`);
  const info = (await run('FT.INFO old')) as unknown[];
  await run('FT.DROPINDEX old');
  expect([9, 39, 41, 43].map((at) => info[at])).toEqual([3, 1, 0, '1']);
  expect([20, 44, 46].map((at) => info[at])).toEqual([
    'percent_indexed',
    'gc_stats',
    'cursor_stats',
  ]);
  expect(info.indexOf('stopwords_list')).toBe(option === '' ? -1 : 22);
});

it('FT.AGGREGATE runs its stages in order', async () => {
  const reducers = ['SUM', 'MIN', 'MAX', 'AVG'].map((name) => `REDUCE ${name} 1 @n AS ${name}`);
  expect(
    await ask(
      await node.pipe(),
      `FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 ${reducers.join(' ')} FILTER @MIN<7&&@g=="a"`,
      'FT.AGGREGATE i * LOAD 1 __key SORTBY 2 @n DESC LIMIT 1 1',
    ),
  ).toEqual([
    '[:1 [g a __generated_aliascount 2 SUM 14 MIN 6 MAX 8 AVG 7]]',
    '[:3 [__key d:1 n 8]]',
  ]);
});

it('values of JSON keep their types, and sortable texts are grouped in lower case', async () => {
  const pipe = await node.pipe();
  await ask(
    pipe,
    'FT.CREATE vj ON JSON PREFIX 1 v: SCHEMA $.t TAG',
    'FT.CREATE vh PREFIX 1 v: SCHEMA g TAG SORTABLE',
    ...['10', '"1x"', '9', 'true', 'null'].map((m, nth) => `JSON.SET v:${nth} $ {"m":${m}}`),
    'HSET v:a g Ab',
    'HSET v:b g aB',
  );
  expect(await run('FT.SEARCH vj * RETURN 2 $.m __key LIMIT 3 2')).toEqual([
    5,
    'v:3',
    ['$.m', '1', '__key', 'v:3'],
    'v:4',
    ['$.m', null, '__key', 'v:4'],
  ]);
  expect(
    await ask(
      pipe,
      'FT.AGGREGATE vj * LOAD 3 $.m AS m SORTBY 1 @m MAX 4',
      'FT.AGGREGATE vh * GROUPBY 1 @g REDUCE COUNT 0 AS c',
      'FT.AGGREGATE vh * LOAD 2 g g',
    ),
  ).toEqual(['[:5 [m 1] [m 9] [m 10] [m 1x]]', '[:1 [g ab c 2]]', '[:2 [g Ab] [g aB]]']);
  await ask(pipe, 'FT.DROPINDEX vj DD', 'FT.DROPINDEX vh DD');
});

it('returns long values whole, and refuses results above its limits', async () => {
  const long = times(40_000, String).join();
  const json = JSON.stringify({ a: ['long'], long, many: times(30_000, Number) });
  await run('JSON.SET j:2 $', json);
  expect(await run('FT.SEARCH j @a:{long} RETURN 2 $ $.long')).toEqual([
    1,
    'j:2',
    ['$', json, '$.long', long],
  ]);
  useLimits({ searchReplyBytesMax: 100_000, searchHitsMax: 2 });
  await expect(run('FT.SEARCH j @a:{long}')).rejects.toThrow('at most 100000 bytes');
  await expect(run('FT.AGGREGATE i *')).rejects.toThrow('at most 2 matches');
});

it.each(['~d:1*', '~d:', '~d:?*', '%W~d:*', '~d[:*', '~d:[^1]*', '(~d:* +get)'])(
  'a user with %s learns nothing about the keys',
  async (rule) => {
    const user = await logIn(node, 'ann', 'resetkeys', '+@search', '~j*', rule);
    const lines = [
      'SEARCH i @z:x',
      'AGGREGATE i *',
      'INFO i',
      'DROPINDEX i',
      'CREATE x SCHEMA t TAG',
    ];
    expect(new Set(await ask(user, ...lines.map((line) => `FT.${line}`)))).toEqual(
      new Set(['-NOPERM User ann may not read all keys that the index can contain']),
    );
    expect(await ask(user, 'FT._LIST')).toEqual(['[j]']);
  },
);

it('DD needs the right to write', async () => {
  const user = await logIn(node, 'bob', '+@search', '%R~d:*');
  expect(await ask(user, 'FT.DROPINDEX i DD', 'FT.SEARCH i * LIMIT 0 0')).toEqual([
    expect.stringContaining('may not write'),
    '[:3]',
  ]);
});

it('HTTP lists the indexes that a user may read, and has metrics', async () => {
  await logIn(node, 'cat', '+@search', '~d:*');
  const headers = { authorization: `Basic ${btoa('cat:pw')}` };
  const { body } = await node.http('GET', '/v1/indexes', { headers });
  expect(JSON.parse(String(body)).indexes).toMatchObject([{ name: 'i', keys: 3, failures: 1 }]);
  expect(String((await node.http('GET', '/metrics')).body)).toMatch(
    /^tgcache_search_indexes.* 2$/m,
  );
});
