import { asTextReply, ReplyReader, type TextReply } from '../../src/resp/reply.js';

/** Returns a function that parses RESP2 and reports each reply as soon as it is complete. */
export function readTexts(onReply: (reply: TextReply) => void): (bytes: Buffer) => void {
  const reader = new ReplyReader((reply) => onReply(asTextReply(reply)));
  return (bytes) => reader.take(bytes);
}
