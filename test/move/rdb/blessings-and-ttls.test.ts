/** Blessings and set members' TTLs in the files that are imported and exported. */
import { expect, it } from 'vitest';
import { importFile } from '../../../src/move/files/import-file.js';
import { KeySender } from '../../../src/move/files/key-sender.js';
import { writeRdb } from '../../../src/move/rdb/rdb-writer.js';
import type { TargetName } from '../../../src/move/rdb/targets.js';
import { startNode } from '../../harness/scenario/index.js';
import type { TestNode } from '../../harness/scenario/test-node.js';

/** Redis 8.12.2 saved this file after `commands`. */
const saved = Buffer.from(
  'UkVESVMwMDE3+glyZWRpcy12ZXIGOC4xMi4y+gpyZWRpcy1iaXRzwED6BWN0aW1lwk3pQmv6CHVzZWQtbWVtwshY' +
    'DgD6CGFvZi1iYXNlwAD+APsEAfwAQJRSowMAAPEAB2JsZXNzZWQBdvEjBWxhcmdlAkCUUqMDAAADAAFhAMMJQEEB' +
    'Y2PgNAABY2MBAWIiBXNtYWxsAUCUUqMDAAAZGQAAAAQAgWEC9AFAlFKjAwAACYFiAgAB/wAFcGxhaW4Bdv+20DYT' +
    'A9GYAg==',
  'base64',
);
const commands = [
  'SET plain v',
  'SET blessed v PXAT 4000000000000',
  'BLESS SET blessed NO-EVICT',
  'SADD small a b',
  'SPEXPIREAT small 4000000000001 MEMBERS 1 a',
  `SADD large a b ${'c'.repeat(65)}`,
  'SPEXPIREAT large 4000000000002 MEMBERS 1 b',
  'BLESS SET large NO-EVICT',
];

const factsOf = async (node: TestNode) => [
  String(await node.command('BLESS', 'SCAN', 0, 'NO-EVICT'))
    .split(',')
    .slice(1)
    .filter(Boolean)
    .sort(),
  await node.command('SPEXPIRETIME', 'small', 'MEMBERS', 2, 'a', 'b'),
  await node.command('SPEXPIRETIME', 'large', 'MEMBERS', 2, 'a', 'b'),
];
const facts = [
  ['blessed', 'large'],
  [4e12 + 1, -1],
  [-1, 4e12 + 2],
];

async function importInto(node: TestNode, file: Buffer) {
  const sender = new KeySender(
    (words) =>
      node.command(...words.map((word) => Buffer.from(word).toString('latin1'))).then(
        (reply) => (reply === null ? null : String(reply)),
        (error: Error) => error,
      ),
    { keepsKnown: true, keysAtOnce: 1 },
  );
  async function* parts() {
    yield file;
  }
  await importFile(parts(), sender, {
    valueBytesMax: 1000,
    takesFunctions: false,
    onGrow: () => {},
    nowMs: () => 0,
    databaseOf: (database) => database,
    isWanted: () => true,
  });
  return sender.end();
}

async function exported(target: TargetName) {
  const node = await startNode();
  for (const line of commands) await node.command(...line.split(' '));
  const losses: string[] = [];
  const pieces = writeRdb(
    node.machine,
    target,
    (_database, _key, line) => losses.push(line),
    (_database, key, parts) => losses.push(`${Buffer.from(key)}: ${parts}`),
  );
  return { file: Buffer.concat([...pieces]), losses };
}

it("imports both from Redis 8.12's file", async () => {
  const node = await startNode();
  expect(await importInto(node, saved)).toMatchObject({ set: 4, refused: 0 });
  expect(await factsOf(node)).toEqual(facts);
});

it("doesn't bless an existing key that the import keeps", async () => {
  const node = await startNode();
  await node.command('SET', 'blessed', 'own');
  expect(await importInto(node, saved)).toMatchObject({ set: 3, kept: 1 });
  expect(await node.command('BLESS', 'GET', 'blessed')).toEqual([]);
});

it('imports blessings from JSON', async () => {
  const node = await startNode();
  const lines = '{"key":"a","value":"1","blessed":true}\n{"key":"b","value":"1"}\n';
  expect(await importInto(node, Buffer.from(lines))).toMatchObject({ set: 2 });
  expect(await node.command('BLESS', 'SCAN', 0, 'NO-EVICT')).toEqual(['0', ['a']]);
});

it('exports both for Redis 8.12', async () => {
  const { file, losses } = await exported('redis8.12');
  const node = await startNode();
  await importInto(node, file);
  expect([losses, await factsOf(node)]).toEqual([[], facts]);
});

it('reports what an export for an older server lacks', async () => {
  const { file, losses } = await exported('redis8.8');
  expect(losses).toEqual([
    'blessed: the protection that BLESS gave it',
    "'small' has expiring members, which that server version doesn't support",
    "'large' has expiring members, which that server version doesn't support",
  ]);
  const node = await startNode();
  expect(await importInto(node, file)).toMatchObject({ set: 2 });
  expect(await factsOf(node)).toEqual([[], [-2, -2], [-2, -2]]);
});
