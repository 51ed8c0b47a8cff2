/** How the page Keys processes texts: patterns, JSON, MessagePack and line ends. */
import fc from 'fast-check';
import { pack, unpack } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { cutAt, keyOfText, keyText } from '../../web/data/bytes.js';
import { exactSpan, msOfText } from '../../web/data/format.js';
import { formatted, isJson } from '../../web/pages/keys/json.js';
import { textOfMsgpack } from '../../web/pages/keys/msgpack.js';
import { msgpackOf } from '../../web/pages/keys/msgpack-writer.js';
import { patternOf, patternOfFolder } from '../../web/pages/keys/pattern.js';
import { bytesOfHex, dump, hexOf } from '../../web/pages/keys/shown-bytes.js';
import { bytesOf, editedAs, typedTextOf } from '../../web/pages/keys/typed-text.js';
import { differences, nameParts } from '../../web/parts/name-parts.js';

describe('a key', () => {
  it('is shown whole, unless its name is so long that a browser would need seconds', () => {
    const name = 'a%ü€😀 ';
    expect(keyText(keyOfText(name.repeat(100)))).toBe(name.repeat(100));
    for (let more = 0; more < 12; more++) {
      const long = 'x'.repeat(more) + name.repeat(5000);
      const text = keyText(keyOfText(long));
      expect(text.length).toBeLessThan(7000);
      const [begin = '', end = ''] = text.split('…');
      expect([long.startsWith(begin), long.endsWith(end)]).toEqual([true, true]);
      expect(Math.min(begin.length, end.length)).toBeGreaterThan(500);
    }
  });
});

describe('a pattern', () => {
  it('is used as it was typed, and a plain word matches anywhere', () => {
    expect(patternOf('')).toBeNull();
    expect(patternOf('user:*')).toBe('user:*');
    expect(patternOf('cart')).toBe('*cart*');
    expect(patternOf('a\\b]')).toBe('*a\\\\b\\]*');
  });

  it('finds the keys of a folder, whatever characters its name contains', () => {
    expect(patternOfFolder('user%3A')).toBe('user:*');
    expect(patternOfFolder('a%2A%5B%3A')).toBe('a\\*\\[:*');
    expect(patternOfFolder('%FF%0A%3A')).toBe('??:*');
  });
});

describe('JSON', () => {
  it('is formatted without changing numbers, names and their order', () => {
    const text = '{"b":12345678901234567890,"a":[],"a":{"x":[1.50,"[,]\\"{"]},"n":null}';
    const shown = formatted(text);
    expect(shown.split('\n').slice(0, 4)).toEqual([
      '{',
      '  "b": 12345678901234567890,',
      '  "a": [],',
      '  "a": {',
    ]);
    expect(shown.replace(/\s/g, '')).toBe(text);
    expect(formatted(shown)).toBe(shown);
  });

  it('is an object or a list', () => {
    expect(['{}', ' [1]', '1', '"a"', '{a}', ''].map(isJson)).toEqual([
      true,
      true,
      false,
      false,
      false,
      false,
    ]);
  });
});

const utf8 = (text: string) => new TextEncoder().encode(text);

/** Opens a text in the editor, replaces a part of it, and returns what is saved. */
function edited(text: string, from: string, to: string): string {
  const typed = typedTextOf(utf8(text));
  expect(typed.text).toContain(from);
  const bytes = bytesOf({ ...typed, text: typed.text.replace(from, to) })!;
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
}

