/** Encodes replies as JSON, in the types of RESP2. */
import type { Reply } from '../../resp/reply.js';

type Encoding = 'utf8' | 'base64';

const ok = Buffer.from('OK');

/** Integers keep all their digits, even if a JavaScript number would round them. */
export function jsonOf(reply: Reply, encoding: Encoding = 'utf8'): string {
  if (reply === null) return 'null';
  if (typeof reply === 'string') return reply;
  if (Buffer.isBuffer(reply)) return JSON.stringify(reply.toString(encoding));
  if (reply instanceof Error) return jsonOf(Buffer.from(reply.message), encoding);
  return `[${(reply as readonly Reply[]).map((each) => jsonOf(each, encoding)).join(',')}]`;
}

/**
 * Encodes a reply for clients that send `Upstash-Encoding: base64`, which preserves every byte.
 * These clients decode every string, except a reply that is exactly `OK`, so that one is not
 * encoded.
 */
export function base64JsonOf(reply: Reply): string {
  const isOk = Buffer.isBuffer(reply) && reply.equals(ok);
  return jsonOf(reply, isOk ? 'utf8' : 'base64');
}
