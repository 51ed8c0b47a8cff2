/** Frames that the system does not take at once. */
import { Socket } from 'node:net';
import { expect, it, vi } from 'vitest';
import { EntryMemory } from '../../src/codec/entry-memory.js';
import { codecLimits } from '../../src/codec/limits.js';
import { BulkLane } from '../../src/transport/bulk-lane.js';
import { frameType } from '../../src/transport/frame.js';
import { FrameSocket } from '../../src/transport/frame-socket.js';

function stalledSocket() {
  const socket = new Socket();
  const write = vi.spyOn(socket, 'write').mockReturnValue(false);
  const events = { onFrame() {}, onPart() {}, onClose() {}, memory: () => undefined };
  return { write, frames: new FrameSocket(socket, events, 2 ** 20) };
}

it.each(['socket', 'bulk lane'])('an entry that waits in the %s keeps its bytes', (where) => {
  const { frames } = stalledSocket();
  const memory = new EntryMemory();
  const entry = memory.take(codecLimits.entryPageBytes / 4)!.fill(1);
  memory.handToLog(entry, 1);
  if (where === 'socket') frames.write(frameType.messages, [entry]);
  else {
    const lane = new BulkLane(frames);
    for (const parts of [[new Uint8Array(2000)], [entry]]) lane.push(frameType.bulk, parts, 0);
  }
  memory.take(codecLimits.entryPageBytes);
  memory.release(1);
  memory.take(codecLimits.entryPageBytes)!.fill(2);
  expect(entry.includes(2)).toBe(false);
});

it("an entry's memory is reused once the socket has sent it", () => {
  const { write, frames } = stalledSocket();
  const memory = new EntryMemory();
  const entry = memory.take(codecLimits.entryPageBytes + 1)!;
  memory.handToLog(entry, 1);
  frames.write(frameType.messages, [entry]);
  expect(memory.canRelease(1)).toBe(false);
  for (const [, onSent] of write.mock.calls as unknown as [unknown, (() => void)?][]) onSent?.();
  memory.release(1);
  expect(memory.take(entry.length)!.buffer).toBe(entry.buffer);
});

it('a short message that waits keeps no pool of Buffer in memory', () => {
  const { write, frames } = stalledSocket();
  const long = new Uint8Array(100_000);
  frames.write(frameType.messages, [Buffer.from('short'), long]);
  const parts = write.mock.calls.map(([part]) => part as Uint8Array);
  expect(parts.pop()).toBe(long);
  expect(Buffer.concat(parts).toString()).toMatch(/short$/);
  for (const part of parts) expect(part.buffer.byteLength).toBe(part.length);
});
