/** Parses RESP2 replies into JavaScript values, for code that sends commands to a node. */
import RedisParser from 'redis-parser';

/**
 * A parsed reply, in which Redis strings are Buffers. A JavaScript string holds the digits of an
 * integer, which may be too large for a number.
 */
export type Reply = Buffer | string | null | Error | readonly Reply[];

/** A parsed reply, in which Redis strings are JavaScript strings and integers are numbers. */
export type TextReply = string | number | null | Error | readonly TextReply[];

const plus = 43;

/** Parses RESP2 and reports each reply as soon as it is complete. */
export class ReplyReader {
  private readonly parser: RedisParser;

  constructor(onReply: (reply: Reply) => void) {
    this.parser = new RedisParser({
      returnReply: (reply) => onReply(reply as Reply),
      returnError: onReply,
      returnBuffers: true,
      stringNumbers: true,
    });
  }

  /**
   * Returns whether the reply is a simple string such as +OK, as opposed to a bulk string. Only
   * call this from within `onReply`.
   */
  isStatus(reply: Reply): boolean {
    if (!Buffer.isBuffer(reply)) return false;
    // The parser's offset is just past the reply's CRLF, and the byte before the reply is its type.
    const { buffer, offset } = this.parser as unknown as { buffer: Buffer; offset: number };
    return buffer[offset - reply.length - 3] === plus;
  }

  take(bytes: Buffer): void {
    this.parser.execute(bytes);
  }
}

/** Converts a reply's Buffers to strings, and its integers to numbers. */
export function asTextReply(reply: Reply): TextReply {
  if (reply === null || reply instanceof Error) return reply;
  if (typeof reply === 'string') return Number(reply);
  return Buffer.isBuffer(reply) ? reply.toString() : reply.map(asTextReply);
}

/**
 * Returns whether the parser hit invalid RESP. Later replies can then no longer be matched to their
 * commands, so the connection must be closed.
 */
export function isBroken(reply: unknown): reply is Error {
  return reply instanceof Error && reply.name === 'ParserError';
}
