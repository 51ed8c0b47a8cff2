import { describe, expect, it } from 'vitest';
import { limits } from '../../src/limits.js';
import { respLimits } from '../../src/resp/limits.js';
import { ReplyBuffer } from '../../src/resp/reply-buffer.js';
import { ReplyMemory } from '../../src/resp/reply-memory.js';
import { byTier } from '../harness/tiers/by-tier.js';

describe('the memory for long replies', () => {
  it('gives out buffers that are long enough, and released ones again', () => {
    const memory = new ReplyMemory();
    for (const bytes of [1, 32_768, 32_832, 32_833, 100_000, 262_144, 1_048_577]) {
      const buffer = memory.take(bytes);
      expect(buffer.length).toBeGreaterThanOrEqual(bytes);
      expect(buffer.length).toBeLessThanOrEqual(2 * Math.max(bytes, 32_768));
      memory.give(buffer);
      expect(memory.take(bytes)).toBe(buffer);
    }
    expect(memory.freeBytes).toBe(0);
  });

  it('releases its free buffers when none was taken for some seconds', () => {
    const memory = new ReplyMemory();
    const buffer = memory.take(100_000);
    memory.give(buffer);
    memory.check(0);
    memory.give(memory.take(100_000));
    memory.check(limits.idleBuffersMs);
    memory.check(2 * limits.idleBuffersMs - 1);
    expect(memory.freeBytes).toBe(buffer.length);
    memory.check(2 * limits.idleBuffersMs);
    expect(memory.freeBytes).toBe(0);
    expect(memory.take(100_000)).not.toBe(buffer);
  });

  it('keeps a limited number of free buffers', () => {
    const memory = new ReplyMemory();
    const taken = Array.from({ length: 100 }, () => memory.take(1_000_000));
    for (const buffer of taken) memory.give(buffer);
    expect(memory.freeBytes).toBeGreaterThan(respLimits.replyMemoryBytesMax / 2);
    expect(memory.freeBytes).toBeLessThanOrEqual(respLimits.replyMemoryBytesMax);
  });

  it('discards the large buffers that it has no space for, and no others', () => {
    const discarded: Buffer[] = [];
    const memory = new ReplyMemory((buffer) => discarded.push(buffer));
    const large = Array.from({ length: 20 }, () => memory.take(1_000_000));
    const small = Array.from({ length: 100 }, () => memory.take(30_000));
    for (const buffer of [...large, ...small]) memory.give(buffer);
    const kept = Math.floor(respLimits.replyMemoryBytesMax / large[0]!.length);
    expect(discarded.map((buffer) => large.indexOf(buffer))).toEqual([...large.keys()].slice(kept));
  });
});

describe('a buffer of replies that is told what was sent', () => {
  const values = [10, 700, 20_000, 150_000, 1_500_000].map((length, at) =>
    Buffer.alloc(length, 97 + at),
  );
  const encoded = (value: Buffer) => `$${value.length}\r\n${value}\r\n`;

  it('never overwrites bytes that were not sent yet', () => {
    const memory = new ReplyMemory();
    const clients = [0, 1, 2].map(() => new ReplyBuffer(undefined, false, memory));
    const unsent: { bytes: Buffer; text: string }[][] = clients.map(() => []);
    for (let round = 0; round < byTier({ quick: 100, usual: 300 }); round++) {
      const at = round % clients.length;
      const [client, waiting] = [clients[at]!, unsent[at]!];
      const written = [values[(round * 7) % 5]!, values[(round * 3) % 4]!];
      for (const value of written) client.bulk(value, 0, value.length);
      const bytes = client.takeParts();
      expect(Buffer.concat(bytes).equals(Buffer.from(written.map(encoded).join('')))).toBe(true);
      for (const part of bytes) waiting.push({ bytes: part, text: part.toString('latin1') });
      // Every few rounds the client has received everything.
      if (round % 4 !== 0) continue;
      for (const { bytes: held, text } of waiting)
        expect(held.toString('latin1') === text).toBe(true);
      unsent[at] = [];
      client.recycle();
    }
  });

  it('writes the next reply to the same memory', () => {
    const memory = new ReplyMemory();
    const client = new ReplyBuffer(undefined, false, memory);
    for (const value of values.slice(0, 4)) {
      const addresses = new Set<string>();
      const memories = new Set<ArrayBufferLike>();
      for (let round = 0; round < 10; round++) {
        client.bulk(value, 0, value.length);
        const [part] = client.takeParts();
        addresses.add(String(part!.byteOffset));
        memories.add(part!.buffer);
        client.recycle();
      }
      expect([addresses.size, memories.size]).toEqual([1, 1]);
    }
  });
});
