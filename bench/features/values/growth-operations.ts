/** The operations of `npm run bench -- growth`. */

import { encodeCommand, encodeWords } from '../../lib/load/loads.js';
import { item } from './documents.js';

export interface Operation {
  /** `n` is the size. */
  readonly name: string;
  /** The smaller one of the two sizes. */
  readonly size: number;
  /** How much more work an operation has at ten times the size. */
  readonly work: 1 | 10;
  /** Commands that create the data, with one reply each. They run at each size. */
  readonly fill?: (size: number) => Iterable<Buffer>;
  /** What other connections send first and then never read. */
  readonly others?: (size: number, isRedis: boolean) => readonly Buffer[];
  /** The commands of one operation, by its number, or the path of an HTTP request. */
  readonly run: (at: number, size: number) => readonly Buffer[] | string;
}

const piece = 1000;
const numbers = (count: number, from = 0) => Array.from({ length: count }, (_, at) => from + at);

/** Commands that each add up to a thousand members, keys or channels. */
function* pieces(size: number, words: readonly string[], each: (at: number) => string[]) {
  for (let from = 0; from < size; from += piece) {
    const added = numbers(Math.min(piece, size - from), from).flatMap(each);
    yield encodeWords([...words, ...added]);
  }
}

function* commands(size: number, each: (at: number) => readonly string[]) {
  for (let at = 0; at < size; at++) yield encodeWords(each(at));
}

const one = (...words: readonly string[]) => [encodeWords(words)];
const hash = (size: number) => pieces(size, ['HSET', 'hash'], (at) => [`field:${at}`, 'value']);
const set = (key: string) => (size: number) =>
  pieces(size, ['SADD', key], (at) => [`${key}:${at}`]);
const sorted = (size: number) =>
  pieces(size, ['ZADD', 'sorted'], (at) => [`${at}`, `member:${at}`]);
const list = (size: number) => pieces(size, ['RPUSH', 'list'], (at) => [`element:${at}`]);
const keys = (size: number) => pieces(size, ['MSET'], (at) => [`key:${at}`, 'value']);
const string = (size: number) => [encodeCommand('SETRANGE', 'string', `${size - 1}`, 'x')];
const users = (size: number) => commands(size, userWords);
const userWords = (at: number) => ['ACL', 'SETUSER', `user${at}`, 'on', '>pw', `~${at}:*`, '+get'];

const members = 10_000;
const onValues: readonly Operation[] = [
  {
    name: 'HGET from n fields',
    size: members,
    work: 1,
    fill: hash,
    run: (at, size) => one('HGET', 'hash', `field:${(at * 7919) % size}`),
  },
  {
    name: 'HRANDFIELD from n fields',
    size: members,
    work: 1,
    fill: hash,
    run: () => one('HRANDFIELD', 'hash'),
  },
  {
    name: 'SRANDMEMBER, 10 of n members',
    size: members,
    work: 1,
    fill: set('set'),
    run: () => one('SRANDMEMBER', 'set', '10'),
  },
  {
    name: 'ZRANK among n members',
    size: members,
    work: 1,
    fill: sorted,
    run: (at, size) => one('ZRANK', 'sorted', `member:${(at * 7919) % size}`),
  },
  {
    name: 'ZRANGE, 10 of n members',
    size: members,
    work: 1,
    fill: sorted,
    run: (_, size) => one('ZRANGE', 'sorted', `${size / 2}`, `${size / 2 + 9}`),
  },
  {
    name: 'LINDEX in the middle of n elements',
    size: members,
    work: 1,
    fill: list,
    run: (_, size) => one('LINDEX', 'list', `${size / 2}`),
  },
  {
    name: 'COPY and DEL of n fields',
    size: members,
    work: 10,
    fill: hash,
    run: () => [...one('COPY', 'hash', 'copy'), ...one('DEL', 'copy')],
  },
  {
    name: 'HGETALL of n fields',
    size: members,
    work: 10,
    fill: hash,
    run: () => one('HGETALL', 'hash'),
  },
  {
    name: 'SUNIONSTORE of two sets with n members',
    size: members,
    work: 10,
    fill: (size) => [...set('a')(size), ...set('b')(size)],
    run: () => one('SUNIONSTORE', 'union', 'a', 'b'),
  },
  {
    name: 'SETRANGE of 1 in n bytes',
    size: 1_000_000,
    work: 1,
    fill: string,
    run: (at, size) => one('SETRANGE', 'string', `${(at * 7919) % size}`, 'y'),
  },
  {
    name: 'BITCOUNT of n bytes',
    size: 1_000_000,
    work: 10,
    fill: string,
    run: () => one('BITCOUNT', 'string'),
  },
];

