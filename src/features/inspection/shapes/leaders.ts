/** The response of /v1/cluster/leaders. */
import type { LeaderTerm } from '../../../group/node-reports.js';

export type { LeaderReason, LeaderTerm, Vote } from '../../../group/node-reports.js';

/** The history of the cluster's leaders. */
export interface Leaders {
  /** The newest term comes first. */
  readonly terms: readonly LeaderTerm[];
}
