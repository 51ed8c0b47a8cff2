/**
 * Each public RDB file gives the same keys as in redis-server, from 7.0 on. Where that cannot read
 * it, the keys are compared with the list of files.
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { writeRdb } from '../../../../src/move/rdb/rdb-writer.js';
import { RespPipe } from '../../../harness/conformance/resp-pipe.js';
import { expectSameKeys } from '../../../harness/conformance/same-keys.js';
import { needsOutsideData } from '../../../harness/outside-data.js';
import { RedisProcess, redisVersion } from '../../../harness/processes/redis-process.js';
import { type RealNode, startRealNode } from '../../../harness/scenario/real-node.js';
import { type PublicFile, publicFiles, readPublicFile } from './public-files.js';

const [major = 0, minor = 0] = redisVersion().split('.').map(Number);
/** Whether redis-server has at least version 7.4, which reads all kinds of values up to 25. */
const isRecent = major > 7 || (major === 7 && minor >= 4);

let dir: string;
let node: RealNode;
let own: RespPipe;
let redis: RedisProcess;
let theirs: RespPipe;

beforeAll(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-rdb-'));
  node = await startRealNode();
  own = await RespPipe.open(node.port, 2);
  const mayReload = ['--enable-debug-command', 'yes', '--enable-protected-configs', 'yes'];
  redis = await RedisProcess.start([...mayReload, '--dir', dir, '--dbfilename', 'file.rdb']);
  theirs = await RespPipe.open(redis.port, 2);
});
afterAll(async () => {
  own.close();
  theirs?.close();
  await redis?.stop();
  await node.stop();
  rmSync(dir, { recursive: true, force: true });
});

/** An entry of Redis Enterprise, and a length that only old versions wrote. */
const alsoUnreadable = ['librdb/redis_ent_opcode_ram_lru.rdb', 'rdb/zipmap_big_len.rdb'];

/** Returns false for kinds and records that came after this redis-server, or need a module. */
function isReadByRedis({ kinds, name, others, version }: PublicFile): boolean {
  if (alsoUnreadable.includes(name)) return false;
  if (!version.startsWith('redis ') || /module|old function/.test(others)) return false;
  if (kinds.some(isLeftOut)) return false;
  return isRecent || (kinds.every((kind) => kind < 20) && !others.includes('slot'));
}

/** Redis 7.0 refuses files of later versions, also if they contain nothing new. */
function asVersion10(file: Buffer): Buffer {
  if (Number(file.toString('latin1', 5, 9)) <= 10) return file;
  const copy = Buffer.from(file);
  copy.write('0010', 5);
  return copy.fill(0, copy.length - 8);
}

/** Replaces all keys of redis-server. */
async function load(file: Buffer): Promise<void> {
  writeFileSync(path.join(dir, 'file.rdb'), file);
  const [loaded] = await theirs.ask([['DEBUG', 'RELOAD', 'NOSAVE']]);
  expect(loaded!.raw).toBe('+OK\r\n');
}

async function compare(file: PublicFile, leftOut: ReadonlySet<string>): Promise<void> {
  const content = readPublicFile(file);
  await load(isRecent ? content : asVersion10(content));
  await expectSameKeys(own, theirs, leftOut);
  if (!file.kinds.some((kind) => kind >= 22)) return;
  expect(await fieldExpiries(own)).toEqual(await fieldExpiries(theirs));
}

/** Returns when each field of the hashes in database 0 expires. */
async function fieldExpiries(pipe: RespPipe): Promise<Map<string, string>> {
  const textsOf = async (...command: string[]) => {
    const [, reply] = await pipe.ask([['SELECT', '0'], command]);
    return (reply!.elements ?? []).map(({ raw }) => raw.slice(raw.indexOf('\r\n') + 2, -2));
  };
  const expiries = new Map<string, string>();
  for (const key of await textsOf('KEYS', '*')) {
    for (const field of await textsOf('HKEYS', key)) {
      const [time] = await pipe.ask([['HPEXPIRETIME', key, 'FIELDS', '1', field]]);
      expiries.set(`${key} ${field}`, time!.raw);
    }
  }
  return expiries;
}

it('has files of other programs to read', (context) => {
  needsOutsideData(context);
  expect(publicFiles.length).toBeGreaterThan(50);
});

it.each(publicFiles)('$name', async (file) => {
  await own.ask([['FLUSHALL']]);
  const body = readPublicFile(file);
  const { status, body: answer } = await node.http('POST', '/v1/import', { body });
  const imported = JSON.parse(answer.toString());
  if (file.checksum === 'WRONG') {
    return expect([status, imported.error]).toEqual([
      400,
      expect.stringMatching(/checksum is wrong/),
    ]);
  }
  if (file.name.endsWith('/module.rdb') && file.keys === 0) {
    return expect([status, imported.error]).toEqual([
      400,
      expect.stringMatching(/release candidate/),
    ]);
  }
  expect([status, imported]).toEqual([200, expect.anything()]);
  const { set, expired, refused, refusals } = imported;
  const names = refusals.map(
    ({ why }: { why: string }) => /^'(.*)' (?:is a|was refused)/.exec(why)?.[1],
  );
  const keysLeftOut = names.filter((name: string | undefined) => name !== undefined);
  if (file.keys > 0) expect(set + expired + keysLeftOut.length).toBe(file.keys);
  const mayBeRefused = /module|function/.test(file.others) || file.kinds.some(isLeftOut);
  if (!mayBeRefused) expect([refused, refusals]).toEqual([0, []]);
  if (isReadByRedis(file)) await compare(file, new Set(keysLeftOut));
});

const isLeftOut = (kind: number) => kind === 6 || kind === 7;

it('redis-server loads an exported file with all keys and functions', async () => {
  await own.ask([['FLUSHALL'], ['FUNCTION', 'FLUSH']]);
  for (const file of publicFiles) {
    await node.http('POST', '/v1/import?replace', { body: readPublicFile(file) });
  }
  const members = Array.from({ length: 3000 }, (_, at) => String(at));
  await own.ask([
    ['SELECT', '7'],
    ['SET', 'long', 'x'.repeat(3_000_000), 'PXAT', '2000000000123'],
    ['SET', '\xff\x00', '-12'],
    ['HSET', 'hash', ...members],
    ['ZADD', 'zset', ...members, 'inf', 'last'],
    ['RPUSH', 'list', ...members, 'y'.repeat(100_000)],
    ['SADD', 'set', ...members],
    ['HSET', 'timed', 'f', 'v'],
    ['HEXPIRE', 'timed', '1000', 'FIELDS', '1', 'f'],
    ['FUNCTION', 'LOAD', 'REPLACE', library],
  ]);
  const leftOut: string[] = [];
  await load(
    Buffer.concat([
      ...writeRdb(
        node.machine,
        'redis7.0',
        (...lost) => leftOut.push(lost[2]),
        (_, __, parts) => leftOut.push(...parts),
      ),
    ]),
  );
  expect(leftOut).toContain(
    "'timed' has expiring fields, which that server version doesn't support (database 7)",
  );
  const names = leftOut.map((line) => /^'(.*)' has/.exec(line)![1]!);
  await expectSameKeys(theirs, own, new Set(names));
  const called = await theirs.ask([['FCALL', 'exported', '0']]);
  expect(called[0]!.raw).toBe(':5\r\n');
});

const library = "#!lua name=mine\nredis.register_function('exported', function() return 5 end)";
