/** Frames that the system does not take at once. */
import { Socket } from 'node:net';
import { expect, it, vi } from 'vitest';
import { frameType } from '../../src/transport/frame.js';
import { FrameSocket } from '../../src/transport/frame-socket.js';

it('a short message that waits keeps no pool of Buffer in memory', () => {
  const socket = new Socket();
  const write = vi.spyOn(socket, 'write').mockReturnValue(false);
  const frames = new FrameSocket(socket, { onFrame() {}, onPart() {}, onClose() {} }, 2 ** 20);
  const long = new Uint8Array(100_000);
  frames.write(frameType.messages, [Buffer.from('short'), long]);
  const parts = write.mock.calls.map(([part]) => part as Uint8Array);
  expect(parts.pop()).toBe(long);
  expect(Buffer.concat(parts).toString()).toMatch(/short$/);
  for (const part of parts) expect(part.buffer.byteLength).toBe(part.length);
});
