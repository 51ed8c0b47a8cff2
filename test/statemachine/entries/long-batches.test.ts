/** A long command whose buffer becomes the batch must give the same entry as a copied one. */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { encodeEntry } from '../../../src/codec/log-record.js';
import { Args } from '../../../src/resp/args.js';
import { RequestParser } from '../../../src/resp/request-parser.js';
import { splitOnce } from '../../../src/server/once.js';
import {
  forEachQueued,
  TransactionBuilder,
} from '../../../src/statemachine/commands/transaction.js';
import {
  BatchWriter,
  batchRoomBytes,
  PayloadReader,
} from '../../../src/statemachine/entries/batch-format.js';
import { argsOf, specOf } from '../words.js';

const MiB = 1024 * 1024;
const read = 64 * 1024;

function encode(words: readonly string[]): Buffer {
  const parts = words.map((word) => `$${word.length}\r\n${word}\r\n`);
  return Buffer.from(`*${words.length}\r\n${parts.join('')}`, 'latin1');
}

/** Reads commands like a connection: the arguments may change once the next ones are read. */
function* commandsIn(bytes: Buffer, parser: RequestParser): Generator<Args> {
  const chunk = Buffer.alloc(read);
  for (let at = 0; at < bytes.length; at += read) {
    const length = bytes.copy(chunk, 0, at, at + read);
    parser.feed(chunk.subarray(0, length));
    while (parser.next()) yield parser.args;
    parser.keep();
  }
}

function batchOf(args: Args, database = 0): Uint8Array {
  const writer = new BatchWriter();
  writer.append(7, args, database);
  return writer.finish(5, 6);
}

/** The command is copied if the owner of its bytes does not release them. */
function copied(words: readonly string[]): Uint8Array {
  const parser = new RequestParser();
  parser.feed(encode(words));
  expect(parser.next()).toBe(true);
  return batchOf(parser.args);
}

describe('a batch of one long command', () => {
  const short = fc.string({ unit: fc.constantFrom('a', '\r', '\n', '$', '*'), maxLength: 200 });
  const long = fc.integer({ min: MiB, max: 3 * MiB }).map((length) => 'v'.repeat(length));

  it('contains the same bytes as a copy, and the next command follows it', () => {
    const words = fc.tuple(fc.array(short, { minLength: 1, maxLength: 5 }), long, fc.array(short));
    fc.assert(
      fc.property(words, fc.boolean(), ([before, value, behind], again) => {
        const command = ['SET', ...before, value, ...(again ? [value] : []), ...behind];
        const next = ['GET', 'key'];
        const parser = new RequestParser();
        const found: Args[] = [];
        const input = Buffer.concat([encode(command), encode(next)]);
        for (const args of commandsIn(input, parser)) {
          if (found.length === 0) {
            const { bytes } = args;
            const batch = batchOf(args);
            expect(batch.buffer).toBe(bytes.buffer);
            expect(Buffer.compare(batch, copied(command))).toBe(0);
            // The caller may still use the arguments.
            expect(args.length(1)).toBe(before[0]!.length);
            expect(args.view(args.count - 1)).toEqual(Buffer.from(command.at(-1)!, 'latin1'));
          }
          found.push(args.clone());
        }
        expect(found.map((args) => args.count)).toEqual([command.length, 2]);
        expect(found[1]!.text(1)).toBe('key');
      }),
      { seed: 5, numRuns: 6 },
    );
  });

  it('includes the session and number of TGCACHE ONCE without another copy', () => {
    const parser = new RequestParser();
    const value = 'v'.repeat(2 * MiB);
    const words = ['TGCACHE', 'ONCE', '1-secret', '7', 'SET', 'k', value, 'EX', '5'];
    const [given] = commandsIn(encode(words), parser);
    const [attempt, command] = [new Args(), new Args()];
    splitOnce(given!, attempt, command);
    const { buffer } = command.bytes;
    const copy = batchOf(command.clone());
    const batch = batchOf(command);
    expect(batch.buffer).toBe(buffer);
    expect(Buffer.compare(batch, copy)).toBe(0);
    const reader = new PayloadReader();
    reader.open(batch);
    reader.next(command);
    expect([command.attempt!.text(0), command.attempt!.text(1)]).toEqual(['1-secret', '7']);
    expect([command.text(1), command.length(2), command.text(4)]).toEqual(['k', 2 * MiB, '5']);
  });

  it('becomes a log record without a copy', () => {
    const parser = new RequestParser();
    const [args] = commandsIn(encode(['SET', 'k', 'v'.repeat(2 * MiB)]), parser);
    const data = batchOf(args!);
    const entry = { term: 2, index: 3, kind: 'command', configuration: null } as const;
    const bytes = new Uint8Array(encodeEntry({ ...entry, data: new Uint8Array(data) }));
    const record = encodeEntry({ ...entry, data, room: batchRoomBytes });
    expect(record.buffer).toBe(data.buffer);
    expect(Buffer.compare(record, bytes)).toBe(0);
  });
});

describe('a transaction with a long command', () => {
  it('takes over the queued commands, and becomes the batch without another copy', () => {
    const parser = new RequestParser();
    const value = 'v'.repeat(2 * MiB);
    const words = [
      ['SET', 'k', value],
      ['GET', 'k'],
      ['SET', 'l', value, 'EX', '5'],
    ];
    const input = Buffer.concat(words.map(encode));
    const kept: Args[] = [];
    for (const args of commandsIn(input, parser)) {
      const { bytes } = args;
      kept.push(args.keep());
      expect(kept.at(-1)!.bytes === bytes).toBe(args.count > 2);
    }
    const transaction = new TransactionBuilder();
    transaction.watch(Buffer.from('w'), 7);
    for (const args of kept) transaction.queue(specOf(args.text(0)), args);
    const exec = transaction.build();
    exec.attempt = argsOf('1-secret-of-some-length-and-a-mark', '12345678');
    const { buffer } = exec.bytes;
    const copy = batchOf(exec.clone());
    const batch = batchOf(exec);
    expect(batch.buffer).toBe(buffer);
    expect(Buffer.compare(batch, copy)).toBe(0);

    const reader = new PayloadReader();
    reader.open(batch);
    reader.next(exec);
    const found: string[][] = [];
    forEachQueued(exec, (_, queued) => {
      found.push(Array.from({ length: queued.count - 1 }, (__, at) => queued.text(at + 1)));
    });
    expect(found.map((one) => one.length)).toEqual([2, 1, 4]);
    expect(found[2]!.at(-1)).toBe('5');
    expect(found[0]![1] === value).toBe(true);
  });
});

describe('the parser', () => {
  it('moves a long command only a few times, however many arguments it has', () => {
    const parser = new RequestParser();
    const command = ['MSET', ...Array.from({ length: 40 }, () => 'v'.repeat(MiB / 2))];
    const buffers = new Set<ArrayBufferLike>();
    const bytes = encode(command);
    for (let at = 0; at < bytes.length; at += read) {
      parser.feed(bytes.subarray(at, at + read));
      if (parser.next()) expect(parser.args.count).toBe(command.length);
      parser.keep();
      buffers.add(parser.args.bytes.buffer);
    }
    expect(buffers.size).toBeLessThan(9);
  });
});
