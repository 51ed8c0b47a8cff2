/** Results that later levels have changed stay the same. The digests are from 0.5.0. */

import { expect, it } from 'vitest';
import { linkSetSpec } from '../../../../src/statemachine/api/links.js';
import { handOutSpec } from '../../../../src/statemachine/api/waiting.js';
import { encodeLevel } from '../../../../src/statemachine/entries/batch-format.js';
import { CommandMachine, restored } from '../../../statemachine/command-machine.js';
import { argsOf } from '../../../statemachine/words.js';
import { digestOf } from './released-machine.js';

it('the parts beside the keys have the snapshot of release 0.5.0', () => {
  const own = new CommandMachine();
  own.replay(encodeLevel(own.nowMs, 1, 6));
  own.once(own.openSession(), 1, 'RPUSH', 'q', 'a', 'b');
  own.runArgs(handOutSpec.opcode, argsOf('hand-out', 'n1/x', '1', '0', '', '0', 'blpop', 'q', '0'));
  own.runArgs(linkSetSpec.opcode, argsOf('link-set', 'link-name', '', 'us'));
  own.runSub('script|load', 'return 1');
  const header = /link-name=us\nonce-sessions=1 1\nhanded-out=1\nwaited-for=1\nscript:/;
  expect(own.state().toString('latin1')).toMatch(header);
  const released = '0c4ff00dfda00735e2a07e96f9806bc68d701296';
  expect([own, restored(own)].map(({ machine }) => digestOf(machine))).toEqual([
    released,
    released,
  ]);
});

it('results that follow Redis 8.8 from level 7 on are those of release 0.5.0 before', () => {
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
  expect(digestOf(own.machine)).toBe('02fead32989555f3f447d4c108c625f29ceae631');
});
