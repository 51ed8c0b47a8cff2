/** The arguments and replies of /v1/command, in a JSON form that preserves every byte. */

/** A string, or base64-encoded bytes if they aren't valid UTF-8. */
export type CommandWord = string | { readonly base64: string };

/**
 * A Redis reply. An `integer` is sent as a string, because a JavaScript number could lose digits.
 * An `error` only occurs inside an array. If the command itself fails, the whole request fails.
 */
export type CommandReply =
  | CommandWord
  | null
  | { readonly status: string }
  | { readonly integer: string }
  | { readonly error: string }
  | readonly CommandReply[];

export interface CommandAnswer {
  /** The command's reply. Absent if it is too large. */
  readonly reply?: CommandReply;
  /** The size of the reply in the Redis protocol, in bytes. */
  readonly bytes: number;
  /** How long the command took on the node, in milliseconds, excluding the network. */
  readonly ms: number;
}

/** A reply as plain JSON, which is what the Upstash-compatible paths return. */
export interface CommandResult {
  readonly result: unknown;
}

/** The replies to several commands. */
export type CommandResults = readonly (CommandResult | { readonly error: string })[];
