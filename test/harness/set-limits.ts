/** Lets tests change limits by their names, whichever folder owns them. */

import { processLimits } from '../../cmd/limits.js';
import { agreedLimits } from '../../src/agreed-limits.js';
import { codecLimits } from '../../src/codec/limits.js';
import { backupLimits } from '../../src/features/backups/limits.js';
import { changeLimits } from '../../src/features/changes/limits.js';
import { exportLimits } from '../../src/features/exporting/limits.js';
import { httpLimits } from '../../src/features/http/limits.js';
import { inspectionLimits } from '../../src/features/inspection/limits.js';
import { linkLimits } from '../../src/features/links/limits.js';
import { searchLimits } from '../../src/features/search/limits.js';
import { shardBackupLimits } from '../../src/features/shard-backups/limits.js';
import { shardLimits } from '../../src/features/shards/limits.js';
import { waitingLimits } from '../../src/features/waiting/limits.js';
import { groupLimits } from '../../src/group/limits.js';
import { limits } from '../../src/limits.js';
import { moveLimits } from '../../src/move/limits.js';
import { netLimits } from '../../src/net/limits.js';
import { nodeLimits } from '../../src/node/limits.js';
import { respLimits } from '../../src/resp/limits.js';
import { budgetLimits } from '../../src/server/clients/memory/limits.js';
import { serverLimits } from '../../src/server/limits.js';
import { machineLimits } from '../../src/statemachine/limits.js';
import { storageLimits } from '../../src/storage/limits.js';
import { transportLimits } from '../../src/transport/limits.js';

export const limitTables = [
  agreedLimits,
  processLimits,
  backupLimits,
  changeLimits,
  exportLimits,
  httpLimits,
  inspectionLimits,
  linkLimits,
  shardLimits,
  shardBackupLimits,
  searchLimits,
  waitingLimits,
  groupLimits,
  moveLimits,
  codecLimits,
  netLimits,
  nodeLimits,
  respLimits,
  serverLimits,
  budgetLimits,
  limits,
  machineLimits,
  storageLimits,
  transportLimits,
] as const;

type NamesOf<Table> = Table extends unknown ? keyof Table : never;
export type Limits = Record<NamesOf<(typeof limitTables)[number]>, number>;

/** Returns a copy of all limits, with which setLimits() restores them. */
export function currentLimits(): Limits {
  return Object.assign({}, ...limitTables);
}

export function setLimits(...changes: readonly Partial<Limits>[]): void {
  for (const [name, value] of changes.flatMap((each) => Object.entries(each))) {
    const table = limitTables.find((each) => name in each);
    if (table === undefined) throw new Error(`there is no limit ${name}`);
    Object.assign(table, { [name]: value });
  }
}
