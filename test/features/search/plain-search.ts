/** Draws keys and searches, and answers a search by reading all keys, without the feature. */
import { type Reply, ReplyReader } from '../../../src/resp/reply.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import { commandOf } from '../../../src/resp/words.js';
import { keyspaceSpecs } from '../../../src/statemachine/api/commands.js';
import type { ScenarioNode, Value } from '../../harness/scenario/index.js';
import { drawTree, holds, type PlainValues, print, tags, words } from './query-trees.js';
import { blob, type Dice, times } from './searches.js';

export type KeyType = 'HASH' | 'JSON';

export interface PlainKey extends PlainValues {
  readonly name: string;
  readonly content: readonly string[];
  readonly vector: readonly number[] | null;
}

const drawVector = ({ below }: Dice) => times(3, () => (below(2001) - 1000) / 8);

export function definitionOf(type: KeyType): string[] {
  const fields = ['t TEXT', 'g TAG', 'n NUMERIC', 'v VECTOR FLAT 6 TYPE FLOAT32 DIM 3'];
  const schema = fields.map((field) => (type === 'HASH' ? field : `$.${field[0]} AS ${field}`));
  const line = `FT.CREATE ${type} ON ${type} PREFIX 1 k: SCHEMA ${schema.join(' ')}`;
  return `${line} DISTANCE_METRIC L2`.split(' ');
}

export function drawPut(dice: Dice, key: string, type: KeyType): string[] {
  const { below, pick } = dice;
  const t = times(below(5), () => pick(words)).join(' ');
  const g = times(1 + below(2), () => pick(tags));
  const n = below(30) === 0 ? 'wrong' : below(20);
  const v = drawVector(dice).slice(below(30) === 0 ? 1 : 0);
  const some = (all: object) => Object.entries(all).filter(() => below(8) > 0);
  if (type === 'HASH') {
    return ['HSET', key, 'x', '1', ...some({ t, g: g.join(), n: `${n}`, v: blob(...v) }).flat()];
  }
  const document = some({ t, g, n: below(4) === 0 ? [n, below(20)] : n, v });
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

/** Returns the keys that belong into the index, in the order of their slots. */
export function readAll(node: ScenarioNode, type: KeyType): PlainKey[] {
  return read(node, 'keys', 'k:*')
    .flatMap((name) => {
      const texts = read(node, type === 'HASH' ? 'hgetall' : 'json.get', name);
      if (texts.length === 0) return [];
      const {
        t = '',
        g = [],
        n = [],
        v = null,
      } = type === 'HASH' ? ofHash(texts) : JSON.parse(texts[0]!);
      const content = type === 'HASH' ? texts : ['$', texts[0]!];
      return {
        name,
        content,
        words: t.split(' '),
        tags: g,
        numbers: [n].flat().map(Number),
        vector: v,
      };
    })
    .filter(({ numbers, vector }) => !numbers.some(Number.isNaN) && (vector?.length ?? 3) === 3);
}

function ofHash(texts: readonly string[]) {
  const { t, g, n, v } = Object.fromEntries(times(texts.length / 2, (at) => texts.slice(2 * at)));
  const vector = v && [...new Float32Array(new Uint8Array(Buffer.from(v, 'latin1')).buffer)];
  return { t, g: g?.split(','), n, v: vector };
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
  const parameters = ['q', blob(...vector)];
  const text = print(tree, dice, parameters);
  const kind = pick(['number', 'nearest', 'within'] as const);
  const distance = (key: PlainKey) =>
    key.vector!.reduce((sum, n, at) => sum + (n - vector[at]!) ** 2, 0);
  const rank = ({ numbers: [n] }: PlainKey) => (n === undefined ? 1000 : sign * n);
  const query = {
    number: [text, 'SORTBY', 'n', sign > 0 ? 'ASC' : 'DESC', 'NOCONTENT'],
    nearest: [`${text}=>[KNN ${count} @v $q AS d]`],
    within: [`@v:[VECTOR_RANGE ${radius} $q]=>{$YIELD_DISTANCE_AS: d} ${text}`],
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
        .filter((key) => kind === 'number' || key.vector !== null)
        .filter((key) => kind !== 'within' || distance(key) <= radius)
        .sort((one, other) => by(one) - by(other))
        .slice(0, kind === 'nearest' ? count : undefined);
      const shown = (key: PlainKey) =>
        kind === 'number' ? [key.name] : [key.name, ['d', `${distance(key)}`, ...key.content]];
      return [found.length, ...found.slice(offset, offset + limit).flatMap(shown)];
    },
  };
}
