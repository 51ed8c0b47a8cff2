/**
 * Starts slot migrations and reports their progress. The source shards do the work, so a migration
 * continues even if this process exits.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  countSlots,
  intersect,
  overlaps,
  type SlotRanges,
  subtract,
  unite,
} from '../../statemachine/api/slots.js';
import type { NodeFinder } from '../client/nodes.js';
import { CommandError } from '../command-error.js';
import { type Operator, reportEveryMs, sizeText } from '../operator.js';
import { type PlannedMove, planBalance, planEmptying } from './balance.js';
import { checkFit, type SizedShard } from './fit.js';
import {
  findProblem,
  type MoveRow,
  nodesOfShards,
  pollMs,
  runningMoves,
  type ShardRow,
  type ShardsReport,
  sendCommand,
  shardNamed,
  shardOrder,
  shardStatus,
  statusWhen,
} from './shards.js';
import { slotsText } from './slot-lists.js';

type Wanted = Omit<PlannedMove, 'bytes'>;
type Say = Operator['say'];

const rangesShown = 4;

export function moveText({ from, to, slots }: Wanted): string {
  const ranges = slotsText(slots, { rangesMax: rangesShown });
  return `${countSlots(slots)} slots (${ranges}) from ${from} to ${to}`;
}

export function progressText(move: MoveRow): string {
  const { left, bytes, copiedBytes, message } = move;
  const done = `${sizeText(copiedBytes)} of ${sizeText(bytes)}, ${countSlots(left)} slots left`;
  return `${moveText(move)}: ${done}${message && `; ${message}`}`;
}

/** Migrates slots from their current owners. If that's already under way, it only watches. */
export async function moveSlots(
  nodes: NodeFinder,
  slots: SlotRanges,
  to: string,
  say: Say,
  mayEvict = false,
) {
  const status = await statusWhen(nodes, (found) => {
    const owners = found.shards.filter((shard) => overlaps(shard.slots, slots));
    const unowned = subtract(slots, unite(...owners.map((shard) => shard.slots)));
    if (unowned.length > 0) return `no shard owns the slots ${slotsText(unowned)}`;
    return findProblem([shardNamed(found, to), ...owners]);
  });
  const moves = status.shards
    .filter((shard) => shard.name !== to && overlaps(shard.slots, slots))
    .map((shard): Wanted => ({ from: shard.name, to, slots: intersect(shard.slots, slots) }));
  const involved = status.shards.filter(({ name }) =>
    moves.some(({ from }) => name === from || name === to),
  );
  // Skip the check if migrations are running, because their keys would be counted twice. Their
  // sources have already checked that they fit.
  if (runningMoves(involved).length === 0 && shardNamed(status, to).report!.maxmemory > 0) {
    const measured = await Promise.all(involved.map((shard) => measure(nodes, shard)));
    for (const line of checkFit(measured, moves, mayEvict)) say(line);
  }
  await runMoves(nodes, moves, say, mayEvict);
  return moves;
}

/** Returns the moves that balance all shards, or that empty the shard `emptied`. */
export async function planMoves(
  nodes: NodeFinder,
  say: Say,
  { emptied, mayEvict = false }: { emptied?: string; mayEvict?: boolean | undefined } = {},
) {
  // First wait for any migrations that an interrupted run has left behind.
  const { shards } = await watch(nodes, say, (status) => runningMoves(status.shards)).then(() =>
    statusWhen(nodes, (status) => findProblem(status.shards)),
  );
  const members = shards.filter(({ isRemoved }) => !isRemoved);
  const measured = await Promise.all(members.map((shard) => measure(nodes, shard)));
  const moves = emptied === undefined ? planBalance(measured) : planEmptying(measured, emptied);
  for (const line of checkFit(measured, moves, mayEvict)) say(line);
  return moves;
}

async function measure(nodes: NodeFinder, shard: ShardRow): Promise<SizedShard> {
  const sizes = JSON.parse(await shardOrder(nodesOfShards(nodes, shard), 'SIZES'));
  const { bytes, protectedBytes = bytes.map(() => 0) } = sizes;
  const { maxmemory, indexBytes = 0, usedBytes, freeBytes, isEvicting = false } = shard.report!;
  return {
    ...shard,
    bytes,
    protectedBytes,
    isEvicting,
    maxmemory: maxmemory + indexBytes,
    freeBytes: freeBytes ?? Math.max(0, maxmemory - usedBytes),
  };
}

