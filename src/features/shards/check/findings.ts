/**
 * The results of `TGCACHE SHARD-CHECK`. The command-line tool and other releases read them as JSON.
 */

/**
 * Something that would stop working with shards:
 *
 * - `command`, `transaction`: it uses keys from several hash slots.
 * - `script`: it uses a key outside its declared keys' slots, or a command that shards refuse.
 * - `refused`: shards don't support the command.
 * - `one-shard`: the command covers all keys, but would only see those of one shard.
 * - `user`: the user may access keys, but may not read the slot map.
 * - `index`: the search index covers several hash slots.
 * - `link`: the prefix is linked with another cluster.
 * - `setting`: shards don't support the setting's value.
 */
export type FindingKind =
  | 'command'
  | 'transaction'
  | 'script'
  | 'refused'
  | 'one-shard'
  | 'user'
  | 'index'
  | 'link'
  | 'setting';

export interface Finding {
  readonly kind: FindingKind;
  /** The command, script, user, index or linked prefix. For a setting, it is the node's ID. */
  readonly what: string;
  /**
   * The client program, identified by its host, user and library, as in `10.0.0.7 user=app
   * lib=ioredis`. Empty if unknown or if there is no client.
   */
  readonly client: string;
  count: number;
  /** The first occurrence. It includes command and key names, but no values. */
  readonly example: string;
}

/** What one node has seen since a check began there. */
export interface NodeFindings {
  /** A random ID that changes when the check starts over on this node, such as after a restart. */
  readonly run: string;
  /** The number of commands that were checked. */
  readonly commands: number;
  readonly findings: readonly Finding[];
  /** The Redis client programs that have used keys, each with its number of such commands. */
  readonly programs: readonly (readonly [program: string, commands: number])[];
  /** The client programs that have read the slot map, as cluster clients do. */
  readonly mapReaders: readonly string[];
  /** True if the node reached its limit of findings or programs, so the lists are incomplete. */
  readonly isCut: boolean;
}
