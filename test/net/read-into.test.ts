import { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { intoBuffer, ReadBuffer } from '../../src/net/read-into.js';

it("wraps an encrypted socket's reads, although they don't use the shared buffer", () => {
  const events: string[] = [];
  const buffer = new ReadBuffer(16, (pass) => {
    events.push('before');
    pass();
    events.push('after');
  });
  const accepted = new TLSSocket(new Socket(), { isServer: true });
  onTestFinished(() => void accepted.destroy());
  const receive = (bytes: Buffer) => void events.push(bytes.toString());
  intoBuffer(accepted, buffer, receive, { allowHalfOpen: false }).emit('data', Buffer.from('read'));
  expect(events).toEqual(['before', 'read', 'after']);
});