function document(size: number): Buffer[] {
  const items = numbers(size).map(item);
  const named = Object.fromEntries(items.map((each) => [each.name, each.stock]));
  return one('JSON.SET', 'shop', '$', JSON.stringify({ items, named }));
}

const onDocuments: readonly Operation[] = [
  {
    name: 'JSON.GET of a field among n items',
    size: 1000,
    work: 1,
    fill: document,
    run: (at, size) => one('JSON.GET', 'shop', `$.items[${(at * 7919) % size}].name`),
  },
  {
    name: 'JSON.SET of one of n members',
    size: 1000,
    work: 1,
    fill: document,
    run: (at, size) => one('JSON.SET', 'shop', `$.named["Product ${(at * 7919) % size}"]`, `${at}`),
  },
  {
    name: 'JSON.ARRINSERT and ARRPOP amid n items',
    size: 1000,
    work: 1,
    fill: document,
    run: (_, size) => [
      ...one('JSON.ARRINSERT', 'shop', '$.items', `${size / 2}`, '{"id":0}'),
      ...one('JSON.ARRPOP', 'shop', '$.items', `${size / 2}`),
    ],
  },
  {
    name: 'JSON.GET with a filter on n items',
    size: 1000,
    work: 10,
    fill: document,
    run: () => one('JSON.GET', 'shop', '$.items[?(@.id == 7)].name'),
  },
  {
    name: 'JSON.GET of all n items',
    size: 1000,
    work: 10,
    fill: document,
    run: () => one('JSON.GET', 'shop'),
  },
];

/** The filter has room for the items that the measurement adds, so it does not grow. */
const filter = (size: number) => [
  encodeCommand('DEL', 'filter'),
  encodeCommand('BF.RESERVE', 'filter', '0.01', `${size}`),
];

const onFilters: readonly Operation[] = [
  {
    name: 'BF.ADD to a filter for n items',
    size: 1_000_000,
    work: 1,
    fill: filter,
    run: (at) => one('BF.ADD', 'filter', `item:${at}`),
  },
];

const onKeys: readonly Operation[] = [
  {
    name: 'SCAN, a page of n keys',
    size: 30_000,
    work: 1,
    fill: keys,
    run: () => one('SCAN', '0', 'COUNT', '100'),
  },
  {
    name: 'GET /v1/keys, a page of n keys',
    size: 30_000,
    work: 1,
    fill: keys,
    run: () => '/v1/keys?count=100',
  },
  {
    name: 'GET /v1/keys, 10 names of n bytes',
    size: 10_000,
    work: 10,
    fill: (size) => [
      encodeCommand('FLUSHALL'),
      ...commands(10, (at) => ['SET', 'n'.repeat(size) + at, '']),
    ],
    run: () => '/v1/keys?count=100',
  },
];

const onUsers: readonly Operation[] = [
  {
    name: 'ACL SETUSER beside n users',
    size: 300,
    work: 1,
    fill: users,
    run: (at, size) => one(...userWords(at % size), `~more${at % 10}`),
  },
  {
    name: 'AUTH beside n users',
    size: 300,
    work: 1,
    fill: (size) => [...users(size), encodeWords([...userWords(0), '+@all'])],
    run: () => one('AUTH', 'user0', 'pw'),
  },
  {
    name: 'CONFIG SET beside n users',
    size: 300,
    work: 1,
    fill: users,
    run: (at) => one('CONFIG', 'SET', 'maxmemory', `${1e9 + at}`),
  },
];

const increment = "function(keys, args) return redis.call('INCR', keys[1]) end";
const register = (at: number) => `redis.register_function('f${at}', ${increment})`;
const loadLibrary = (name: string, body: string) => {
  return encodeCommand('FUNCTION', 'LOAD', 'REPLACE', `#!lua name=${name}\n${body}`);
};
/** SHA-1 is computed by the server, so the scripts are sent with EVAL. */
const script = (at: number) =>
  `if ARGV[1] == 'state${at}' then return 0 end return redis.call('INCR', KEYS[1])`;

