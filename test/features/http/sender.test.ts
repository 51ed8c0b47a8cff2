/** Shards of different releases must understand the senders of each other's forwarded requests. */
import { expect, it } from 'vitest';
import { senderShape } from '../../../src/features/http/forwarding/other-shards.js';

it('accepts a sender as release 0.12.0 writes it, and keeps all its fields', () => {
  const sender = {
    user: 'default',
    proof: { kind: 'password', hashes: ['ab'], cookie: { untilMs: 1000, ids: ['c'] } },
    isOfConsole: true,
    address: '127.0.0.1',
    port: 50000,
    isRouted: false,
    sendsReceipt: true,
  };
  expect(senderShape.parse(sender)).toEqual(sender);
});
