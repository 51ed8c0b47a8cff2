/**
 * Implements `shard repair`, which gives every slot exactly one owner again after shards have been
 * restored, emptied or lost.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatHostPort } from '../../net/host-port.js';
import { type SlotRanges, subtract, unite } from '../../statemachine/api/slots.js';
import type { NodeFinder } from '../client/nodes.js';
import { CommandError } from '../command-error.js';
import { type FoundShards, findShards, type Returning } from './find-shards.js';
import { isLoginRefused, isShardAlready, outsiderOrder } from './outsiders.js';
import {
  askedShard,
  nodesOfShards,
  pollMs,
  problemsIn,
  type ShardRow,
  settleMs,
  shardOrder,
  shardStatus,
  statusWhen,
} from './shards.js';
import { sendUsers } from './sharing.js';

export interface RepairOptions {
  /** The names of shards that will never run again. */
  readonly lost: readonly string[];
  /** Nodes of shards whose addresses the others do not know, as HOST:PORT or URLs. */
  readonly via: readonly string[];
  /**
   * The highest fencing token that was handed out. The repair chooses a higher epoch than this
   * token's, so that new tokens are greater than all earlier ones.
   */
  readonly token?: string | undefined;
  readonly dryRun?: boolean | undefined;
  /** The names of all shards, according to the operator. */
  readonly shards?: readonly string[] | undefined;
  /** True if the shards were restored with a new key, so that no other shard can belong to them. */
  readonly isIsolated?: boolean;
}

export interface Repaired {
  readonly id: string;
  readonly name: string;
  /** The slots that the shard receives without their keys. */
  emptySlots: SlotRanges;
  /** The slots whose keys the shard deletes, because other shards own them. */
  droppedSlots: SlotRanges;
  /**
   * The slots that migrated to another shard after this shard's backup was taken. That shard has
   * lost their keys, so this one takes the slots back, with the keys from its backup.
   */
  keptSlots: SlotRanges;
  /** Set if the shards share their users, and those had to be taken from a backup. */
  readonly hasOldUsers?: true;
}

/**
 * A fencing token has a log index in this many low bits (client/locks/locks.ts). The remaining bits
 * hold its slot's epoch, a number that grows whenever the slot gets another owner.
 */
const indexBits = 49n;

/** Calls `onResult` with the changes, or the planned changes, even if the repair then fails. */
export async function repairShards(
  nodes: NodeFinder,
  request: RepairOptions,
  onResult: (shards: readonly Repaired[]) => void,
  onUsersSent: () => void = () => {},
): Promise<void> {
  const { lost, via, token, dryRun } = request;
  const options = [...lost.flatMap((name) => ['LOST', name]), ...epochOption(token)];
  const named = via.flatMap((list) => list.split(','));
  const found = await findShards(nodes, named, lost).catch(async (error: Error) => {
    // A restored shard at a new address still has its backup's passwords, so update them first.
    if (!isLoginRefused(error) || !(await sendUsers(nodes, named))) throw error;
    onUsersSent();
    return findShards(nodes, named, lost);
  });
  const plan = await checkedPlan(nodes, found, options);
  checkNoneOverlooked(found, request);
  if (dryRun) return onResult(plan);
  const all = [...found.running];
  for (const cluster of found.returning) {
    await rejoin(nodes, cluster);
    all.push(askedShard(await shardStatus(cluster.nodes)));
  }
  // The shard with the lowest ID inherits a lost shard's slots. Repair it first, so that no other
  // shard redirects clients to the lost one.
  const shards = all.filter(takesPart).sort((one, other) => (one.id < other.id ? -1 : 1));
  const words = [...options, ...viaOptions(nodes, all)];
  const users = plan?.some(({ hasOldUsers }) => hasOldUsers) ? { hasOldUsers: true as const } : {};
  const results = shards.map(
    ({ id, name }): Repaired => ({
      id,
      name,
      emptySlots: [],
      droppedSlots: [],
      keptSlots: [],
      ...users,
    }),
  );
  const round = async () => {
    let waiting: string | null = null;
    for (const [at, result] of results.entries()) {
      const reply = await shardOrder(nodesOfShards(nodes, shards[at]!), 'REPAIR', ...words);
      const { emptySlots, droppedSlots, waitsFor } = JSON.parse(reply);
      result.emptySlots = unite(result.emptySlots, emptySlots);
      result.droppedSlots = unite(result.droppedSlots, droppedSlots);
      if (waitsFor !== null) waiting = `shard ${result.name} is waiting: ${waitsFor}`;
      else {
        const planned = plan?.find(({ id }) => id === result.id)?.keptSlots ?? [];
        result.keptSlots = subtract(planned, result.droppedSlots);
      }
    }
    return waiting;
  };
  try {
    let waiting = await round();
    for (const untilMs = performance.now() + settleMs; waiting !== null; waiting = await round()) {
      if (performance.now() > untilMs) throw new CommandError(`${waiting}; repeat the command`);
      await sleep(pollMs);
    }
  } finally {
    onResult(results.sort((one, other) => one.name.localeCompare(other.name)));
  }
  for (const shard of shards) {
    await statusWhen(
      nodesOfShards(nodes, shard),
      (status) => problemsIn({ ...status, differentUsers: [] })[0] ?? null,
    );
  }
}

