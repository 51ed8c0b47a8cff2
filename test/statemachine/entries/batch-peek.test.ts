import { describe, expect, it } from 'vitest';
import { Args } from '../../../src/resp/args.js';
import { execOpcode } from '../../../src/statemachine/commands/transaction.js';
import {
  BatchWriter,
  opcodeOf,
  PayloadReader,
} from '../../../src/statemachine/entries/batch-format.js';
import { FirstKeys } from '../../../src/statemachine/machine/first-keys.js';
import { transactionOf } from '../commands/exec/random-transactions.js';
import { argsOf, specOf } from '../words.js';

const locator = new FirstKeys();

function readerOf(...commands: string[][]): PayloadReader {
  const writer = new BatchWriter();
  writer.begin();
  for (const words of commands) writer.append(specOf(words[0]!).opcode, argsOf(...words));
  const reader = new PayloadReader();
  reader.open(writer.finish(1000, 1));
  return reader;
}

describe('PayloadReader.peek', () => {
  it('returns the first arguments and does not change its position', () => {
    const reader = readerOf(['SET', 'a', 'x'], ['DEL', 'bb', 'c'], ['INCR', 'ccc']);
    const [firsts, args] = [new Args(), new Args()];
    const peeked = (commands: number) => {
      reader.peek(commands, firsts, locator);
      return Array.from({ length: firsts.count }, (_, at) => firsts.text(at));
    };
    expect(peeked(3)).toEqual(['a', 'bb', 'ccc']);
    reader.next(args);
    expect(args.text(1)).toBe('a');
    expect(peeked(1)).toEqual(['bb']);
    reader.next(args);
    expect(args.text(2)).toBe('c');
  });

  it('finds the first keys of scripts and transactions', () => {
    const writer = new BatchWriter();
    writer.append(specOf('EVAL').opcode, argsOf('EVAL', 'return 1', '1', 'a'));
    writer.append(specOf('EVAL').opcode, argsOf('EVAL', 'return 1', '0'));
    writer.append(
      execOpcode,
      transactionOf([
        ['SET', 'bb', 'x'],
        ['GET', 'c'],
      ]),
    );
    writer.append(execOpcode, transactionOf([['DBSIZE']]));
    const reader = new PayloadReader();
    reader.open(writer.finish(1000, 1));
    const firsts = new Args();
    reader.peek(4, firsts, locator);
    expect(firsts.texts(0)).toEqual(['a', 'bb']);
  });

  it('skips long arguments and commands without arguments', () => {
    const reader = readerOf(['DEL', 'k'.repeat(1000)], ['FLUSHALL'], ['DEL', 'k']);
    const firsts = new Args();
    reader.peek(3, firsts, locator);
    expect([firsts.count, firsts.text(0)]).toEqual([1, 'k']);
  });

  it('skips the session and number of TGCACHE ONCE', () => {
    const writer = new BatchWriter();
    for (const key of ['a', 'b']) {
      const args = argsOf('SET', key, 'x');
      args.attempt = argsOf('session', '1');
      writer.append(specOf('SET').opcode, args);
    }
    const reader = new PayloadReader();
    reader.open(writer.finish(1000, 1));
    const args = new Args();
    reader.peek(2, args, locator);
    expect([args.text(0), args.text(1)]).toEqual(['a', 'b']);
    expect(reader.peekCommand(args, 10).count).toBe(3);
    expect(args.text(1)).toBe('a');
    reader.skipCommand();
    expect(opcodeOf(reader.next(args))).toBe(specOf('SET').opcode);
    expect([args.count, args.text(1), args.text(2), args.byteLength]).toEqual([3, 'b', 'x', 4]);
    expect([args.attempt!.text(0), args.attempt!.text(1)]).toEqual(['session', '1']);
  });

  it('refuses a payload that ends too early', () => {
    const writer = new BatchWriter();
    writer.begin();
    writer.append(specOf('SET').opcode, argsOf('SET', 'a', 'x'));
    const reader = new PayloadReader();
    reader.open(writer.finish(1000, 1));
    expect(() => reader.peek(2, new Args(), locator)).toThrow('damaged');
  });
});

describe('PayloadReader.nextOf', () => {
  it('skips unwanted commands of any length', () => {
    const long = 'x'.repeat(70_000);
    const reader = readerOf(['SET', 'a', long], ['DEL', 'b', 'c'], ['SET', 'd', 'e'], ['DEL', 'f']);
    const args = new Args();
    const wants = (opcode: number) => opcode === specOf('DEL').opcode;
    const seen = Array.from({ length: 4 }, () =>
      reader.nextOf(wants, args) === null ? null : args.text(1),
    );
    expect(seen).toEqual([null, 'b', null, 'f']);
  });
});
