/** Replies as simulated clients compare them: texts and integers are strings. */
import type { Reply as RawReply } from '../conformance/resp-pipe.js';

export class ErrorReply {
  constructor(readonly text: string) {}
}

/** Maps and push messages are arrays. */
export type Reply = string | null | ErrorReply | readonly Reply[];

export type Command = readonly string[];

export function encode(command: Command): string {
  const parts = command.map((word) => `$${word.length}\r\n${word}\r\n`);
  return `*${command.length}\r\n${parts.join('')}`;
}

export function decode({ raw, elements }: RawReply): Reply {
  if (elements !== null) return elements.map(decode);
  if (raw === '$-1\r\n' || raw === '*-1\r\n' || raw === '_\r\n') return null;
  if (raw[0] === '$') return raw.slice(raw.indexOf('\n') + 1, -2);
  return raw[0] === '-' ? new ErrorReply(raw.slice(1, -2)) : raw.slice(1, -2);
}
