/** Lists the sets of recorded cases by the names of their files. */
import { blessings } from './blessings.js';
import type { CaseSet } from './case-set.js';
import { execConditions } from './exec-conditions.js';
import { hashImports } from './hash-imports.js';
import { memberTtls } from './member-ttls.js';
import { listMoves, sortedSetMoves } from './moves.js';
import { setCounts } from './set-counts.js';
import { streamQuotas } from './stream-quotas.js';

/** `exec-conditions` was recorded from Valkey 9.2.2, and the others from Redis 8.12.2. */
export const caseSets: Readonly<Record<string, CaseSet>> = {
  blessings,
  'exec-conditions': execConditions,
  'hash-imports': hashImports,
  'list-moves': listMoves,
  'member-ttls': memberTtls,
  'set-counts': setCounts,
  'sorted-set-moves': sortedSetMoves,
  'stream-quotas': streamQuotas,
};
