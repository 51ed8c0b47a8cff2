/** What a check reports. It is JSON, which the command line and other releases read. */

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
  /** The command, script, user, index or setting. */
  readonly what: string;
  /** The program (map-readers.ts). Empty if it is not known, or if no client is involved. */
  readonly client: string;
  count: number;
  /** The first case. It has names of commands and keys, but no values. */
  readonly example: string;
}

/** What one node has seen since a check began there. */
export interface NodeFindings {
  /** Changes when the check begins again at this node, as after a restart. */
  readonly run: string;
  readonly commands: number;
  readonly findings: readonly Finding[];
  /** The Redis clients that have used keys, with the number of these commands. */
  readonly programs: readonly (readonly [program: string, commands: number])[];
  readonly mapReaders: readonly string[];
  /** True if there were more findings or programs than a node keeps. */
  readonly isCut: boolean;
}
