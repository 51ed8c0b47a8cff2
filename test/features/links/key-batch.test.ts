/** What links send of keys with many members. */
import { expect, it } from 'vitest';
import { KeyBatch } from '../../../src/features/links/key-batch.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import { CommandMachine } from '../../statemachine/command-machine.js';

it('sends each new entry of a stream once, however many commands added them', () => {
  const machine = new CommandMachine([['level', '5']]);
  const value = 'x'.repeat(100);
  for (let id = 1; id <= 300; id++) machine.run('xadd', 'stream', `${id}-0`, 'f', value);
  const batch = new KeyBatch(machine.machine.keyspace);
  const key = Buffer.from('stream');
  for (let id = 201; id <= 300; id++) {
    batch.addMembers(0, key, 0, key.length, [Buffer.from(`+${id}-0`)]);
  }
  const sent = new ReplyBuffer();
  batch.writeTo(sent, 'head');
  const ids = sent
    .take()!
    .toString()
    .match(/(?<=\r\n)\d+-0(?=\r\n\$1\r\nf\r\n)/g);
  expect(ids).toEqual(Array.from({ length: 100 }, (_, at) => `${201 + at}-0`));
});
