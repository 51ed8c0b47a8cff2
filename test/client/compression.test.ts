/** `codecs.compressed`: what it compresses, and what it does with bytes that it did not write. */
import { createHash } from 'node:crypto';
import fc from 'fast-check';
import { Packr } from 'msgpackr';
import { expect, it } from 'vitest';
import { codecs } from '../../src/client/index.js';
import { parseStored, withTags } from '../../src/client/tagged.js';
import { byTier } from '../harness/tiers/by-tier.js';

const runs = { seed: 1, numRuns: byTier({ usual: 300, full: 30_000 }) };
const codec = codecs.compressed(codecs.bytes, { minBytes: 0, maxBytes: 100_000 });
const pack = (bytes: Uint8Array) => Buffer.from(codec.encode(bytes));
const zeros = pack(Buffer.alloc(5000));

/** Bytes with runs, and with parts that look like a header, a compressed value or tags. */
const values = fc
  .array(
    fc.oneof(
      fc.uint8Array(),
      fc.nat(300).map((length) => Buffer.alloc(length, 'ab')),
      fc.nat(10).map((length) => zeros.subarray(0, length)),
      fc.constantFrom(zeros, Buffer.from('\0{"t":"v"}\0tags\0')),
    ),
    { maxLength: 4 },
  )
  .map((parts) => Buffer.concat(parts));

it('returns each value and its size, with and without tags', () => {
  const property = fc.property(values, fc.nat(400), fc.boolean(), (value, minBytes, hasTag) => {
    const tags = new Map(hasTag ? [['tag', 'version']] : []);
    const written = codecs.compressed(codecs.bytes, { minBytes }).encode(value);
    const stored = parseStored(withTags(Buffer.from(written), tags));
    expect(value.equals(codec.decode(stored.value))).toBe(true);
    expect([codec.decodedSize!(stored.value), stored.tags]).toEqual([value.length, tags]);
  });
  fc.assert(property, runs);
});

it('compresses from minBytes on, and only if that gains', () => {
  const { encode } = codecs.compressed(codecs.bytes);
  const noise = createHash('shake256', { outputLength: 4000 }).digest();
  for (const kept of [Buffer.alloc(1023), noise, Buffer.concat([noise, Buffer.alloc(300)])]) {
    expect(encode(kept)).toBe(kept);
  }
  expect(encode(Buffer.alloc(1024)).length).toBeLessThan(40);
  expect(encode(Buffer.concat([noise, Buffer.alloc(1000)])).length).toBeLessThan(4200);
});

it('keeps its stored format', () => {
  const stored = Buffer.from('c174677a00000003789c4b4c4a0600024d0127', 'hex');
  expect(codecs.compressed(codecs.text).decode(stored)).toBe('abc');
});

it('reads the values of its inner codec, which refuses compressed ones', () => {
  const value = 'row '.repeat(1000);
  for (const inner of [codecs.json, codecs.rich, codecs.text, codecs.msgpack(new Packr())]) {
    const outer = codecs.compressed<string>(inner);
    expect(outer.decode(inner.encode(value))).toBe(value);
    expect(outer.decode(outer.encode(value))).toBe(value);
    expect(() => inner.decode(outer.encode(value))).toThrow();
  }
});

it('returns the size of a value that compresses as well as any can', () => {
  const best = codecs.compressed(codecs.bytes, { level: 9 });
  expect(best.decodedSize!(best.encode(Buffer.alloc(2 ** 24)))).toBe(2 ** 24);
});

it('neither writes nor inflates more than maxBytes', () => {
  const { encode, decode } = codecs.compressed(codecs.bytes, { maxBytes: 4999 });
  expect(decode(encode(Buffer.alloc(4999)))).toHaveLength(4999);
  expect(() => encode(Buffer.alloc(5000))).toThrow('has 5000 bytes');
  expect(() => decode(zeros)).toThrow('raise its maxBytes');
});

it.each([
  [0, 'damaged'],
  [4999, 'larger than 4999 bytes'],
  [5001, 'it has 5000 of 5001 bytes'],
])('refuses a header that claims %i of 5000 bytes', (length, message) => {
  const wrong = Buffer.from(zeros);
  wrong.writeUInt32BE(length, 4);
  expect(() => codec.decode(wrong)).toThrow(message);
});

it('returns no other value after a byte is changed or the end is lost', () => {
  const property = fc.property(values, fc.nat(), fc.nat(255), (start, place, byte) => {
    const value = Buffer.concat([start, Buffer.alloc(1000)]);
    const packed = pack(value);
    const at = 4 + (place % (packed.length - 4));
    expect(() => codec.decode(packed.subarray(0, Math.max(at, 8)))).toThrow('damaged');
    packed[at] = byte;
    let outcome: string;
    try {
      outcome = value.equals(codec.decode(packed)) ? 'same' : 'other';
    } catch (error) {
      outcome = String(error);
    }
    expect(outcome).toMatch(/^same$|damaged|raise its maxBytes/);
  });
  fc.assert(property, runs);
});

it('refuses wrong arguments', () => {
  const create = (options: object) => () => codecs.compressed(codecs.json, options);
  expect(() => codecs.compressed('json' as never)).toThrow('codec must be an object');
  // @ts-expect-error: it keeps the type of its inner codec.
  expect(() => codecs.compressed(codecs.text).encode(1)).toThrow('not a string');
  expect(create({ minByte: 1 })).toThrow('use minBytes');
  expect(create({ level: 10 })).toThrow('level must be an integer from 1 to 9: 10');
  expect(create({ maxBytes: '1mb' })).toThrow('maxBytes must be an integer');
  expect(create({ minBytes: -1 })).toThrow('minBytes must be an integer');
  expect(create({ minBytes: 0, maxBytes: 1, level: 9 })).not.toThrow();
});
