/**
 * Generates documents, paths and commands for them. They use few names, so that paths find values.
 * All texts have one character per byte.
 */

/** The part of Draw (write-samples.ts) that is needed here. */
interface Draw {
  below(bound: number): number;
  of<T>(choices: readonly T[]): T;
}

const utf8 = (text: string) => Buffer.from(text).toString('latin1');
const names = ['a', 'a', 'a', 'b', 'b', 'c', 'c', 'd', 'n-1', 'x y', utf8('ü'), 'q"\\', ''];
const integers = '0 0 1 1 2 3 -1 -33 127 128 4095 4096 -32769 70000 2147483648 9007199254740993';
const edges = '9223372036854775807 -9223372036854775808 18446744073709551615 18446744073709551616';
const doubles = '0.0 -0 1.0 1.5 -2.25 0.1 1e2 1E-7 0.00001 1e16 123456.789 1e300';
const strings = [
  '',
  'a',
  'ab',
  'abc',
  'Abc',
  'b 1',
  utf8('Äß€😀'),
  '\\n\\t\\"\\\\\\u0001',
  '\\ud83d\\ude00',
];
const patterns =
  '^a a$ b+ (?i)abc ^$ a|b [a-c]{2} ^[^a] . ^.{3}$ (a|ab)(c|bc) a?b* [[:upper:]] ( (?i)ä';

const word = (draw: Draw, words: string) => draw.of(words.split(' '));
const some = <Part>(count: number, make: (nth: number) => Part) =>
  Array.from({ length: count }, (_, nth) => make(nth));

export function numberText(draw: Draw): string {
  return word(draw, draw.below(30) === 0 ? edges : draw.of([integers, integers, doubles]));
}

function stringText(draw: Draw): string {
  return `"${draw.below(40) === 0 ? 'ab'.repeat(draw.below(900)) : draw.of(strings)}"`;
}

/** Some values take several pages. */
export function valueText(draw: Draw, depth = 2): string {
  const kind = draw.below(depth > 0 ? 11 : 6);
  if (kind < 3) return numberText(draw);
  if (kind < 5) return stringText(draw);
  return kind === 5 ? word(draw, 'true false null') : containerText(draw, depth);
}

export function containerText(draw: Draw, depth = 3): string {
  const isLong = draw.below(25) === 0;
  const count = draw.below(isLong ? 250 : 6);
  const value = () =>
    valueText(draw, isLong ? Math.min(depth - 1, Number(draw.below(9) === 0)) : depth - 1);
  const comma = draw.of([',', ',', ', ', '\n,\t']);
  if (draw.below(5) < 2) return `[${some(count, value).join(comma)}]`;
  const name = (nth: number) => JSON.stringify(nth < 6 ? draw.of(names) : `m${draw.below(300)}`);
  return `{${some(count, (nth) => `${name(nth)}:${value()}`).join(comma)}}`;
}

/** Changes, adds or removes one byte, or cuts the text. */
export function damaged(draw: Draw, text: string): string {
  const at = draw.below(text.length + 1);
  const byte = draw.of([...'[]{}",:.-+e0 1\\u$@*?()\'tx', '', '', '\0']);
  return text.slice(0, at) + byte + (draw.below(6) === 0 ? '' : text.slice(at + draw.below(2)));
}

function quoted(draw: Draw, name: string): string {
  const quote = draw.of(['"', "'"]);
  return quote + name.replaceAll('\\', '\\\\').replaceAll(quote, `\\${quote}`) + quote;
}

const index = (draw: Draw) => String(draw.of([0, 0, 1, 1, 2, -1, -1, -2, 5, -9, draw.below(200)]));

function nameStep(draw: Draw): string {
  const name = draw.below(8) === 0 ? `m${draw.below(300)}` : draw.of(names);
  return /^[\w-]+$/.test(name) && draw.below(4) > 0 ? `.${name}` : `[${quoted(draw, name)}]`;
}

function term(draw: Draw, depth: number): string {
  const kind = draw.below(10);
  if (kind < 3) return '@';
  if (kind < 8) return `@${step(draw, depth)}`;
  return kind === 8 ? `$${step(draw, 0)}` : literal(draw);
}

function literal(draw: Draw): string {
  return word(draw, '0 1 1 2 -1 1.0 1.5 128 9007199254740993 "a" \'ab\' "" true false null');
}

function filter(draw: Draw, depth: number): string {
  const kind = draw.below(12);
  const space = draw.of(['', ' ']);
  if (kind < 2 && depth > 0) {
    return [filter(draw, depth - 1), word(draw, '&& ||'), filter(draw, depth - 1)].join(space);
  }
  if (kind === 2 && depth > 0) return `(${filter(draw, depth - 1)})`;
  const left = term(draw, 0);
  if (kind === 3) return left;
  if (kind === 4) return [left, '=~', `"${utf8(word(draw, patterns))}"`].join(space);
  const right = draw.below(3) === 0 ? term(draw, 0) : literal(draw);
  return [left, word(draw, '== == != < <= > >='), right].join(space);
}

