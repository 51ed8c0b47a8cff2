/** Values to bytes and back, and lengths of time in words. */
import { runInNewContext } from 'node:vm';
import fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { type Codec, codecs } from '../../src/client/codecs.js';
import { milliseconds } from '../../src/client/duration.js';
import { parseStored, withTags } from '../../src/client/tagged.js';

const again = <T>(codec: Codec<T>, value: T) => codec.decode(Buffer.from(codec.encode(value)));

describe('rich', () => {
  const leaf = fc.oneof(
    fc.string(),
    fc.double(),
    fc.bigInt(),
    fc.boolean(),
    fc.date(),
    fc.constantFrom(undefined, null, -0, Number.NaN, Number.NEGATIVE_INFINITY),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  );
  const { value: any } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      leaf,
      fc.array(tie('value')),
      fc.dictionary(fc.oneof(fc.string(), fc.constantFrom('$', '__proto__')), tie('value'), {
        noNullPrototype: true,
      }),
      fc.array(fc.tuple(tie('value'), tie('value'))).map((entries) => new Map(entries)),
      fc.array(leaf).map((items) => new Set(items)),
    ),
  }));

  it('returns the stored value', () => {
    fc.assert(
      fc.property(any, (value) => {
        expect(again(codecs.rich, value)).toStrictEqual(value);
      }),
      { seed: 1 },
    );
  });

  it('refuses values that it could not restore', () => {
    class Money {}
    const round: unknown[] = [];
    round.push(round);
    expect(() => codecs.rich.encode(new Money())).toThrow('cannot store an instance of Money');
    expect(() => codecs.rich.encode(round)).toThrow('an object that contains itself');
    expect(() => codecs.rich.encode({ f: () => {} })).toThrow('cannot store a function');
  });
});

describe('bytes of another codec', () => {
  const damaged = Buffer.from([0x22, 0xff, 0x22]);
  it.each([
    ['json', codecs.json, damaged],
    ['json', codecs.json, Buffer.from('')],
    ['rich', codecs.rich, Buffer.from('{"$":["what",1]}')],
    ['rich', codecs.rich, Buffer.from('{"$":1}')],
    ['text', codecs.text, damaged],
    ['msgpack', codecs.msgpack(new Packr()), Buffer.from([0x92, 1])],
  ])('are an error for %s, never another value', (_, codec, bytes) => {
    expect(() => (codec as Codec<unknown>).decode(bytes)).toThrow();
  });
});

it('msgpack, text and bytes return the stored value', () => {
  const value = { a: [1, 'b', null], at: new Date(5) };
  expect(again(codecs.msgpack(new Packr()), value)).toEqual(value);
  expect(again(codecs.text, 'Grüße')).toBe('Grüße');
  expect(again(codecs.bytes, Buffer.from([0, 255]))).toEqual(Buffer.from([0, 255]));
  expect(() => codecs.msgpack(new Packr({ structures: [] }))).toThrow(
    'keeps its structures in memory',
  );
  expect(() => codecs.json.encode(undefined)).toThrow('JSON has no undefined');
});

it('a value may look as if it had tags', () => {
  const known = 'a\0{"x":"1"}\0tags\0';
  const strange = ['\0tags\0', 'a\0tags\0', 'a\0{\0tags\0', 'a\0{"x":1}\0tags\0'];
  const plain = (text: string) => ({ value: Buffer.from(text), tags: new Map() });
  for (const text of [known, ...strange]) {
    expect(parseStored(withTags(Buffer.from(text), new Map()))).toEqual(plain(text));
  }
  // So written by others, who know nothing of tags.
  for (const text of strange) expect(parseStored(Buffer.from(text))).toEqual(plain(text));
});

it('tags follow any value, and no value contains tags by chance', () => {
  const tags = new Map([['users\0é', 'v1']]);
  fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      const value = Buffer.from(bytes);
      expect(parseStored(value)).toEqual({ value, tags: new Map() });
      expect(parseStored(withTags(value, tags))).toEqual({ value, tags });
    }),
    { seed: 1 },
  );
});

it('durations are milliseconds or text', () => {
  const texts = [250, '250ms', '10m', '1h 30m', '1.5s', '2d', '1w', 0.2];
  expect(texts.map((text) => milliseconds(text, 'ttl'))).toEqual([
    250, 250, 600_000, 5_400_000, 1500, 172_800_000, 604_800_000, 1,
  ]);
  for (const wrong of ['', '10', 'm', '10 minutes', '-1s', 0, -5, Number.NaN, '1s x']) {
    expect(() => milliseconds(wrong, 'ttl')).toThrow(
      'ttl must be a number of milliseconds or a string',
    );
  }
});

it('takes the objects of another realm', () => {
  const other = runInNewContext(
    '[new Date(5), new Map([[1, {}]]), new Set([1]), Uint8Array.of(7)]',
  );
  const own = [new Date(5), new Map([[1, {}]]), new Set([1]), Buffer.of(7)];
  expect(codecs.rich.decode(Buffer.from(codecs.rich.encode(other)))).toEqual(own);
  expect([...codecs.bytes.encode(other[3])]).toEqual([7]);
});
