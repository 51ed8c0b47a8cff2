/** The JSON of /v1/command. Arguments and replies preserve every byte. */

/** A string, or bytes that are not UTF-8. */
export type CommandWord = string | { readonly base64: string };

export type CommandReply =
  | CommandWord
  | null
  | { readonly status: string }
  /** A string, because a JavaScript number could lose digits. */
  | { readonly integer: string }
  /** An error within an array. If the command itself fails, the whole request fails. */
  | { readonly error: string }
  | readonly CommandReply[];

export interface CommandAnswer {
  /** Undefined if the reply is too long. */
  readonly reply?: CommandReply;
  /** The size of the reply in the Redis protocol. */
  readonly bytes: number;
  /** The time at the node, without the network. */
  readonly ms: number;
}

/** What the paths of Upstash answer: the reply as plain JSON. */
export interface CommandResult {
  readonly result: unknown;
}

/** The replies to several commands. */
export type CommandResults = readonly (CommandResult | { readonly error: string })[];
