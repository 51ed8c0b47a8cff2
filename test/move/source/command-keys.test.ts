/** Which keys the commands of a followed server change. */
import { expect, it } from 'vitest';
import { CommandKeys } from '../../../src/move/source/command-keys.js';
import { commandOf } from '../../../src/resp/words.js';

const bytes = Buffer.from;
/** What a server with modules says about commands that tgcache does not have. */
const keys = new CommandKeys([
  [bytes('json.set'), '-4', [bytes('write')], '1', '1', '1'],
  [bytes('json.mset'), '-4', [bytes('write')], '1', '-1', '3'],
  [bytes('graph.config'), '-2', [bytes('write')], '0', '0', '0'],
  [bytes('graph.move'), '-4', [bytes('write'), bytes('movablekeys')], '0', '0', '0'],
]);

it.each([
  ['SET a 1', ['a']],
  ['ZUNIONSTORE to 2 a b', ['to']],
  ['SORT a BY nosort STORE to', ['to']],
  ['RENAME a b', ['a', 'b']],
  ['XGROUP CREATE a group 0', ['a']],
  // It is sent only when it has stored its result.
  ['PFCOUNT a b', ['a', 'b']],
  ['EVAL script 2 a b c', ['a', 'b']],
  ['JSON.SET a $ 1', ['a']],
  ['JSON.MSET a $ 1 b $ 2', ['a', 'b']],
  ['GRAPH.MOVE 1 a', null],
  ['GRAPH.CONFIG x', []],
  ['RENAMED a', null],
])('%s', (line, expected) => {
  const args = commandOf(...line.split(' '));
  expect(keys.changedBy(args, args.text(0).toLowerCase())).toEqual(expected);
});

it('knows the bitmap commands that Redis sends to replicas but hides from COMMAND', () => {
  const keys = new CommandKeys([]);
  expect(keys.changedBy(commandOf('BITCONVERT', 'a'), 'bitconvert')).toEqual(['a']);
  expect(keys.changedBy(commandOf('BITROAROP', 'OR', 'to', 'a'), 'bitroarop')).toEqual(['to']);
});
