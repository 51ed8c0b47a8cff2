/** Names of hundreds of kilobytes: lists are complete, in pages and pieces of limited size. */
import { beforeAll, expect, it } from 'vitest';
import { jsonOfRows } from '../../../../src/features/http/long-json.js';
import { decodePart } from '../../../../src/features/http/percent.js';
import type { Folders, KeyPage } from '../../../../src/features/http/shapes/keys.js';
import { inspectionLimits } from '../../../../src/features/inspection/limits.js';
import type { Eviction } from '../../../../src/features/inspection/shapes/eviction.js';
import { ByteRange } from '../../../../src/statemachine/bytes/byte-ranges.js';
import { type ScenarioNode, startNode } from '../../../harness/scenario/index.js';

const length = 300_000;
const beginning = Buffer.alloc(length, 'begin:% ');
/** They differ only at their ends. */
const names = Array.from({ length: 12 }, (_, at) => Buffer.from(`${beginning}${at * 7}`, 'latin1'));

let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode({ 'maxmemory-policy': 'allkeys-tlru' });
  for (const name of names) {
    node.machine.keyspace.put(new ByteRange(name), new ByteRange(Buffer.from('v')), 0);
  }
});

async function get<T>(path: string): Promise<T> {
  const { status, body } = await node.http('GET', path);
  expect(status).toBe(200);
  return JSON.parse(body.toString()) as T;
}

const sorted = (found: readonly Buffer[]) => found.map(String).sort();

it.each(['', '&order=key', '&order=-bytes'])('pages%s contain each name once', async (order) => {
  const found: Buffer[] = [];
  let cursor = '0';
  let path = `/v1/keys?count=100${order}`;
  for (let pages = 0; cursor !== null; pages++) {
    expect(pages).toBeLessThan(names.length);
    const page = await get<KeyPage>(path);
    const keys = page.keys.map(({ key }) => decodePart(key));
    const bytes = keys.slice(1).reduce((sum, key) => sum + key.length, 0);
    expect(bytes).toBeLessThan(inspectionLimits.httpPageNameBytesMax + length);
    found.push(...keys);
    cursor = page.cursor!;
    path = `/v1/keys?count=100${order}&cursor=${encodeURIComponent(cursor)}`;
  }
  expect(sorted(found)).toEqual(sorted(names));
});

it('an export contains them whole', async () => {
  const { body } = await node.http('GET', '/v1/export');
  const lines = body.toString().trimEnd().split('\n');
  const rows = lines.map((line) => JSON.parse(line) as { key: string; value: string });
  expect(sorted(rows.map(({ key }) => decodePart(key)))).toEqual(sorted(names));
  expect(rows.every(({ value }) => value === 'v')).toBe(true);
});

it('other views leave out what is too long to show', async () => {
  const folders = await get<Folders>('/v1/folders?separator=0');
  expect(folders).toMatchObject({ folders: [], ownKeys: names.length });
  expect(await get('/v1/key-count?match=*')).toMatchObject({ keys: names.length, samples: [] });
  await node.command('CONFIG', 'SET', 'maxkeys', names.length);
  const { next, hidden } = await get<Eviction>('/v1/eviction?count=12');
  expect(next.length).toBeLessThan(names.length);
  expect(next.length + hidden).toBe(names.length);
});

it('a name is encoded in pieces, between which other clients are served', () => {
  const key = Buffer.alloc(1_000_000, ':');
  const pieces = [...jsonOfRows('keys', [{ key, fields: { type: 'string' } }], { cursor: null })];
  expect(Math.max(...pieces.map((piece) => piece.length))).toBeLessThan(200_000);
  expect(JSON.parse(pieces.join(''))).toEqual({
    keys: [{ key: '%3A'.repeat(1_000_000), type: 'string' }],
    cursor: null,
  });
});
