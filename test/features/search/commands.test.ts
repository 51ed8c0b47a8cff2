/** The replies and errors of the commands of search. */
import { beforeAll, expect, it } from 'vitest';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { ask, logIn } from '../../harness/scenario/users.js';
import { blob, blobOf, times, useLimits } from './searches.js';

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
  ['@g:{a} ~shoes', [2, 1]],
  ['red | shoes', [1, 2]],
  ['red=>{$weight: 0} | shoes', [2, 1]],
  ['red | (@t:(shoes) => { $weight: $low; })=>{$weight:9}', [2, 1]],
  ['~@g:{$xy}', [3, 1, 2]],
  ['@v:[VECTOR_RANGE 2 $q] @v:[VECTOR_RANGE 0.5 $q]', [2]],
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
  ['Use `INDEXEMPTY`', '@g:{""}'],
  ['Use `INDEXEMPTY`', '@t:""'],
  ['* as the text of a field', '@t:(*)'],
  ["to be defined with 'INDEXMISSING'", 'ismissing(@g)'],
  ['Invalid value (-1)', 'red=>{$weight: -1}'],
  ['the attribute slop', 'red=>{$slop: 1}'],
  ['dialect 1', '~red shoes'],
  ['after ~', '~@v:[VECTOR_RANGE 1 $q]'],
  ['more than 8 VECTOR_RANGE', '@v:[VECTOR_RANGE 1 $q] '.repeat(9)],
  ['KNN and VECTOR_RANGE', '@v:[VECTOR_RANGE 1 $q]=>[KNN 1 @v $q]'],
  ['Expected a TAG field', '@n:{1}'],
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
  ['FT.CREATE x SCHEMA p GEOSHAPE', 'does not support the field type GEOSHAPE'],
  ['FT.CREATE x SCHEMA t NUMERIC INDEXEMPTY', 'does not support INDEXEMPTY for the type NUMERIC'],
  ['FT.INFO x', 'Unknown index name'],
  ['FT.DROPINDEX x', 'Unknown Index name'],
  ['FT.SEARCH x *', 'x: no such index'],
  ['FT.SEARCH i * HIGHLIGHT', 'does not support the argument `HIGHLIGHT`'],
  ['FT.AGGREGATE i * GROUPBY 1 @z', 'Property `z` not loaded'],
  ['FT.SEARCH i * SORTBY n SORTBY g', 'several SORTBY'],
  ['FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 AS g', '`g` specified more than once'],
  ['FT.AGGREGATE i * APPLY year(@n) AS y', 'see `year(@n)`'],
  ['FT.AGGREGATE i * APPLY @g+1 AS y', 'Could not convert value to a number'],
  ['FT.AGGREGATE i * APPLY @__score AS y', '`__score` not loaded'],
  ['FT.SEARCH i * GEOFILTER n 1 1 1 m', 'needs a GEO field'],
  ['FT.CURSOR GC i 0', 'does not support FT.CURSOR GC'],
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

it('APPLY computes columns before and after GROUPBY', async () => {
  expect(
    await ask(
      await node.pipe(),
      'FT.AGGREGATE i red APPLY 20-@n/2*3-1 AS x APPLY -(@x+.5) AS n LOAD 1 z APPLY @z+1 AS y',
      'FT.AGGREGATE i * APPLY 0/0 AS x GROUPBY 1 @x REDUCE COUNT 0 AS c APPLY @c*2 FILTER @c+1==4',
    ),
  ).toEqual(['[:1 [n -7.5 x 7]]', '[:1 [x nan c 3 @c*2 6]]']);
});

it('ranks by the score and by several distances together', async () => {
  const near = (name: string) => `@v:[VECTOR_RANGE 2 $${name}]=>{$YIELD_DISTANCE_AS: ${name}}`;
  const best = async (formula: string) => {
    const options = `ADDSCORES LOAD 3 __key a b APPLY ${formula} AS x SORTBY 2 @x DESC MAX 1`;
    const query = [
      `${near('a')} ${near('b')} ~red`,
      'PARAMS',
      '4',
      'a',
      blob(1, 0),
      'b',
      blob(0, 1),
    ];
    return String(await run('FT.AGGREGATE i', ...query, ...options.split(' ')));
  };
  expect(await best('@__score-@a-@b')).toMatch(/^2,__key,d:1,a,1,b,0,__score,0\.\d+,x,/);
  expect(await best('@__score/9-@a-@b')).toMatch(/^2,__key,d:2,.*,__score,0,x,-0.58/);
});

it('checks a radius, and tells doubles apart that FLOAT32 cannot', async () => {
  await run(
    'FT.CREATE p PREFIX 1 p: SCHEMA p GEO v VECTOR FLAT 6 TYPE FLOAT64 DIM 1 DISTANCE_METRIC L2',
  );
  for (const [nth, number] of [1, 1 + 2 ** -40, 1e59, 1e61, 1e-61].entries()) {
    await run(`HSET p:${nth} p`, `${nth}, 0`, 'v', blobOf('FLOAT64', [number]));
  }
  const nearest = ['*=>[KNN 9 @v $q]', 'NOCONTENT', 'PARAMS', '2', 'q', blobOf('FLOAT64', [2])];
  expect(await run('FT.SEARCH p', ...nearest)).toEqual([3, 'p:1', 'p:0', 'p:2']);
  const within = (circle: string) => run(`FT.SEARCH p * NOCONTENT GEOFILTER p ${circle}`);
  expect(await within('0 0 111226 m')).toEqual([1, 'p:0']);
  expect(await within('0 0 111227 m')).toEqual([2, 'p:0', 'p:1']);
  for (const wrong of ['181 0 1 m', '0 x 1 m', '0 0 0 m', '0 0 1 yd']) {
    await expect(within(wrong)).rejects.toThrow('Invalid GeoFilter');
  }
  await run('FT.DROPINDEX p DD');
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
