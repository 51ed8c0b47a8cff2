/** Formats the table for `shard status`, followed by any running or failed slot migrations. */
import { progressText } from '../src/admin/shards/moves.js';
import { findProblem, runningMoves, type ShardRow } from '../src/admin/shards/shards.js';
import { eachSlot, slotsText } from '../src/admin/shards/slot-lists.js';
import { type Columns, decimalSize, layTable } from './table.js';

const columns: Columns<ShardRow> = [
  ['shard', ({ name }) => name],
  ['state', stateOf],
  ['slots', ({ slots }) => String(eachSlot(slots).length)],
  ['keys', ({ report }) => String(report?.keys ?? '-')],
  ['memory', ({ report }) => (report ? decimalSize(report.usedBytes) : '-')],
  ['maxmemory', ({ report }) => (report?.maxmemory ? decimalSize(report.maxmemory) : '-')],
  ['nodes', ({ nodes }) => String(nodes.length)],
  // A shard lists its leader first.
  ['leader', ({ nodes }) => nodes[0]!.address],
  ['ranges', ({ slots }) => slotsText(slots, { rangesMax: 4 })],
];

/**
 * A shard is `contested` if another shard claims some of its slots too. A `restored` shard came
 * from a backup, and doesn't serve until `shard repair` has run.
 */
function stateOf({ report, isRemoved }: ShardRow): string {
  if (report === null) return 'down';
  if (!report.isRestored && report.contestedSlots?.length) return 'contested';
  return report.isRestored ? 'restored' : isRemoved ? 'removed' : 'ok';
}

export function shardsTable(shards: readonly ShardRow[]): string {
  const left = ['shard', 'state', 'leader', 'ranges'];
  const newest = shards.flatMap(({ report }) => report?.moves.slice(-1) ?? []);
  const failed = newest.filter(({ state }) => state === 'failed');
  return [
    layTable(columns, shards, left, (shard) => (findProblem([shard]) === null ? null : 'red')),
    ...runningMoves(shards).map((move) => `Moving ${progressText(move)}`),
    ...failed.map((move) => `Failed to move ${progressText(move)}`),
  ].join('\n');
}
