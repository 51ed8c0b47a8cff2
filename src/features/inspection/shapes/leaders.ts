/** The JSON of /v1/cluster/leaders: the leadership history. */
import type { LeaderTerm } from '../../../group/node-reports.js';

export type { LeaderReason, LeaderTerm, Vote } from '../../../group/node-reports.js';

export interface Leaders {
  /** The newest term comes first. */
  readonly terms: readonly LeaderTerm[];
}
