/** Results that later levels have changed stay as they were at the level of an older release. */

import { expect, it } from 'vitest';
import { linkSetSpec } from '../../../../src/statemachine/api/links.js';
import { handOutSpec } from '../../../../src/statemachine/api/waiting.js';
import { encodeLevel } from '../../../../src/statemachine/entries/batch-format.js';
import { newerCommands } from '../../../harness/conformance/newer-command-generator.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../../../statemachine/command-machine.js';
import { scriptLog } from '../../../statemachine/script-log.js';
import { argsOf } from '../../../statemachine/words.js';
import { apply, digestOf, machineOf } from './released-machine.js';
import { releaseFolder } from './releases.js';

it('the parts beside the keys have the snapshot of release 0.5.0', async () => {
  const own = new CommandMachine();
  own.replay(encodeLevel(own.nowMs, 1, 6));
  own.once(own.openSession(), 1, 'RPUSH', 'q', 'a', 'b');
  own.runArgs(handOutSpec.opcode, argsOf('hand-out', 'n1/x', '1', '0', '', '0', 'blpop', 'q', '0'));
  own.runArgs(linkSetSpec.opcode, argsOf('link-set', 'link-name', '', 'us'));
  own.runSub('script|load', 'return 1');
  const header = /link-name=us\nonce-sessions=1 1\nhanded-out=1\nwaited-for=1\nscript:/;
  expect(own.state().toString('latin1')).toMatch(header);
  const old = await machineOf(releaseFolder('0.5.0'));
  for (const entry of own.entries) apply(old, entry);
  expect(digestOf(own.machine)).toBe(digestOf(old));
  expect(digestOf(restored(new CommandMachine([], old)).machine)).toBe(digestOf(old));
});

it('results that follow Redis 8.8 from level 7 on are those of release 0.5.0 before', async () => {
  const own = new CommandMachine();
  own.replay(encodeLevel(own.nowMs, 1, 6));
  const keep = (value: string, ...words: string[]) =>
    own.run('EVAL', `redis.call('APPEND', 'seen', cjson.encode({${value}}))`, '0', ...words);
  for (const line of [
    'SADD s c a b',
    'SORT s BY no',
    'DELEX s IFEQ a',
    'SET k v PXAT 1',
    'SET k v',
    'BITCOUNT no x y',
    'BITCOUNT k -1 -2 x',
    'BITPOS s 1 x',
    'HSET h a 1 b 2 c 3',
    'HEXPIRE h 5 FIELDS 2 a',
    'HEXPIRE h 5 NX FIELDS 1',
    'HEXPIRE h 5 NX NX FIELDS 1 a',
    'HGETEX h EX 5 KEEPTTL 1 a',
    'HSETEX h FIELDS 1 b 7 KEEP',
    'HEXPIRE h 0 FIELDS 1 a',
    'HEXPIRE h 5 YY FIELDS 1 a',
    'HSETEX h PXAT 1 FIELDS 1 b 1',
  ]) {
    keep('redis.pcall(unpack(ARGV))', ...line.split(' '));
  }
  keep("redis.acl_check_cmd('GET'), type(cjson.new().decode_array_with_array_mt)");
  keep('setmetatable({}, {__is_cjson_array = true})');
  const old = await machineOf(releaseFolder('0.5.0'));
  for (const entry of own.entries) apply(old, entry);
  expect(digestOf(own.machine)).toBe(digestOf(old));
});

it('scripts with newer options do the same as in release 0.4.0 at its level', async () => {
  const own = new CommandMachine();
  own.replay(encodeLevel(own.nowMs, 1, 5));
  const script = "redis.call('APPEND', 'seen', cjson.encode({redis.pcall(unpack(ARGV))}))";
  const commands = (['redis', 'valkey'] as const).flatMap((of) =>
    newerCommands(of, 1, 800).slice(1),
  );
  for (const words of [
    ...commands,
    ['BF.ADD', 'f', 'a'],
    ['JSON.SET', 'j', '$', '1'],
    ['FT.INFO', 'i'],
  ]) {
    own.run('EVAL', script, '0', ...words);
  }
  const machine = await machineOf(releaseFolder('0.4.0'));
  for (const entry of own.entries) apply(machine, entry);
  expect(digestOf(machine)).toBe(digestOf(own.machine));
  expect(own.run('GET', 'seen')).toContain('syntax error');
});

/** Each script writes down what it saw, so the state tells of `arg` and of fractions too. */
it('each script does the same as in release 0.2.0', async () => {
  const folder = releaseFolder('0.2.0');
  const { log, digests } = scriptLog(byTier({ usual: 250, full: 3000 }), 3);
  const machine = await machineOf(folder);
  const there = log.map((entry) => {
    apply(machine, entry);
    return digestOf(machine);
  });
  expect(there.findIndex((digest, at) => digest !== digests[at])).toBe(-1);
});
