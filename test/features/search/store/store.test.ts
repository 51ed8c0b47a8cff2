/** The structures of an index, compared with plain ones. */

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import wabt from 'wabt';
import { kernelBase64 } from '../../../../src/features/search/store/kernel.js';
import { PageStack } from '../../../../src/features/search/store/page-stack.js';
import { Meter } from '../../../../src/features/search/store/pages.js';
import { Postings } from '../../../../src/features/search/store/postings.js';
import { distance, Vectors } from '../../../../src/features/search/store/vectors.js';
import { Dice, times } from '../searches.js';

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
    const found = rows.map((): string[] => []);
    for (const text of texts) {
      const add = (row: number, often: number) => found[row]!.push(...times(often, () => text));
      Array.from(postings.eachRow(postings.dictionary.find(text), add));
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
