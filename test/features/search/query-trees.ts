/**
 * Draws a query as a tree, prints it, and evaluates the tree itself. It shares no code with the
 * parser, and its values include what a parser may lose: stop words, punctuation and backslashes.
 */
import { type Dice, times } from './searches.js';

export interface PlainValues {
  readonly words: readonly string[];
  readonly tags: readonly string[];
  readonly numbers: readonly number[];
}

type Spelling = 'bare' | 'quoted' | 'parameter';

export type Tree =
  | { is: 'all' }
  | { is: 'and' | 'or'; parts: Tree[] }
  | { is: 'not'; part: Tree }
  | { is: 'word'; word: string; spelling: Exclude<Spelling, 'quoted'> }
  | { is: 'phrase' | 'loose'; words: string[] }
  | { is: 'prefix' | 'suffix'; text: string }
  | { is: 'tags'; tags: string[]; spelling: Spelling }
  | { is: 'range'; above: number; most: number };

const stopWords = ['will', 'it'];
export const words = ['red', 'rest', 'shoe', 'shoes', 'blue', 'blues', ...stopWords];
export const tags = ['a', 'it', 'c\\d', 'cd', 'c-d', '"e" | $f*'];
const stemOf = (word: string) => word.replace(/s$/, '');
const isStop = (word: string) => stopWords.includes(word);

export function drawTree(dice: Dice, depth: number): Tree {
  const { below, pick } = dice;
  const some = <Item>(items: readonly Item[]) => times(1 + below(2), () => pick(items));
  if (depth > 0 && below(3) > 0) {
    const parts = times(2, () => drawTree(dice, depth - 1));
    return pick<Tree>([
      { is: 'and', parts },
      { is: 'or', parts },
      { is: 'not', part: parts[0]! },
    ]);
  }
  const [word, above] = [pick(words), below(15)];
  return pick<Tree>([
    { is: 'all' },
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
    if (spelling === 'bare') return text.replace(pick([/\W/g, /[^\w\\]/g]), '\\$&');
    if (spelling === 'quoted') return `"${text.replace(pick([/"/g, /\W/g]), '\\$&')}"`;
    parameters.push(`p${parameters.length}`, text);
    return `$${parameters.at(-2)}`;
  };
  switch (tree.is) {
    case 'all':
      return '(*)';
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