/** Resolves when all slots have arrived. Throws CommandError if a migration stops short. */
export async function runMoves(
  nodes: NodeFinder,
  moves: readonly Wanted[],
  say: Say,
  mayEvict = false,
) {
  if (moves.length === 0) return;
  const all = nodesOfShards(nodes, ...(await shardStatus(nodes)).shards);
  for (const move of moves) {
    await begin(all, move, mayEvict);
    say(`Moving ${moveText(move)}`);
  }
  const sourcesIn = ({ shards }: ShardsReport) =>
    shards.filter(({ name }) => moves.some(({ from }) => from === name));
  const status = await watch(all, say, (found) => {
    const sources = sourcesIn(found);
    const isOwn = (row: MoveRow) => moves.some((move) => isPartOf(row, move));
    return findProblem(sources) ?? runningMoves(sources).filter(isOwn);
  });
  for (const move of moves) {
    const { slots, report } = shardNamed(status, move.from);
    const left = { ...move, slots: intersect(slots, move.slots) };
    if (left.slots.length === 0) continue;
    const last = report!.moves.filter((row) => isPartOf(row, left)).at(-1);
    throw new CommandError(`${moveText(left)} were not moved: ${last?.message || 'cancelled'}`);
  }
}

function isPartOf(row: MoveRow, { from, to, slots }: Wanted): boolean {
  return row.from === from && row.to === to && overlaps(row.slots, slots);
}

async function begin(nodes: NodeFinder, move: Wanted, mayEvict: boolean): Promise<void> {
  const source = nodesOfShards(nodes, shardNamed(await shardStatus(nodes), move.from));
  const unplanned = async () => {
    const status = await statusWhen(source, (found) => findProblem([shardNamed(found, move.from)]));
    const from = shardNamed(status, move.from);
    const planned = runningMoves([from]).flatMap((row) => (isPartOf(row, move) ? row.left : []));
    const slots = subtract(intersect(move.slots, from.slots), unite(planned));
    return { slots, node: shardNamed(status, move.to).nodes[0]!.redisId };
  };
  const { slots, node } = await unplanned();
  if (slots.length === 0) return;
  try {
    const ranges = slots.flat().map(String);
    await sendCommand(
      source,
      'CLUSTER',
      'MIGRATESLOTS',
      'SLOTSRANGE',
      ...ranges,
      'NODE',
      node,
      ...(mayEvict ? ['EVICT'] : []),
    );
  } catch (error) {
    // If the first reply was lost, the retry is refused even though the migration has started.
    if ((await unplanned()).slots.length === 0) return;
    if (!(error instanceof CommandError)) throw error;
    const text = `cannot move ${moveText(move)}: ${error.message}`;
    throw new CommandError(text, error.exitCode, { cause: error });
  }
}

/**
 * Polls and prints progress until `open` returns no migrations. `open` returns the migrations that
 * are still running, or a message if their state is unknown.
 */
async function watch(
  nodes: NodeFinder,
  say: Say,
  open: (status: ShardsReport) => readonly MoveRow[] | string,
): Promise<ShardsReport> {
  const beganMs = performance.now();
  for (let reports = 0; ; await sleep(reports === 0 ? pollMs : 5 * pollMs)) {
    const status = await shardStatus(nodes);
    const found = open(status);
    if (found.length === 0) return status;
    const due = Math.floor((performance.now() - beganMs) / reportEveryMs);
    if (due === reports) continue;
    if (reports === 0)
      say("Migrations continue after Ctrl-C. To stop them, run 'tgcache-node shard cancel'.");
    reports = due;
    for (const line of typeof found === 'string' ? [found] : found.map(progressText)) {
      say(`  ${line}`);
    }
  }
}

/** Cancels all migrations, and returns their outcomes. Slots that have already moved stay moved. */
export async function cancelMoves(nodes: NodeFinder): Promise<MoveRow[]> {
  const { shards } = await shardStatus(nodes);
  const names = runningMoves(shards).map(({ name }) => name);
  for (const shard of shards.filter((each) => runningMoves([each]).length > 0)) {
    await sendCommand(nodesOfShards(nodes, shard), 'CLUSTER', 'CANCELSLOTMIGRATIONS').catch(
      (error) => {
        if (error.message !== 'No migrations ongoing') throw error;
      },
    );
  }
  const status = await statusWhen(nodes, (found) => {
    const [open] = runningMoves(found.shards);
    if (open !== undefined) return `a slot migration is still running: ${progressText(open)}`;
    const silent = findProblem(found.shards.filter(({ report }) => report === null));
    return silent && `${silent}. Only the other shards' migrations were cancelled`;
  });
  const moves = status.shards.flatMap(({ report }) => report!.moves);
  return moves.filter(({ name }) => names.includes(name));
}
