/**
 * Draws a query as a tree, prints it, and evaluates the tree itself. It shares no code with the
 * parser, and its values include what a parser may lose: stop words, punctuation and backslashes.
 */
import { type Dice, times } from './searches.js';

export interface PlainValues {
  readonly words: readonly string[];
  readonly tags: readonly string[];
  readonly numbers: readonly number[];
  readonly points: readonly Point[];
  /** The names of the fields that the key has. */
  readonly fields: readonly string[];
}

export type Point = readonly [longitude: number, latitude: number];
type Spelling = 'bare' | 'quoted' | 'parameter';

export type Tree =
  | { is: 'all' | 'empty' }
  | { is: 'missing'; field: string }
  | { is: 'circle'; center: Point; metres: number }
  | { is: 'and' | 'or'; parts: Tree[] }
  | { is: 'not' | 'optional' | 'weighted'; part: Tree }
  | { is: 'word'; word: string; spelling: Exclude<Spelling, 'quoted'> }
  | { is: 'phrase' | 'loose'; words: string[] }
  | { is: 'prefix' | 'suffix'; text: string }
  | { is: 'tags'; tags: string[]; spelling: Spelling }
  | { is: 'range'; above: number; most: number };

const stopWords = ['will', 'it'];
export const words = ['red', 'rest', 'shoe', 'shoes', 'blue', 'blues', ...stopWords];
export const tags = ['', 'a', 'it', 'c\\d', 'cd', 'c-d', '"e" | $f*'];
const stemOf = (word: string) => word.replace(/s$/, '');
const isStop = (word: string) => stopWords.includes(word);

/** Some are near a pole, or on both sides of the date line. */
export const drawPoint = ({ below, pick }: Dice): Point => [
  pick([-180, 0, 176]) + below(17) / 4,
  pick([-2, 81]) + below(17) / 4,
];

/** Measures by the straight line through the earth, which is not the formula of the server. */
function metresBetween(...points: [Point, Point]): number {
  const [one, other] = points.map((point) => {
    const [east, north] = [(point[0] * Math.PI) / 180, (point[1] * Math.PI) / 180];
    return [Math.cos(north) * Math.cos(east), Math.cos(north) * Math.sin(east), Math.sin(north)];
  });
  return (
    2 *
    6372797.560856 *
    Math.asin(Math.min(1, Math.hypot(...one!.map((x, at) => x - other![at]!)) / 2))
  );
}

export function drawTree(dice: Dice, depth: number): Tree {
  const { below, pick } = dice;
  const some = <Item>(items: readonly Item[]) => times(1 + below(2), () => pick(items));
  if (depth > 0 && below(3) > 0) {
    const parts = times(2, () => drawTree(dice, depth - 1));
    return pick<Tree>([
      { is: 'and', parts },
      { is: 'or', parts },
      { is: pick(['not', 'not', 'optional', 'weighted']), part: parts[0]! },
    ]);
  }
  const [word, above] = [pick(words), below(15)];
  return pick<Tree>([
    { is: pick(['all', 'empty']) },
    { is: 'missing', field: pick([...'tgnpv']) },
    { is: 'circle', center: drawPoint(dice), metres: 1000 * (1 + below(pick([600, 25_000]))) },
    { is: 'word', word, spelling: 'bare' },
    { is: 'word', word: pick([word, word, '--', '*']), spelling: 'parameter' },
    { is: pick(['phrase', 'phrase', 'loose']), words: times(below(4), () => pick(words)) },
    { is: 'prefix', text: word.slice(0, 2) },
    { is: 'suffix', text: word.slice(-2) },
    { is: 'tags', tags: some(tags), spelling: pick(['bare', 'quoted', 'parameter']) },
    { is: 'range', above, most: above + 6 },
  ]);
}

