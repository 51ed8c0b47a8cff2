/** Random commands with the options that Redis 8.8 and Valkey 9.1 have added. */
import { Draw } from '../../statemachine/write-samples.js';
import type { Command } from './resp-pipe.js';

type Maker = (draw: Draw) => Command;

const some = <T>(draw: Draw, most: number, make: () => T) =>
  Array.from({ length: 1 + draw.below(most) }, make);
const counted = (words: readonly string[], step = 1) => [String(words.length / step), ...words];
const named = (draw: Draw, prefix: string, count = 3) => prefix + draw.below(count);
const bytes = (draw: Draw, most: number) =>
  String.fromCharCode(...some(draw, most, () => draw.below(256)));

const fields = (draw: Draw) => ['FIELDS', ...counted(some(draw, 3, () => named(draw, 'f', 5)))];
const pairs = (draw: Draw) => {
  const words = some(draw, 3, () => [named(draw, 'f', 5), draw.of(['v', 'EX', 'FIELDS'])]);
  return ['FIELDS', ...counted(words.flat(), 2)];
};
const farTime = (draw: Draw) => String(4_000_000_000 + draw.below(3));
/** Returns the parts in any order. */
const shuffled = (draw: Draw, ...parts: readonly (readonly string[])[]) =>
  parts
    .map((part) => ({ part, rank: draw.below(100) }))
    .sort((one, other) => one.rank - other.rank)
    .flatMap(({ part }) => part);

const ofHashes: readonly Maker[] = [
  (draw) => ['HEXPIRETIME', named(draw, 'h'), ...fields(draw)],
  (draw) => ['DEL', named(draw, 'h')],
];

const entryId = (draw: Draw) => `${1 + draw.below(12)}-0`;
const consumer = (draw: Draw) => draw.of(['al', 'bo']);
const read = (draw: Draw, ...options: string[]) => [
  'XREADGROUP',
  'GROUP',
  'g',
  consumer(draw),
  ...options,
  'STREAMS',
  'x',
  draw.of(['>', '>', '>', '0']),
];
/** Only released entries are idle for so long. */
const long = '1000000';

const ofGroups: readonly Maker[] = [
  (draw) => ['XADD', 'x', entryId(draw), 'f', 'v'],
  (draw) => read(draw, 'COUNT', '2'),
  (draw) => read(draw, 'CLAIM', long, ...draw.of([[], ['COUNT', '1'], ['COUNT', '2', 'NOACK']])),
  ...Array.from(
    { length: 3 },
    (): Maker => (draw) => {
      const ids = ['IDS', ...counted(some(draw, 3, () => entryId(draw)))];
      const more = draw.of([[], [], ['FORCE'], ['RETRYCOUNT', draw.of(['0', '7', '-1'])], ['x']]);
      return [
        'XNACK',
        'x',
        'g',
        draw.of(['SILENT', 'fail', 'FATAL']),
        ...shuffled(draw, ids, more),
      ];
    },
  ),
  (draw) => ['XCLAIM', 'x', 'g', consumer(draw), long, entryId(draw)],
  (draw) => ['XAUTOCLAIM', 'x', 'g', consumer(draw), long, '-', 'COUNT', '1'],
  (draw) => [
    ...draw.of([
      ['XACK', 'x', 'g'],
      ['XDEL', 'x'],
    ]),
    entryId(draw),
  ],
  (draw) => ['XGROUP', 'DELCONSUMER', 'x', 'g', consumer(draw)],
  (draw) => [
    'XPENDING',
    'x',
    'g',
    ...draw.of([[], ['-', '+', '20'], ['IDLE', long, '-', '+', '9']]),
  ],
];

const ofProducers: readonly Maker[] = [
  (draw) => ['XADD', 'p', 'IDMP', draw.of(['a', 'b', '']), named(draw, 'm', 6), '*', 'f', 'v'],
  (draw) => ['XADD', 'p', 'IDMP', 'a', named(draw, 'm', 6), draw.of(['*', '5-*']), 'f', 'v'],
  (draw) => [
    'XADD',
    'p',
    'MAXLEN',
    '5',
    'IDMPAUTO',
    'a',
    '*',
    ...shuffled(draw, ['f', 'v'], ['g', named(draw, 'v')]),
  ],
  (draw) => ['XCFGSET', 'p', 'IDMP-MAXSIZE', draw.of(['3', '3', '3', '3', '3', '4', '0', 'x'])],
];