function step(draw: Draw, depth: number): string {
  const kind = draw.below(20);
  if (kind < 8) return nameStep(draw);
  if (kind < 11) return `[${index(draw)}]`;
  if (kind < 14) return word(draw, '.* [*] .[*]');
  if (kind === 14) return `[${index(draw)},${draw.of(['', ' '])}${index(draw)}]`;
  if (kind === 15) return `[${quoted(draw, draw.of(names))},${quoted(draw, draw.of(names))}]`;
  if (kind === 16) {
    const bound = () => draw.of(['', index(draw)]);
    return `[${bound()}:${bound()}${draw.of(['', '', ':', ':2'])}]`;
  }
  if (kind === 17 || depth === 0) return `..${word(draw, 'a b c * [0] [-1] ["a"]')}`;
  const condition = filter(draw, depth);
  return `${draw.of(['', '', '..'])}[?${draw.of([`(${condition})`, condition])}]`;
}

export function pathText(draw: Draw): string {
  const steps = some(draw.of([0, 1, 1, 1, 1, 1, 2, 2, 2, 3]), () => step(draw, 2)).join('');
  const legacy = steps === '' ? '.' : draw.of([steps, steps.replace(/^\.(?=\w)/, '')]);
  const path = draw.below(4) === 0 ? legacy : `$${steps}`;
  return draw.below(60) === 0 ? damaged(draw, path) : path;
}

function value(draw: Draw): string {
  return draw.below(40) === 0 ? damaged(draw, valueText(draw)) : valueText(draw);
}

/** Returns the arguments after the key. */
type Sample = (draw: Draw) => readonly string[];

const path: Sample = (draw) => [pathText(draw)];
const mayPath: Sample = (draw) => (draw.below(10) === 0 ? [] : path(draw));
const values = (draw: Draw) => some(1 + draw.below(3), () => value(draw));
const operand: Sample = (draw) => [pathText(draw), draw.below(30) ? numberText(draw) : value(draw)];

export const documentWrites: Readonly<Record<string, Sample>> = {
  'json.set': (draw) =>
    draw.below(3) === 0
      ? [word(draw, '$ .'), containerText(draw)]
      : [pathText(draw), value(draw), ...draw.of([[], [], [], ['NX'], ['XX']])],
  'json.mset': (draw) => [pathText(draw), value(draw)],
  'json.merge': (draw) => [pathText(draw), draw.of([value, containerText])(draw)],
  'json.del': path,
  'json.forget': path,
  'json.clear': path,
  'json.toggle': path,
  'json.numincrby': operand,
  'json.nummultby': operand,
  'json.numpowby': (draw) => [pathText(draw), word(draw, '0 1 2 2 3 0.5 2.0 -1 70')],
  'json.strappend': (draw) => [...mayPath(draw), draw.below(20) ? stringText(draw) : value(draw)],
  'json.arrappend': (draw) => [pathText(draw), ...values(draw)],
  'json.arrinsert': (draw) => [pathText(draw), index(draw), ...values(draw)],
  'json.arrpop': (draw) => draw.of([[], path(draw), path(draw), [pathText(draw), index(draw)]]),
  'json.arrtrim': (draw) => [pathText(draw), index(draw), index(draw)],
};

const layouts = [
  [],
  [],
  [],
  ['INDENT', '\t', 'NEWLINE', '\n', 'SPACE', ' '],
  ['space', '_'],
  ['NOESCAPE'],
];

export const documentReads: Readonly<Record<string, Sample>> = {
  'json.get': (draw) => [
    ...draw.of(layouts),
    ...some(draw.of([0, 1, 1, 1, 1, 2]), () => pathText(draw)),
  ],
  'json.mget': path,
  'json.type': mayPath,
  'json.strlen': mayPath,
  'json.arrlen': mayPath,
  'json.objlen': mayPath,
  'json.objkeys': mayPath,
  'json.resp': mayPath,
  'json.arrindex': (draw) => [
    pathText(draw),
    valueText(draw, 1),
    ...some(draw.below(3), () => index(draw)),
  ],
};

const samples = { ...documentWrites, ...documentReads };
const commands = [...Object.keys(samples), ...some(5, () => ['json.set', 'json.get']).flat()];

/** Returns a command for these keys. */
export function documentCommand(draw: Draw, keys: readonly string[]): [string, ...string[]] {
  const name = draw.of(commands);
  const words = () => [draw.of(keys), ...samples[name]!(draw)];
  if (name === 'json.mget') return [name, draw.of(keys), ...words()];
  return [name, ...words(), ...(name === 'json.mset' && draw.below(2) ? words() : [])];
}
