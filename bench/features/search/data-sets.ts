/** The keys and queries of `npm run bench -- search`. They are equal in every run. */
import type { Word } from '../../../src/resp/words.js';
import { Prng } from '../../../src/statemachine/api/bytes.js';

export interface QueryRow {
  readonly name: string;
  /** Number of queries in one round. */
  readonly repeats: number;
  /** The highest wanted ratio to the control, or null if there is none. */
  readonly aim: number | null;
  readonly make: () => Word[];
}

export interface DataSet {
  readonly name: string;
  readonly keys: number;
  readonly definition: string;
  readonly put: (number: number) => Word[];
  readonly aims: { readonly build?: number; readonly size?: number; readonly overwrite?: number };
  readonly queries: readonly QueryRow[];
}

const prng = new Prng();
prng.seed(1);
const share = () => (prng.next() >>> 0) / 2 ** 32;
export const below = (bound: number) => Math.floor(share() * bound);
export const times = <Item>(count: number, make: (nth: number) => Item) =>
  Array.from({ length: count }, (_, nth) => make(nth));

const word = (rank: number) => `w${rank.toString(36)}x`;
/** As in a language, the frequency of a word falls with its rank. */
const text = (words: number) => times(words, () => word(Math.floor(50_000 ** share()))).join(' ');

/** Each vector has a common direction, one of 200 topics, two of 48 aspects, and noise. */
function vectorsOf(dimensions: number): () => Uint8Array {
  const draw = () => new Float32Array(dimensions).map(() => share() - 0.5);
  const [common, topics, aspects] = [draw(), times(200, draw), times(48, draw)];
  return () => {
    const [topic, one, other] = [topics[below(200)]!, aspects[below(48)]!, aspects[below(48)]!];
    const [vector, part] = [new Float32Array(dimensions), share()];
    for (let at = 0; at < dimensions; at++) {
      const aspect = part * one[at]! + (1 - part) * other[at]!;
      vector[at] = 0.6 * common[at]! + topic[at]! + aspect + 0.4 * (share() - 0.5);
    }
    return new Uint8Array(vector.buffer);
  };
}

function row(name: string, repeats: number, aim: number | null, query: () => string, more = '') {
  return { name, repeats, aim, make: () => [query(), ...more.split(' ').filter(Boolean)] };
}

function cacheOf(keys: number, dimensions: number, aims: DataSet['aims']): DataSet {
  const vector = vectorsOf(dimensions);
  const nearest = (name: string, repeats: number, aim: number, filter: string): QueryRow => {
    const query = [
      `${filter}=>[KNN 10 @v $q AS d]`,
      ...'RETURN 1 d SORTBY d PARAMS 2 q'.split(' '),
    ];
    return { name, repeats, aim, make: () => [...query, vector()] };
  };
  const filtered = [
    nearest('KNN 10, filter of 1 %', 60, 1.5, '(@user:{u7})'),
    nearest('KNN 10, filter of 50 %', 10, 0.5, `(@at:[0 ${keys / 2}])`),
  ];
  return {
    name: `vectors of ${dimensions}`,
    keys,
    aims,
    definition:
      'SCHEMA prompt TEXT user TAG at NUMERIC ' +
      `v VECTOR FLAT 6 TYPE FLOAT32 DIM ${dimensions} DISTANCE_METRIC COSINE`,
    put: (n) => [
      ...`HSET d:${n} user u${n % 100} at ${n} prompt`.split(' '),
      text(12),
      'v',
      vector(),
    ],
    queries: [nearest('KNN 10', 20, 1, '*'), ...(keys > 10_000 ? filtered : [])],
  };
}

export const vectors = cacheOf(100_000, 384, { build: 1, size: 0.4, overwrite: 2 });

const checkpoints: DataSet = {
  name: 'JSON checkpoints',
  keys: 200_000,
  definition:
    'ON JSON SCHEMA $.thread AS thread TAG $.ns AS ns TAG $.id AS id TAG $.at AS at NUMERIC',
  put(at) {
    const state = { said: text(20).split(' ') };
    const document = { thread: `t${at % 10_000}`, ns: 'main', id: `c${at}`, at, state };
    return ['JSON.SET', `d:${at}`, '$', JSON.stringify(document)];
  },
  aims: { build: 1, size: 0.7, overwrite: 2 },
  queries: [
    row(
      'newest of a thread',
      300,
      2,
      () => `@thread:{t${below(10_000)}} @ns:{main}`,
      'SORTBY id DESC LIMIT 0 1',
    ),
    row('narrow range', 50, 5, () => '@at:[500 600]', 'NOCONTENT'),
    row('all, sorted by a number', 1, null, () => '*', 'SORTBY at DESC'),
    row('all, sorted by a tag', 1, null, () => '*', 'SORTBY id DESC'),
    row('10,000 documents', 1, null, () => '@at:[0 9999]', 'LIMIT 0 10000'),
  ],
};

export const texts: DataSet = {
  name: 'texts of 60 words',
  keys: 100_000,
  definition: 'SCHEMA t TEXT',
  put: (number) => ['HSET', `d:${number}`, 't', text(60)],
  aims: { build: 1, size: 1.7, overwrite: 2 },
  queries: [
    row('rare word', 300, 3, () => word(9000 + below(9000)), 'SCORER BM25'),
    row(
      'two frequent words',
      10,
      4,
      () => `${word(10 + below(20))} ${word(30 + below(20))}`,
      'SCORER BM25',
    ),
    row('phrase of frequent words', 2, 10, () => `"${word(10)} ${word(11)}"`),
  ],
};

const million: DataSet = {
  name: 'a million small hashes',
  keys: 1_000_000,
  definition: 'SCHEMA id TAG at NUMERIC',
  put: (number) => ['HSET', `d:${number}`, 'id', `c${number}`, 'at', `${number}`],
  aims: {},
  queries: [],
};

const huge: DataSet = {
  ...texts,
  name: 'huge documents',
  keys: 5,
  put: (number) => ['HSET', `d:${number}`, 't', text(190_000)],
  aims: {},
  queries: [row('phrase, whole keys', 1, null, () => `"${word(10)} ${word(11)}"`)],
};

const wide = cacheOf(10_000, 1536, { overwrite: 5 });
export const dataSets = [vectors, wide, checkpoints, texts, million, huge];