const ofRedis: readonly Maker[] = [
  (draw) => ['SET', named(draw, 'b'), bytes(draw, 6)],
  (draw) => ['GET', named(draw, 'b')],
  (draw) => [
    'BITOP',
    draw.of(['DIFF', 'diff1', 'ANDOR', 'ONE']),
    named(draw, 'b'),
    ...some(draw, 4, () => named(draw, 'b', 4)),
  ],
  (draw) => ['ZADD', named(draw, 'z'), String(draw.below(9)), named(draw, 'm', 5)],
  (draw) => ['SADD', 'z3', named(draw, 'm', 5)],
  (draw) => {
    const keys = some(draw, 3, () => named(draw, 'z', 5));
    const weights = draw.of([[], ['WEIGHTS', ...keys.map(() => draw.of(['2', '-1', '0.5']))]]);
    const words = [...counted(keys), ...weights, 'AGGREGATE', 'COUNT'];
    const name = draw.of(['ZUNION', 'ZINTER']);
    return draw.of([
      [name, ...words, 'WITHSCORES'],
      [`${name}STORE`, named(draw, 'z'), ...words],
    ]);
  },
  (draw) => ['ZRANGE', named(draw, 'z'), '0', '-1', 'WITHSCORES'],
  (draw) => [
    'HSETEX',
    named(draw, 'h'),
    ...shuffled(
      draw,
      pairs(draw),
      draw.of([[], ['FNX'], ['FXX']]),
      draw.of([['EXAT', farTime(draw)], ['KEEPTTL']]),
    ),
  ],
  (draw) => [
    'HGETEX',
    named(draw, 'h'),
    ...shuffled(draw, fields(draw), draw.of([['EXAT', farTime(draw)], ['PERSIST']])),
  ],
  (draw) => [
    'HEXPIREAT',
    named(draw, 'h'),
    farTime(draw),
    ...shuffled(draw, fields(draw), [draw.of(['NX', 'XX', 'GT', 'LT'])]),
  ],
  (draw) => [
    'EVAL',
    `return redis.call('ECHO', ${draw.of(['math.ceil(-0.5)', '2^60', '-1e17'])})`,
    '0',
  ],
  ...ofHashes,
  ...ofGroups,
  ...ofGroups,
  ...ofProducers,
];

const position = (draw: Draw, scale: number) =>
  [draw.below(2001), draw.below(2001)].map((step) => String(20 + ((step - 1000) / 1000) * scale));

function polygonSearch(draw: Draw): Command {
  const scale = draw.of([1, 1, 30]);
  const vertices = Array.from({ length: 3 + draw.below(4) }, () => position(draw, scale));
  const area = ['BYPOLYGON', ...counted(vertices.flat(), 2)];
  const more = draw.of([[], ['ASC'], ['DESC', 'COUNT', '2'], ['BYRADIUS', '1', 'm']]);
  return draw.of([
    ['GEOSEARCH', 'g', ...area, ...more, 'WITHDIST'],
    ['GEOSEARCHSTORE', 'found', 'g', ...area, ...more],
  ]);
}

const ofValkey: readonly Maker[] = [
  (draw) => ['SET', named(draw, 'b'), bytes(draw, 6)],
  (draw) => ['BITCOUNT', named(draw, 'b', 4), String(draw.below(17) - 8)],
  (draw) => ['ZADD', named(draw, 'z'), String(draw.below(9)), named(draw, 'm', 5)],
  (draw) => ['ZSCAN', named(draw, 'z'), '0', ...shuffled(draw, ['NOSCORES'], ['MATCH', 'm[0-3]'])],
  (draw) => [
    'HSETEX',
    named(draw, 'h'),
    ...shuffled(draw, [draw.of(['NX', 'XX'])], draw.of([[], ['FNX'], ['EXAT', farTime(draw)]])),
    ...pairs(draw),
  ],
  ...ofHashes,
  (draw) => [
    'GEOADD',
    'g',
    ...some(draw, 9, () => [...position(draw, 1), named(draw, 'm', 99)]).flat(),
  ],
  polygonSearch,
  polygonSearch,
];

export function newerCommands(server: 'redis' | 'valkey', seed: number, length: number): Command[] {
  const draw = new Draw(Math.imul(seed, 2_654_435_761));
  const makers = server === 'redis' ? ofRedis : ofValkey;
  const entries = Array.from({ length: 8 }, (_, at) => ['XADD', 'x', `${at + 1}-0`, 'f', 'v']);
  const first = [['FLUSHALL'], ...entries, ['XGROUP', 'CREATE', 'x', 'g', '0']];
  first.push(['XADD', 'p', '1-0', 'f', 'v']);
  return [...first, ...Array.from({ length }, () => draw.of(makers)(draw))];
}