describe('an edited text', () => {
  it('is JSON in one line again, with all digits of its numbers', () => {
    const text = '{"id": 12345678901234567890, "price": 22.00, "tags": ["x, y"]}';
    expect(edited(text, '[\n    "x', '[\n    "new",\n    "x')).toBe(
      '{"id": 12345678901234567890, "price": 22.00, "tags": ["new", "x, y"]}',
    );
  });

  it.each([
    [' {"a" :1,  "b":[ 2,3 ]} ', '3', '30', ' {"a" :1,  "b":[ 2,30 ]} '],
    ['{ "a": 1, "b": 2 }', '"a": 1,', '', '{ "b": 2 }'],
    ['{ "a": 1, "b": 2 }', '2', '{"c":[]}', '{ "a": 1, "b": { "c": [] } }'],
    ['[1, 2]', '2', '2, 3', '[1, 2, 3]'],
    ['[1,2]', '2', '2, "a b"', '[1,2,"a b"]'],
  ])('keeps the spacing of %j when %j becomes %j', (text, from, to, expected) => {
    expect(edited(text, from, to)).toBe(expected);
  });

  it('has the typed content, whatever the original JSON was', () => {
    const list = fc.array(fc.jsonValue(), { maxLength: 3 }).map((each) => JSON.stringify(each));
    fc.assert(
      fc.property(list, list, (original, text) => {
        const saved = bytesOf({ ...typedTextOf(utf8(original)), text: ` ${text}` })!;
        expect(new TextDecoder().decode(saved)).toBe(text);
      }),
      { seed: 1 },
    );
  });

  it('stays as it is, byte by byte, where nothing was changed', () => {
    const any = fc.oneof(fc.json(), fc.string(), fc.stringMatching(/^[ab\r\n]*$/));
    fc.assert(
      fc.property(any, (text) => {
        const bytes = utf8(text);
        expect(bytesOf(typedTextOf(bytes))).toEqual(bytes);
      }),
      { seed: 1 },
    );
  });

  it('keeps its line ends, and is edited as bytes if these differ', () => {
    expect(edited('one\r\ntwo\r\n', 'two', '2\nnew')).toBe('one\r\n2\r\nnew\r\n');
    expect(edited('a\rb', 'b', 'c\n')).toBe('a\rc\r');
    expect(['a\r\nb\n', 'a\rb\n', 'a\nb\n', ''].map((text) => editedAs(utf8(text)))).toEqual([
      'hex',
      'hex',
      'text',
      'text',
    ]);
  });
});

describe('a typed TTL', () => {
  it.each([
    ['90', '1 minute 30 seconds'],
    ['86 400', '1 day'],
    ['86,400 s', '1 day'],
    ['1\u202f000 ms', '1 second'],
    ['1h30', '1 hour 30 minutes'],
    ['2 d 12', '2 days 12 hours'],
    [' 10 Min ', '10 minutes'],
    ['1.5 hours', '1 hour 30 minutes'],
    ['1h 30m 5s 20ms', '1 hour 30 minutes 5 seconds 20 milliseconds'],
  ])('%j means %s', (text, span) => expect(exactSpan(msOfText(text)!)).toBe(span));

  it.each([
    '',
    '0',
    '-5',
    'h',
    '10 20',
    '1 2000',
    '1,5 h',
    '1h90',
    '1s5',
    '5 m 1 h',
    '1h 1h',
    '1 month',
    '1e3',
    '10 1h',
  ])('%j is refused', (text) => expect(msOfText(text)).toBeNull());
});

describe('long names', () => {
  const fits = 40;
  const seen = (parts: readonly string[]) =>
    parts.map((part, at) => (at % 2 === 0 ? part : '…')).join('');

  it.each([0, 25, 35, 80, 130, 145])('show where they differ: at %i', (at) => {
    const names = Array.from({ length: 50 }, (_, id) => {
      return `${'a'.repeat(at)}${String(id * 7919).padStart(8, '0')}${'b'.repeat(145 - at)}`;
    });
    const differsAt = differences(names);
    const parts = names.map((name) => nameParts(name, fits, differsAt.get(name)!));
    expect(parts.map((each) => each.join(''))).toEqual(names);
    expect(new Set(parts.map(seen)).size).toBe(names.length);
    expect(Math.max(...parts.map((each) => seen(each).length))).toBe(fits);
  });

  it('never split a character', () => {
    expect(cutAt('a😀b', 2)).toBe(1);
    const parts = nameParts('😀'.repeat(100), 31, 90);
    expect(parts.join('')).toBe('😀'.repeat(100));
    expect(parts.every((part) => part.isWellFormed())).toBe(true);
  });
});