/** Adds the names and values of the parameters to `parameters`. */
export function print(tree: Tree, dice: Dice, parameters: string[]): string {
  const { pick } = dice;
  const inner = (part: Tree) => print(part, dice, parameters);
  const inText = (text: string) => pick([text, `@t:${text}`, `@t:(${text})`]);
  const cased = (text: string) => pick([text, text.toUpperCase()]);
  const spelled = (text: string, spelling: Spelling) => {
    if (spelling === 'bare') return text.replace(pick([/\W/g, /[^\w\\]/g]), '\\$&') || '""';
    if (spelling === 'quoted') return `"${text.replace(pick([/"/g, /\W/g]), '\\$&')}"`;
    parameters.push(`p${parameters.length}`, text);
    return `$${parameters.at(-2)}`;
  };
  switch (tree.is) {
    case 'all':
      return '(*)';
    case 'empty':
      return inText('""');
    case 'missing':
      return `ismissing(@${tree.field})`;
    case 'circle': {
      const [unit, metres] = pick(Object.entries({ m: 1, km: 1000, ft: 0.3048, mi: 1609.34 }));
      const values = [...tree.center, tree.metres / metres, cased(unit)].map(String);
      return `@p:[${values.map((text) => pick([text, spelled(text, 'parameter')])).join(' ')}]`;
    }
    case 'optional':
      return `~${inner(tree.part)}`;
    case 'weighted':
      return `(${inner(tree.part)}=>{$weight: ${pick([0, 2.5])}})`;
    case 'and':
      return `(${tree.parts.map(inner).join(pick([' ', ' AND ']))})`;
    case 'or':
      return `(${tree.parts.map(inner).join(' | ')})`;
    case 'not':
      return `-${inner(tree.part)}`;
    case 'word':
      return inText(spelled(cased(tree.word), tree.spelling));
    case 'phrase':
    case 'loose': {
      const text = cased(tree.words.join(pick([' ', '.']))) || pick(['--', ' ', '*']);
      return inText(tree.is === 'phrase' ? `"${text}"` : `'${text}'`);
    }
    case 'prefix':
      return inText(`${tree.text}*`);
    case 'suffix':
      return inText(`*${tree.text}`);
    case 'tags':
      return `@g:{${tree.tags.map((tag) => spelled(cased(tag), tree.spelling)).join(' | ')}}`;
    case 'range':
      return `@n:[(${tree.above} ${tree.most}]`;
  }
}

/** Returns null if the tree has only bare stop words, which are no condition. */
export function holds(tree: Tree, key: PlainValues): boolean | null {
  const indexed = key.words.filter((word) => !isStop(word));
  const has = (word: string) => key.words.map(stemOf).includes(stemOf(word));
  switch (tree.is) {
    case 'all':
      return true;
    case 'empty':
      return key.words.includes('');
    case 'missing':
      return !key.fields.includes(tree.field);
    case 'circle':
      return key.points.some((point) => metresBetween(point, tree.center) <= tree.metres);
    case 'optional':
      return holds(tree.part, key) === null ? null : true;
    case 'weighted':
      return holds(tree.part, key);
    case 'and':
    case 'or': {
      const all = tree.parts.map((part) => holds(part, key)).filter((each) => each !== null);
      if (all.length === 0) return null;
      return tree.is === 'and' ? !all.includes(false) : all.includes(true);
    }
    case 'not': {
      const inner = holds(tree.part, key);
      return inner === null ? null : !inner;
    }
    case 'word':
      if (!isStop(tree.word)) return has(tree.word);
      return tree.spelling === 'bare' ? null : false;
    case 'loose':
      return !tree.words.every(isStop) && tree.words.every(has);
    case 'phrase': {
      const read = key.words.filter((word) => !isStop(word) || tree.words.includes(word));
      const isThere = ` ${read.join(' ')} `.includes(` ${tree.words.join(' ')} `);
      return isThere && !tree.words.every(isStop);
    }
    case 'prefix':
      return indexed.some((word) => word.startsWith(tree.text));
    case 'suffix':
      return indexed.some((word) => word.endsWith(tree.text));
    case 'tags':
      return tree.tags.some((tag) => key.tags.includes(tag));
    case 'range':
      return key.numbers.some((number) => number > tree.above && number <= tree.most);
  }
}
