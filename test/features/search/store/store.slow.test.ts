/** The structures of an index, compared with plain ones. */

import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import wabt from 'wabt';
import {
  createKernel,
  kernelBase64,
  VECTORS_AT,
} from '../../../../src/features/search/store/kernel.js';
import { PageStack } from '../../../../src/features/search/store/page-stack.js';
import { Meter } from '../../../../src/features/search/store/pages.js';
import { Postings } from '../../../../src/features/search/store/postings.js';
import { NO_ROW, RecordTable } from '../../../../src/features/search/store/record-table.js';
import { RowSet } from '../../../../src/features/search/store/row-set.js';
import { SortedNumbers } from '../../../../src/features/search/store/sorted-numbers.js';
import { VectorBuffer } from '../../../../src/features/search/store/vector-buffer.js';
import { distance, Vectors } from '../../../../src/features/search/store/vectors.js';
import { blobOf, Dice, times } from '../searches.js';

it('the bytes of the kernel are those of its source', async () => {
  const source = new URL('../../../../src/features/search/store/kernel.wat', import.meta.url);
  const { buffer } = (await wabt()).parseWat('kernel', readFileSync(source, 'utf8')).toBinary({});
  expect(kernelBase64).toBe(Buffer.from(buffer).toString('base64'));
});

it.each(['COSINE', 'IP', 'L2'] as const)('the bounds of %s contain each distance', (metric) => {
  const { below, pick } = new Dice(1);
  for (const dimensions of [1, 33, 1536, 32_768]) {
    const draw = (nth: number) => {
      const scale = pick([0, 1e-42, 1e-3, 1, 1, 1e30]);
      return new Float32Array(dimensions).map(() => (nth === 0 ? 1 : scale * (below(999) - 499)));
    };
    const all = times(dimensions > 2000 ? 3 : 40, draw);
    const vectors = new Vectors(new Meter(), dimensions, metric);
    for (const [row, vector] of [...all, null].entries()) vectors.set(row, vector);
    for (const query of all.slice(0, 10)) {
      const rows = [...all.keys()].filter((row) => row === 0 || below(3) > 0);
      const within: number[] = [];
      const take = (row: number, least: number, most: number) => {
        const exact = distance(metric, query, all[row]!);
        if (least <= exact && exact <= most) within.push(row);
      };
      vectors.scan(vectors.probe(query), Int32Array.of(...rows, all.length), {
        radius: Infinity,
        take,
      });
      expect(within).toEqual(rows);
    }
  }
});

it('postings stay right while they grow and shrink, and free their pages', () => {
  const { below } = new Dice(2);
  const meter = new Meter();
  const postings = new Postings(meter, 7);
  const rows: string[][] = [];
  const drawTerm = () => `t${below(2 ** (1 + below(24)))}`.repeat(below(500) === 0 ? 900 : 1);
  const sizes = [3000, 300, 1000, 0].map((count) => {
    while (rows.length !== count) {
      if (rows.length === 0 || rows.length < count === below(8) > 0) {
        const row = rows.push(times(below(300) === 0 ? 2000 : below(20), drawTerm)) - 1;
        postings.createRow(row);
        for (const text of rows[row]!) postings.add(row, text);
      } else {
        const row = below(rows.length);
        Array.from(postings.clearRow(row));
        Array.from(postings.replaceRow(row, rows.length - 1));
        rows[row] = rows.at(-1)!;
        rows.pop();
      }
    }
    const texts = new Set(rows.flat());
    const all = RowSet.all(rows.length);
    const found = rows.map((): string[] => []);
    for (const text of texts) {
      const add = (row: number, often: number) => found[row]!.push(...times(often, () => text));
      Array.from(postings.eachRow(postings.dictionary.find(text), all, add));
    }
    expect(found.map((row) => row.sort().join())).toEqual(rows.map((row) => row.sort().join()));
    expect(postings.dictionary.size).toBe(texts.size);
    return meter.bytes;
  });
  expect(sizes[1]).toBeLessThan(sizes[0]! / 3);
  expect(sizes[3]).toBeLessThan(400_000);
});

it('pages of vectors keep their bytes, and their buffers shrink with them', () => {
  const meter = new Meter();
  const stack = new PageStack(meter, 100);
  const { pages } = stack;
  for (const left of [1500, 1088, 500, 64]) {
    while (pages.length < 2200) {
      stack.add();
      pages.at(-1)!.fill(pages.length % 101);
    }
    expect(pages.map((page) => page[99])).toEqual(times(2200, (nth) => (nth + 1) % 101));
    const buffers = [...new Set(pages.map(({ buffer }) => buffer))];
    const bytesPerPage = meter.bytes / pages.length;
    stack.shorten(left - 1);
    expect(buffers.reduce((sum, { byteLength }) => sum + byteLength, 0)).toBe(100 * left);
    expect(meter.bytes).toBe(bytesPerPage * left);
  }
});

