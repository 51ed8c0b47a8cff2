/** Draws keys and searches, and answers a search by reading all keys, without the feature. */
import { type Reply, ReplyReader } from '../../../src/resp/reply.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import { commandOf } from '../../../src/resp/words.js';
import { keyspaceSpecs } from '../../../src/statemachine/api/commands.js';
import type { ScenarioNode, Value } from '../../harness/scenario/index.js';
import { drawPoint, drawTree, holds, type PlainValues, print, tags, words } from './query-trees.js';
import { blobOf, type Dice, times } from './searches.js';

export type KeyType = 'HASH' | 'JSON';

export interface PlainKey extends PlainValues {
  readonly name: string;
  readonly content: readonly string[];
  readonly vectors: Readonly<Record<string, readonly number[] | undefined>>;
}

/** Each type of vectors can hold these numbers exactly. */
const coordinates = times(501, (nth) => (nth - 250) / 2);
const drawVector = ({ pick }: Dice) => times(3, () => pick(coordinates));
const vectorFields = { v: 'FLOAT32', w: 'FLOAT64', h: 'FLOAT16', b: 'BFLOAT16' } as const;
const vectorEntries = Object.entries(vectorFields);
const coordinateByBlob = new Map(
  vectorEntries.flatMap(([, type]) =>
    coordinates.map((n) => [type + blobOf(type, [n]), n] as const),
  ),
);

export function definitionOf(type: KeyType): string[] {
  const fields = [
    't TEXT INDEXEMPTY',
    'g TAG INDEXEMPTY',
    'n NUMERIC',
    'p GEO',
    ...vectorEntries.map(
      ([name, of]) => `${name} VECTOR FLAT 6 TYPE ${of} DIM 3 DISTANCE_METRIC L2`,
    ),
  ].map((field) => `${field} INDEXMISSING`);
  const schema = fields.map((field) => (type === 'HASH' ? field : `$.${field[0]} AS ${field}`));
  return `FT.CREATE ${type} ON ${type} PREFIX 1 k: SCHEMA ${schema.join(' ')}`.split(' ');
}

export function drawPut(dice: Dice, key: string, type: KeyType): string[] {
  const { below, pick } = dice;
  const t = times(below(5), () => pick(words)).join(' ');
  const g = times(1 + below(2), () => pick(tags));
  const n = below(30) === 0 ? 'wrong' : below(20);
  const p = below(30) === 0 ? '0,89' : drawPoint(dice).join();
  const vectors = Object.fromEntries(
    vectorEntries.map(([name, of]) => {
      const vector = drawVector(dice).slice(below(100) === 0 ? 1 : 0);
      return [name, type === 'HASH' ? blobOf(of, vector) : vector];
    }),
  );
  const some = (all: object) => Object.entries(all).filter(() => below(8) > 0);
  if (type === 'HASH') {
    return ['HSET', key, 'x', '1', ...some({ t, g: g.join(), n: `${n}`, p, ...vectors }).flat()];
  }
  const several = below(4) === 0 && { n: [n, below(20)], p: [p, drawPoint(dice).join()] };
  const document = some({ t, g, n, p, ...vectors, ...several });
  return ['JSON.SET', key, '$', JSON.stringify(Object.fromEntries(document))];
}

/** Runs a read on the present state of the node. Returns no texts for a key of another type. */
function read({ machine }: ScenarioNode, name: string, key: string): string[] {
  const spec = keyspaceSpecs.find((each) => each.name === name);
  if (spec?.kind !== 'read') throw new Error(`${name} is no read`);
  const out = new ReplyBuffer();
  spec.read(machine.presentContext(0), commandOf(name, key), out);
  const replies: Reply[] = [];
  new ReplyReader((reply) => replies.push(reply)).take(out.take()!);
  return replies.flat().flatMap((each) => (Buffer.isBuffer(each) ? each.toString('latin1') : []));
}

/** Returns the keys that belong into the index, in the order of their records. */
export function readAll(node: ScenarioNode, type: KeyType): PlainKey[] {
  return read(node, 'keys', 'k:*')
    .flatMap((name) => {
      const texts = read(node, type === 'HASH' ? 'hgetall' : 'json.get', name);
      if (texts.length === 0) return [];
      const all = type === 'HASH' ? ofHash(texts) : JSON.parse(texts[0]!);
      const { t, g = [], n = [], p = [], v, w, h, b } = all;
      const content = type === 'HASH' ? texts : ['$', texts[0]!];
      return {
        name,
        content,
        words: t?.split(' ') ?? [],
        fields: Object.keys(all),
        points: [p].flat().map((text) => text.split(',').map(Number)),
        tags: g,
        numbers: [n].flat().map(Number),
        vectors: { v, w, h, b },
      };
    })
    .filter(
      ({ numbers, points }) => !numbers.some(Number.isNaN) && points.every((at) => at[1] < 86),
    )
    .filter(({ vectors }) => Object.values(vectors).every((each) => (each?.length ?? 3) === 3));
}

function ofHash(texts: readonly string[]) {
  const all = Object.fromEntries(times(texts.length / 2, (at) => texts.slice(2 * at)));
  if ('g' in all) all.g = all.g.split(',');
  for (const [name, type] of vectorEntries.filter(([name]) => name in all)) {
    const blobs: string[] = all[name].match(new RegExp(`.{${blobOf(type, [0]).length}}`, 'gs'));
    all[name] = blobs.map((each) => coordinateByBlob.get(type + each));
  }
  return all;
}

export interface PlainSearch {
  readonly args: readonly (string | number)[];
  answer(keys: readonly PlainKey[]): Value;
}

export function drawSearch(dice: Dice): PlainSearch {
  const { below, pick } = dice;
  const tree = drawTree(dice, 2);
  const [offset, limit, count, radius] = [below(3), pick([0, 1, 4, 100]), below(8), below(30_000)];
  const [vector, sign] = [drawVector(dice), pick([1, -1])];
  const [field, type] = pick(vectorEntries);
  const parameters = ['q', blobOf(type, vector)];
  const text = print(tree, dice, parameters);
  const kind = pick(['number', 'nearest', 'within'] as const);
  const distance = (key: PlainKey) =>
    key.vectors[field]!.reduce((sum, n, at) => sum + (n - vector[at]!) ** 2, 0);
  const rank = ({ numbers: [n] }: PlainKey) => (n === undefined ? 1000 : sign * n);
  const query = {
    number: [text, 'SORTBY', 'n', sign > 0 ? 'ASC' : 'DESC', 'NOCONTENT'],
    nearest: [`${text}=>[KNN ${count} @${field} $q AS d]`],
    within: [`@${field}:[VECTOR_RANGE ${radius} $q]=>{$YIELD_DISTANCE_AS: d} ${text}`],
  }[kind];
  return {
    args: [
      ...query,
      'LIMIT',
      offset,
      limit,
      'PARAMS',
      parameters.length,
      ...parameters,
      'DIALECT',
      2,
    ],
    answer(keys) {
      const by = kind === 'number' ? rank : distance;
      const found = keys
        .filter((key) => holds(tree, key) ?? kind !== 'number')
        .filter((key) => kind === 'number' || key.fields.includes(field))
        .filter((key) => kind !== 'within' || distance(key) <= radius)
        .sort((one, other) => by(one) - by(other))
        .slice(0, kind === 'nearest' ? count : undefined);
      const shown = (key: PlainKey) =>
        kind === 'number' ? [key.name] : [key.name, ['d', `${distance(key)}`, ...key.content]];
      return [found.length, ...found.slice(offset, offset + limit).flatMap(shown)];
    },
  };
}
