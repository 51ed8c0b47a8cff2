/** The JSON of /v1/clients and /v1/slow-commands. */
import type { ClientGroup, ClientsMemory, OwnClient } from '../../../group/node-reports.js';

export interface ClientRow extends OwnClient {
  readonly node: string;
}

export interface ClientsMemoryRow extends ClientsMemory {
  readonly node: string;
}

export interface ClientPage {
  /** The number of clients at all nodes, except those of the web console. */
  readonly total: number;
  /** The number of clients that match the search. */
  readonly found: number;
  /** The busiest client comes first. */
  readonly clients: readonly ClientRow[];
  /**
   * The name and host with most connections of those that match. Null if none has several.
   * Nodes before 0.4 do not report this field.
   */
  readonly most?: ClientGroup | null;
  /** The memory of the clients at each node. Nodes before 0.6 do not report it. */
  readonly memory?: readonly ClientsMemoryRow[];
  /** Members that did not answer. */
  readonly silent: readonly string[];
}

/** Why a command was slow, if that is certain. */
export type SlowReason =
  | { readonly kind: 'every-key' }
  | { readonly kind: 'many-arguments'; readonly count: number }
  | { readonly kind: 'long-argument'; readonly bytes: number }
  | { readonly kind: 'long-value'; readonly bytes: number };

export interface SlowCommandRow {
  readonly node: string;
  /** Unix time in ms, rounded to seconds. */
  readonly at: number;
  readonly ms: number;
  /** The full name, such as "client|list". */
  readonly command: string;
  /**
   * The arguments, percent-encoded and shortened. Null if the user may not run this command and so
   * may not see its keys.
   */
  readonly words: readonly string[] | null;
  /** The number of arguments that are not in `words`. */
  readonly moreWords: number;
  /** Empty if the client has no name, or if another node forwarded the command. */
  readonly client: string;
  readonly address: string;
  readonly why: SlowReason | null;
}

export interface SlowCommandPage {
  /**
   * `total` is the number of recorded commands, except those of the web console. `lately` counts
   * those of the last hour.
   */
  readonly total: number;
  readonly lately: number;
  readonly commands: readonly SlowCommandRow[];
  /**
   * The threshold of each node in microseconds. A negative value means that the node records none.
   */
  readonly slowerThanUs: Readonly<Record<string, number>>;
  readonly silent: readonly string[];
}