describe('MessagePack', () => {
  it('is decoded as JSON if it is a map or an array', () => {
    const json = fc.jsonValue({ maxDepth: 4 }).map((value) => [value]);
    fc.assert(
      fc.property(json, (value) => {
        const text = textOfMsgpack(new Uint8Array(pack(value)))!.text;
        expect(JSON.parse(text)).toEqual(JSON.parse(JSON.stringify(value)));
      }),
      { seed: 2 },
    );
  });

  const textOf = (value: unknown) => textOfMsgpack(new Uint8Array(pack(value)))!;

  it('is written with the same values, in all sizes', { tags: 'release' }, async () => {
    const samples: readonly unknown[] = [
      [0, 127, 128, 255, 65_535, 65_536, 2 ** 32, 2n ** 64n - 1n, 2n ** 60n],
      [-1, -32, -33, -128, -129, -32_769, -(2n ** 40n), -(2n ** 63n)],
      [null, true, false, 1.5, -0.25, 1e300, Math.fround(0.1)],
      ['é'.repeat(15), 'é'.repeat(16), 'x'.repeat(300), 'x'.repeat(70_000)],
      new Array(70_000).fill(7),
      Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`name ${at}`, { at }])),
    ];
    for (const sample of samples) {
      const { text, isWhole } = textOf(sample);
      expect(isWhole).toBe(true);
      const written = (await msgpackOf(formatted(text)))!;
      expect(pack(unpack(written)).equals(pack(unpack(pack(sample))))).toBe(true);
      expect(textOfMsgpack(written)).toEqual({ text, isWhole });
    }
    // Programs with static types do not read an integer in place of a float.
    const float = Uint8Array.of(0x91, 0xcb, 0x40, 0x14, 0, 0, 0, 0, 0, 0);
    expect(await msgpackOf(textOfMsgpack(float)!.text)).toEqual(float);
  });

  it('is edited as JSON only if no type gets lost', () => {
    const lost = [new Date(5000), new Uint8Array([1, 2]), Number.NaN];
    expect(lost.map((value) => textOf([value]).isWhole)).toEqual(lost.map(() => false));
    // A name that is no text, bytes that are not UTF-8, and an extension.
    for (const bytes of [
      [0x81, 1, 2],
      [0x91, 0xa1, 0xff],
      [0x91, 0xd4, 5, 1],
    ]) {
      expect(textOfMsgpack(Uint8Array.from(bytes))?.isWhole).toBe(false);
    }
  });

  it('is not written from a text that it cannot express', async () => {
    const deep = '['.repeat(300) + ']'.repeat(300);
    for (const text of [
      '[1',
      '["a" 1]',
      '1',
      `[${2n ** 64n}]`,
      `[-${2n ** 63n + 1n}]`,
      '[1e999]',
      deep,
    ]) {
      expect(await msgpackOf(text), text).toBeNull();
    }
  });

  it('is never assumed for other bytes, and nothing makes the page fail', () => {
    expect(textOfMsgpack(Uint8Array.of(1))).toBeNull();
    expect(textOfMsgpack(Uint8Array.of(0x91, 1, 1))).toBeNull();
    expect(textOfMsgpack(new Uint8Array(100_000).fill(0x91))).toBeNull();
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        textOfMsgpack(Uint8Array.from([0x93, ...bytes]));
      }),
      { seed: 4 },
    );
  });
});

describe('bytes', () => {
  it('are shown in rows, and edited as hexadecimal digits', () => {
    const bytes = Uint8Array.from([0x89, 0x50, 0x4e, 0x47, 13, 10, 26, 10, 0]);
    expect(dump(bytes)).toBe(
      '0000  89 50 4e 47 0d 0a 1a 0a  .PNG....\n0008  00                       .',
    );
    expect(bytesOfHex(hexOf(bytes))).toEqual(bytes);
    expect([bytesOfHex('abc'), bytesOfHex('zz'), bytesOfHex('')]).toEqual([
      null,
      null,
      new Uint8Array(0),
    ]);
  });
});
