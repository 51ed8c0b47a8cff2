import { describe, expect, it } from 'vitest';
import { Args } from '../../../src/resp/args.js';
import {
  BatchWriter,
  PayloadReader,
  payloadHeaderBytes,
  restampBatch,
} from '../../../src/statemachine/entries/batch-format.js';
import { argsOf, specOf } from '../words.js';

function encoded(...commands: string[]): Uint8Array {
  const writer = new BatchWriter();
  writer.begin();
  for (const command of commands) {
    const words = command.split(' ');
    writer.append(specOf(words[0]!).opcode, argsOf(...words));
  }
  return writer.finish(1, 2);
}

describe('commands of another node in a batch', () => {
  const sender = 2 ** 52 + 1;
  const writer = new BatchWriter();
  writer.begin();
  writer.append(specOf('del').opcode, argsOf('del', 'a'));
  writer.appendEncoded(encoded('set b 1', 'del c').subarray(payloadHeaderBytes), {
    count: 2,
    sender,
    message: 7,
  });
  writer.appendEncoded(new Uint8Array(0), { count: 0, sender: 5, message: 1 });
  writer.append(specOf('del').opcode, argsOf('del', 'd'));
  writer.appendEncoded(encoded('del e').subarray(payloadHeaderBytes), {
    count: 1,
    sender,
    message: 2 ** 40,
  });
  const payload = writer.finish(1000, 9);
  const reader = new PayloadReader();

  it('are read as all others', () => {
    reader.open(payload);
    const args = new Args();
    const keys = Array.from({ length: reader.count }, () => {
      reader.next(args);
      return args.text(1);
    });
    expect(keys.join('')).toBe('abcde');
  });

  it('are found by their sender', () => {
    reader.open(payload);
    expect(reader.marksOf(sender)).toEqual([
      { sender, message: 7, first: 1 },
      { sender, message: 2 ** 40, first: 4 },
    ]);
    reader.open(payload);
    expect(reader.marksOf(5)).toEqual([{ sender: 5, message: 1, first: 3 }]);
    reader.open(encoded('set b 1'));
    expect(reader.marksOf(sender)).toEqual([]);
  });

  it('are counted, unless they are damaged or unknown', () => {
    const commands = encoded('set b 1', 'del c').subarray(payloadHeaderBytes);
    const count = (bytes: Uint8Array, isKnown = true) =>
      reader.countCommands(bytes, () => (isKnown ? false : null));
    expect([count(commands), count(new Uint8Array(0))]).toEqual([2, 0]);
    for (let length = 1; length < commands.length; length++) {
      const isWhole = length === encoded('set b 1').length - payloadHeaderBytes;
      if (isWhole) expect(count(commands.subarray(0, length))).toBe(1);
      else expect(() => count(commands.subarray(0, length))).toThrow('damaged');
    }
    expect(() => count(commands, false)).toThrow('damaged');
  });

  it('keep their number when the batch gets another time stamp', () => {
    const batch = encoded('set b 1', 'del c');
    restampBatch(batch, 5000, 3);
    reader.open(batch);
    expect([reader.stampMs, reader.seed, reader.count]).toEqual([5000, 3, 2]);
  });
});
