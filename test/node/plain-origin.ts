/** A client that only reads and writes: no session, no tracking, linearizable reads. */

import type { Origin } from '../../src/group/origin.js';
import { ReplyBuffer } from '../../src/resp/reply-buffer.js';

export type PlainOrigin = Origin & { readonly reply: ReplyBuffer };

/** `answered` is called after each reply. */
export function plainOrigin(answered: () => void = () => {}): PlainOrigin {
  return {
    reply: new ReplyBuffer(),
    pending: 0,
    lastWrite: 0,
    database: 0,
    seenIndex: 0,
    protocol: 2,
    tracker: null,
    stale: false,
    answered,
  };
}
