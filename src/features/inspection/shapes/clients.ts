/** The responses of /v1/clients and /v1/slow-commands. */
import type { ClientGroup, ClientsMemory, OwnClient } from '../../../group/node-reports.js';

export interface ClientRow extends OwnClient {
  readonly node: string;
}

export interface ClientsMemoryRow extends ClientsMemory {
  readonly node: string;
}

export interface ClientPage {
  /** The number of clients on all nodes, not counting the web console's. */
  readonly total: number;
  /** The number of clients that match the search. */
  readonly found: number;
  /** The busiest client comes first. */
  readonly clients: readonly ClientRow[];
  /**
   * Among the matching clients, the name and host with the most connections. Null if none has more
   * than one.
   */
  readonly most: ClientGroup | null;
  /** Each node's client memory. */
  readonly memory: readonly ClientsMemoryRow[];
  /** The nodes that didn't answer. */
  readonly silent: readonly string[];
}

/**
 * Why a command was slow, by `kind`:
 * - `every-key`: it was KEYS, which scans every key.
 * - `many-arguments`: it had `count` arguments.
 * - `long-argument`: it had an argument of `bytes` bytes.
 * - `long-value`: it worked on a value of `bytes` bytes.
 */
export type SlowReason =
  | { readonly kind: 'every-key' }
  | { readonly kind: 'many-arguments'; readonly count: number }
  | { readonly kind: 'long-argument'; readonly bytes: number }
  | { readonly kind: 'long-value'; readonly bytes: number };

export interface SlowCommandRow {
  readonly node: string;
  /** When the command ran, as a Unix time in milliseconds, rounded to a whole second. */
  readonly at: number;
  /** How long the command took, in milliseconds. */
  readonly ms: number;
  /** The command's full name, such as `client|list`. */
  readonly command: string;
  /**
   * The arguments, percent-encoded. The slow log truncates long arguments and long argument lists.
   * A user who may read all keys always sees them. Other users get null if they aren't allowed to
   * run this command, or if it was truncated, because their permissions then can't be checked.
   */
  readonly words: readonly string[] | null;
  /** The number of arguments that are not in `words`. */
  readonly moreWords: number;
  /** The client's name. Empty if it has none, or if another node forwarded the command. */
  readonly client: string;
  readonly address: string;
  /** Why the command was slow, or null if there is no clear reason. */
  readonly why: SlowReason | null;
}

export interface SlowCommandPage {
  /** The number of recorded slow commands, not counting the web console's. */
  readonly total: number;
  /** How many of the commands in `total` ran in the last hour. */
  readonly lately: number;
  readonly commands: readonly SlowCommandRow[];
  /**
   * Each node's threshold for slow commands, in microseconds. A negative value means that the node
   * doesn't record them.
   */
  readonly slowerThanUs: Readonly<Record<string, number>>;
  /** The nodes that didn't answer. */
  readonly silent: readonly string[];
}