it('without WebAssembly the products are the same', () => {
  const fast = createKernel();
  vi.stubGlobal('WebAssembly', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  const plain = createKernel();
  expect([fast.failure, plain.failure]).toEqual([null, expect.stringContaining('TypeError')]);
  for (const { bytes, multiply } of [fast, plain]) {
    const { below } = new Dice(5);
    bytes.set(bytes.map(() => below(256)));
    multiply(VECTORS_AT, VECTORS_AT + 40 * 408, 384, 408);
  }
  expect(Buffer.from(plain.bytes).equals(Buffer.from(fast.bytes))).toBe(true);
});

it.each([
  ['FLOAT16', 0x7c00],
  ['BFLOAT16', 0x7f80],
] as const)('decodes each number of %s, and rounds to the nearest', (type, infinity) => {
  const all = new VectorBuffer(type, infinity);
  const bytes = Buffer.from(Uint16Array.from(times(infinity, Number)).buffer);
  expect(all.decode(bytes)).toBe(true);
  const numbers = [...all.numbers];
  expect(blobOf(type, numbers)).toBe(bytes.toString('latin1'));
  const one = new VectorBuffer(type, 1);
  const rounded = (number: number) => {
    one.set(0, number);
    return one.numbers[0];
  };
  const wrong = numbers.slice(1).filter((high, bits) => {
    const low = numbers[bits]!;
    const isNearest = rounded(0.6 * low + 0.4 * high) === low && rounded(-high) === -high;
    return !isNearest || rounded((low + high) / 2) !== (bits % 2 === 0 ? low : high);
  });
  expect(wrong).toEqual([]);
  expect(rounded(1.01 * numbers.at(-1)!)).toBeNaN();
  expect(one.decode(Uint8Array.of(infinity & 255, infinity >>> 8))).toBe(false);
});

it('sorted numbers find each range while they grow, change and shrink', () => {
  const { below, pick } = new Dice(6);
  const meter = new Meter();
  const column = new SortedNumbers(meter);
  const plain: number[] = [];
  const draw = () => (below(9) > 0 ? below(99) - 9 : pick([Number.NaN, -0, Infinity, -Infinity]));
  for (const count of [9000, 2048, 7000, 1]) {
    while (plain.length !== count) {
      const row = plain.length < count && below(4) > 0 ? plain.length : below(plain.length || 1);
      if (plain.length < count) {
        plain[row] = draw();
        column.set(row, plain[row]);
      } else {
        column.replaceRow(row, plain.length - 1);
        plain[row] = plain.at(-1)!;
        plain.pop();
      }
    }
    for (const [low, high] of [
      [0, 0],
      [5, 40],
      [9, 3],
      [-Infinity, Infinity],
    ] as const) {
      const found: number[] = [];
      Array.from(column.eachRow(low, high, (row) => found.push(row)));
      const wanted = [...plain.keys()].filter((row) => plain[row]! >= low && plain[row]! <= high);
      expect(found.sort((a, b) => a - b).join()).toBe(wanted.join());
    }
  }
  expect(meter.bytes).toBeLessThan(22_000);
});

it('the table of records is right for few and many rows, and small for scattered ones', () => {
  const { below } = new Dice(7);
  const table = new RecordTable(new Meter());
  const plain = times(6000, () => NO_ROW);
  for (const share of [100, 31, 2, 0, 40, 0]) {
    for (let nth = 0; nth < plain.length; nth++) {
      const record = (nth * 1237) % plain.length;
      plain[record] = share > 0 && below(share) === 0 ? nth : NO_ROW;
      table.setRow(record, plain[record]);
    }
    expect(plain.filter((row, record) => table.rowOf(record) !== row)).toEqual([]);
  }
  for (let row = 0; row < 1000; row++) table.setRow(1000 * row, row);
  expect(table.meter.bytes).toBeLessThan(50_000);
});

it('a damaged structure is noticed', () => {
  const postings = new Postings(new Meter(), 1);
  for (const row of [0, 1]) {
    postings.createRow(row);
    postings.add(row, 'x');
  }
  expect(() => [...postings.replaceRow(0, 1)]).toThrow('would be overwritten');
  expect(() => [...postings.clearRow(1)]).toThrow('the posting of another row');
  expect(() => postings.createRow(5000)).toThrow('has a gap');
});
