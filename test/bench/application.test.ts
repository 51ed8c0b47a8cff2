/** What `npm run bench -- application` reads, counts and writes. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { withParts } from '../../bench/lib/results/manual.js';
import { Application, type Instance } from '../../bench/published/application/replay.js';
import {
  applicationParts,
  type Comparison,
  ratioTable,
} from '../../bench/published/application/results.js';
import { generateTrace, readTrace } from '../../bench/published/application/trace.js';

const round = (meanMs: number, stale = 0, rate = 1500) => ({
  rows: 3000,
  loads: 23_456,
  stale,
  errors: 0,
  meanMs,
  medianMs: 1,
  rate,
  serverCores: 0.5,
  applicationCores: 0.25,
  commands: 1,
  logEntries: Number.NaN,
  wakeUps: 0,
});
const comparison: Comparison = {
  measuredOn: 'Measured on a machine.',
  trace: 'a trace',
  requests: 60_000,
  instances: 4,
  rate: 1500,
  rounds: 3,
  firstMinutes: new Map([
    ['redis', round(8)],
    ['library', round(9)],
  ]),
  results: new Map([
    ['redis', [round(4, 10), round(9, 30), round(3, 20)]],
    ['library', [round(5, 0, 750), round(6, 2, 750), round(7)]],
  ]),
};

it('writes medians into the manual, hides no stale read, and keeps its other figures', () => {
  const name = 'docs/reference/benchmarks.md';
  const page = readFileSync(new URL(`../../${name}`, import.meta.url), 'utf8');
  const text = withParts(page, applicationParts(comparison)[name]!);
  expect(text).toContain('| 23,000 | 20 | 0 | 4 | 8 |');
  expect(text).toContain('| 0 (up to 2) |');
  expect(text).toContain('The database is simulated');
  expect(withParts(text, { application: '' })).toBe(withParts(page, { application: '' }));
});

it('compares the CPU time for each request', () => {
  expect(ratioTable(comparison)).toContain('| library | 1.25 | 2 |');
});

it('generates the same trace each time', () => {
  expect(generateTrace(100).keys).toEqual(generateTrace(200).keys.slice(0, 100));
});

it('reads both formats of traces, and refuses one that is cut off anywhere', () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'trace-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const keysOf = (name: string, bytes: string | Buffer, requests?: number) => {
    writeFileSync(path.join(dir, name), bytes);
    return readTrace(path.join(dir, name), requests).keys;
  };
  expect(keysOf('t.txt', 'a\r\n\nb\nc\n', 2)).toEqual(['a', 'b']);
  expect(() => keysOf('t.txt', 'a\nb', 3)).toThrow('only 2 requests');
  const tlt = 'TLT1\x07\0\0\0{"n":2}\0\x05\0\0\0\0\x01\0\0';
  expect(keysOf('t.tlt', gzipSync(tlt))).toEqual(['5', '256']);
  for (let end = 0; end < tlt.length; end++) {
    expect(() => keysOf('t.tlt', gzipSync(tlt.slice(0, end)))).toThrow('cannot use the trace');
  }
});

it('counts stale reads only for a cache that ignores invalidations', {
  tags: 'release',
}, async () => {
  const staleWith = async (get: Instance['get']) => {
    const done = () => Promise.resolve();
    const instance = { get, invalidate: done, close: done };
    const application = new Application([instance], (error) => expect.fail(String(error)));
    await application.serve(Array(500).fill('key'), 100_000);
    return (await application.serve(Array(13).fill('key'), 10)).stale;
  };
  expect(await staleWith(async () => ({ version: 0, text: '' }))).toBeGreaterThan(0);
  expect(await staleWith((_, load) => load())).toBe(0);
});