const onScripts: readonly Operation[] = [
  {
    name: 'FCALL from a library with n functions',
    size: 100,
    work: 1,
    fill: (size) => [loadLibrary('lib', numbers(size).map(register).join('\n'))],
    run: (at, size) => one('FCALL', `f${at % size}`, '1', 'count'),
  },
  {
    name: 'FUNCTION LOAD beside n libraries',
    size: 100,
    work: 1,
    fill: (size) => numbers(size).map((at) => loadLibrary(`lib${at}`, register(at))),
    run: (at, size) => [loadLibrary(`lib${at % size}`, `${register(at % size)} -- ${at}`)],
  },
  {
    name: 'EVAL of n scripts in turn',
    size: 300,
    work: 1,
    fill: (size) => commands(size, (at) => ['SCRIPT', 'LOAD', script(at)]),
    run: (at, size) => one('EVAL', script(at % size), '1', 'count', ''),
  },
  {
    name: 'SCRIPT LOAD beside n scripts',
    size: 300,
    work: 1,
    fill: (size) => commands(size, (at) => ['SCRIPT', 'LOAD', script(at)]),
    run: (at, size) => one('SCRIPT', 'LOAD', script(1e6 * size + at)),
  },
];

const subscribe = (word: string) => (size: number) => [
  Buffer.concat([...pieces(size, [word], (at) => [`news:${at}:*`])]),
];
const perClient = (size: number, each: (at: number) => readonly string[]) =>
  numbers(size).map((at) => encodeWords(each(at)));
const hello = encodeCommand('HELLO', '3');

const onConnections: readonly Operation[] = [
  {
    name: 'PUBLISH beside n channels',
    size: 1000,
    work: 1,
    others: subscribe('SUBSCRIBE'),
    run: () => one('PUBLISH', 'other', 'text'),
  },
  {
    name: 'PUBLISH beside n patterns',
    size: 1000,
    work: 10,
    others: subscribe('PSUBSCRIBE'),
    run: () => one('PUBLISH', 'other', 'text'),
  },
  {
    name: 'SET beside n near caches of other keys',
    size: 100,
    work: 1,
    // The near cache of tgcache reads a stream of changes, that of Redis is notified.
    others: (size, isRedis) =>
      isRedis
        ? perClient(size, (at) => ['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', `app${at}:`]).map(
            (tracking) => Buffer.concat([hello, tracking]),
          )
        : perClient(size, (at) => [
            'XREAD',
            'BLOCK',
            '0',
            'STREAMS',
            `tgcache:changed-keys:app${at}:`,
            '$',
          ]),
    run: (at) => one('SET', `other:${at % 100}`, 'value'),
  },
  {
    name: 'SET beside n tracked keys',
    size: members,
    work: 1,
    fill: keys,
    others: (size) => [
      Buffer.concat([
        hello,
        encodeCommand('CLIENT', 'TRACKING', 'ON'),
        ...pieces(size, ['MGET'], (at) => [`key:${at}`]),
      ]),
    ],
    run: (at) => one('SET', `other:${at % 100}`, 'value'),
  },
  {
    name: 'PING beside n clients',
    size: 100,
    work: 1,
    others: (size) => perClient(size, () => ['PING']),
    run: () => one('PING'),
  },
  {
    name: 'CLIENT LIST of n clients',
    size: 100,
    work: 10,
    others: (size) => perClient(size, () => ['PING']),
    run: () => one('CLIENT', 'LIST'),
  },
  {
    name: 'SET beside n watched keys',
    size: members,
    work: 1,
    others: (size) => [Buffer.concat([...pieces(size, ['WATCH'], (at) => [`key:${at}`])])],
    run: (at) => one('SET', `other:${at % 100}`, 'value'),
  },
  {
    name: 'EXEC of n commands',
    size: 100,
    work: 10,
    run: (_, size) => [
      encodeCommand('MULTI'),
      ...commands(size, (at) => ['SET', `key:${at}`, 'value']),
      encodeCommand('EXEC'),
    ],
  },
  {
    name: 'WATCH of n keys and EXEC',
    size: 100,
    work: 10,
    run: (_, size) => [
      ...pieces(size, ['WATCH'], (at) => [`key:${at}`]),
      encodeCommand('MULTI'),
      encodeCommand('PING'),
      encodeCommand('EXEC'),
    ],
  },
];

export const operations = [
  ...onValues,
  ...onDocuments,
  ...onFilters,
  ...onKeys,
  ...onUsers,
  ...onScripts,
  ...onConnections,
];
