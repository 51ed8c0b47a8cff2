/** Reads RESP2 replies as values, for all code that sends commands to a node. */
import RedisParser from 'redis-parser';

/**
 * A reply whose texts are Buffers. Strings contain the digits of an integer, which may not fit into
 * a number.
 */
export type Reply = Buffer | string | null | Error | readonly Reply[];

/** A reply whose texts are strings. */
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
   * Returns whether the reply is a status such as OK, and not a string. Call it only while the
   * reply is being reported.
   */
  isStatus(reply: Reply): boolean {
    if (!Buffer.isBuffer(reply)) return false;
    // The position of the parser is after the reply and its line end. The byte before the reply is
    // its type.
    const { buffer, offset } = this.parser as unknown as { buffer: Buffer; offset: number };
    return buffer[offset - reply.length - 3] === plus;
  }

  take(bytes: Buffer): void {
    this.parser.execute(bytes);
  }
}

/** Returns the reply with strings for its texts, and numbers for its integers. */
export function asTextReply(reply: Reply): TextReply {
  if (reply === null || reply instanceof Error) return reply;
  if (typeof reply === 'string') return Number(reply);
  return Buffer.isBuffer(reply) ? reply.toString() : reply.map(asTextReply);
}

/**
 * Returns whether the bytes were no valid reply. Nobody knows then which command the next reply
 * belongs to, so the connection must be closed.
 */
export function isBroken(reply: unknown): reply is Error {
  return reply instanceof Error && reply.name === 'ParserError';
}