/**
 * Returns whether the shard is repaired. One that was taken out of the set of shards (`isRemoved`)
 * only takes part if it has been restored from a backup.
 */
const takesPart = ({ isRemoved, report }: ShardRow) => !isRemoved || report?.isRestored === true;

/**
 * Throws if the repair may have missed a shard, which would leave two owners for its slots. An
 * intact shard knows all the others, but a backup doesn't know those that were added later. So
 * without an intact shard, only the operator can tell whether all of them were found.
 */
export function checkNoneOverlooked(
  { running, returning }: FoundShards,
  { shards: listed, lost, dryRun, isIsolated }: RepairOptions,
): void {
  const members = running.filter(takesPart);
  const found = [...members, ...returning].map(({ name }) => name).sort();
  if (listed === undefined) {
    if (dryRun || isIsolated || members.some(({ report }) => report?.isRestored === false)) return;
    throw new CommandError(
      `all the shards that were found (${found.join(', ')}) are restored, so they don't know ` +
        'about any that were added after their backups: list every shard that should exist with ' +
        '--shards NAME...',
    );
  }
  const names = listed.flatMap((list) => list.split(','));
  const known = [...running, ...returning].map(({ name }) => name);
  const missing = names.find((name) => !known.includes(name) && !lost.includes(name));
  if (missing !== undefined) {
    throw new CommandError(`shard ${missing} was not found: pass one of its nodes with --via`);
  }
  // An emptied cluster that rejoins has no slots, so it doesn't have to be listed.
  const extra = members.find(({ name }) => !names.includes(name));
  if (extra !== undefined) throw new CommandError(`shard ${extra.name} is missing from --shards`);
}

function epochOption(token: string | undefined): string[] {
  if (token === undefined) return [];
  if (!/^\d+$/.test(token) || BigInt(token) >= 2n ** 64n) {
    throw new CommandError(
      `'${token}' is not a fencing token: specify an unsigned 64-bit integer`,
      2,
    );
  }
  return ['EPOCH', String((BigInt(token) >> indexBits) + 1n)];
}

function viaOptions(nodes: NodeFinder, shards: readonly ShardRow[]): string[] {
  const addresses = shards.map((shard) => nodesOfShards(nodes, shard).find().addresses[0]!);
  return addresses.flatMap((address) => ['VIA', formatHostPort(address)]);
}

/** Does a dry run on every cluster before any of them changes anything, and returns the plan. */
async function checkedPlan(
  nodes: NodeFinder,
  { running, returning }: FoundShards,
  options: readonly string[],
): Promise<Repaired[]> {
  const assumed = returning.flatMap(({ id, keys }) => [keys > 0 ? 'OLDER' : 'EMPTY', id]);
  const words = ['PLAN', ...options, ...viaOptions(nodes, running), ...assumed];
  let plan: Repaired[] = [];
  for (const shard of running.filter(takesPart)) {
    plan = JSON.parse(await shardOrder(nodesOfShards(nodes, shard), ...words)).shards;
  }
  for (const cluster of returning) await rejoin(nodes, cluster, 'DRYRUN');
  return plan;
}

async function rejoin(
  login: NodeFinder,
  { id, inviter, nodes, servers }: Returning,
  ...options: string[]
) {
  // A restored or removed shard only issues an invitation if we add REPAIR.
  const invite =
    inviter.report?.isRestored || inviter.isRemoved ? ['INVITE', 'REPAIR'] : ['INVITE'];
  const invitation = await shardOrder(nodesOfShards(login, inviter), ...invite);
  await outsiderOrder(nodes, servers, 'REJOIN', id, invitation, ...options).catch((error) => {
    // If the first reply was lost, the retry finds that the cluster has already rejoined.
    if (!isShardAlready(error)) throw error;
  });
}
