/** The command line of the page Commands: quoting, and the syntax of arguments. */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Argument, Doc } from '../../web/pages/commands/docs.js';
import { parse, quote, quoted } from '../../web/pages/commands/line.js';
import { argumentAt, syntaxOf } from '../../web/pages/commands/syntax.js';
import { byTier } from '../harness/tiers/by-tier.js';

const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
const wordsOf = (line: string) => parse(line).words.map(({ bytes }) => latin1(bytes));

describe('a line', () => {
  it.each([
    ['SET a b', ['SET', 'a', 'b']],
    ['  get   "a b"  ', ['get', 'a b']],
    [String.raw`"\x00\xFF\n\"\\\q"`, ['\0\xff\n"\\q']],
    [String.raw`'\x00 \' "'`, ['\\x00 \' "']],
    [String.raw`a\b C:\x`, ['a\\b', 'C:\\x']],
    [`""`, ['']],
    ['', []],
  ])('%s', (line, words) => {
    expect(parse(line).wrong).toBeNull();
    expect(wordsOf(line)).toEqual(words);
  });

  it.each([`"a`, `'a`, `"a"b`, `'a'"b"`, `"a\\"`])('%s cannot be sent', (line) => {
    expect(parse(line).wrong).toMatch(/\w/);
  });

  const runs = { seed: 1, numRuns: byTier({ usual: 2000, full: 100_000 }) };
  const word = fc.oneof(
    fc.uint8Array({ maxLength: 12 }),
    fc.string({ unit: 'binary', maxLength: 8 }).map((text) => new TextEncoder().encode(text)),
  );

  it('reads back what it writes, whatever the bytes', () => {
    const back = fc.property(fc.array(word, { maxLength: 5 }), (words) => {
      const expected = words.map(latin1);
      expect(wordsOf(words.map(quote).join(' '))).toEqual(expected);
      expect(wordsOf(words.map(quoted).join(' '))).toEqual(expected);
    });
    fc.assert(back, runs);
  });

  it('means the same after it was parsed and written again', () => {
    const typed = fc.oneof(
      fc.string({ unit: fc.constantFrom(...`ab \\"'xn0Fé\t\u202e`), maxLength: 20 }),
      fc.string({ unit: 'binary', maxLength: 20 }),
    );
    const same = fc.property(typed, (line) => {
      const { words, wrong } = parse(line);
      fc.pre(wrong === null);
      const written = words.map(({ bytes }) => quote(bytes)).join(' ');
      expect(wordsOf(written)).toEqual(wordsOf(line));
    });
    fc.assert(same, runs);
  });
});

const argument = (given: Partial<Argument>): Argument => {
  const plain = { name: 'x', type: 'string', token: null, isOptional: false, isRepeated: false };
  return { ...plain, parts: [], ...given };
};
const option = (token: string, name?: string) =>
  argument(name === undefined ? { token, type: 'pure-token' } : { token, name });
const docWith = (...parts: Argument[]): Doc => {
  return { name: 'X', summary: '', group: '', since: '', complexity: '', parts };
};

const set = docWith(
  argument({ name: 'key', type: 'key' }),
  argument({ name: 'value' }),
  argument({ type: 'oneof', isOptional: true, parts: [option('NX'), option('XX')] }),
  argument({
    type: 'oneof',
    isOptional: true,
    parts: [option('EX', 'seconds'), option('KEEPTTL')],
  }),
);

describe('the syntax of a command', () => {
  it('is written as in the manual', () => {
    expect(set.parts.map(syntaxOf)).toEqual([
      'key',
      'value',
      '[NX | XX]',
      '[EX seconds | KEEPTTL]',
    ]);
    expect(syntaxOf(argument({ name: 'key', isRepeated: true }))).toBe('key [key …]');
  });

  it.each([
    [[''], 0],
    [['k', ''], 1],
    [['k', 'v', ''], -1],
    [['k', 'v', 'ex', ''], 3],
    [['k', 'v', 'NX', 'EX', '5'], 3],
    [['k', 'v', 'EX', '5', ''], -1],
  ])('%j is at argument %i', (words, at) => {
    expect(argumentAt(set, words)).toBe(at);
  });

  it('continues with a repeated argument', () => {
    const mget = docWith(argument({ name: 'key', type: 'key', isRepeated: true }));
    expect(argumentAt(mget, ['a', 'b', 'c'])).toBe(0);
  });
});
