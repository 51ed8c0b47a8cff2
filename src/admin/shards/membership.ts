/** Implements `shard enable`, `add` and `remove`. Each can be repeated after an interruption. */
import { type NodeFinder, parseConnect } from '../client/nodes.js';
import { CommandError } from '../command-error.js';
import type { Operator } from '../operator.js';
import { planMoves, runMoves } from './moves.js';
import { isShardAlready, type NameReport, nameIn, outsiderOrder } from './outsiders.js';
import {
  askedShard,
  findProblem,
  missingNames,
  missingNameText,
  nodesAt,
  nodesOfShards,
  type ShardsReport,
  shardNamed,
  shardOrder,
  shardStatus,
  statusWhen,
} from './shards.js';

export const shardName = (nth: number) => `s${nth}`;

/** Makes the cluster a shard, and returns its name, which defaults to the node's `shard-name`. */
export async function enableShards(
  nodes: NodeFinder,
  wanted?: string,
  /** Whether the shards will share their users and settings. */
  isShared = false,
): Promise<string> {
  const name = wanted ?? ((await nameIn(shardOrder(nodes, 'NAME'))).name || shardName(1));
  const enabled = isShared
    ? shardOrder(nodes, 'ENABLE', name, 'SHARED')
    : shardOrder(nodes, 'ENABLE', name);
  await enabled.catch(async (error) => {
    const status = isShardAlready(error) ? await shardStatus(nodes) : null;
    if (status === null || askedShard(status).name !== name) throw error;
    if (!isShared || status.orderingShard) return;
    if (status.shards.length > 1) {
      throw new CommandError(`${error.message}: use 'tgcache-node shard share --from ${name}'`);
    }
    await shardOrder(nodes, 'SHARE');
  });
  return name;
}

export interface AddOptions {
  /** Whether to continue even if some nodes weren't started with `shard-name`. */
  readonly allowUnnamed?: boolean | undefined;
}

/**
 * Adds the cluster at `servers`, in the format of --connect, as a shard. Returns its name once all
 * other shards know about it.
 */
export async function addShard(
  nodes: NodeFinder,
  servers: string,
  name?: string,
  { allowUnnamed }: AddOptions = {},
): Promise<string> {
  const added = nodesAt(nodes, parseConnect(servers));
  const before = await shardStatus(nodes);
  const newcomer = await nameIn(outsiderOrder(added, servers, 'NAME'));
  const chosen = name ?? (newcomer.name || freeName(before));
  if (!allowUnnamed) checkNames(before, newcomer, chosen);
  // The invitation holds an existing shard's addresses, and the secret key that all shards share.
  const invitation = await shardOrder(nodes, 'INVITE');
  await outsiderOrder(added, servers, 'JOIN', chosen, invitation).catch((error) => {
    if (!isShardAlready(error)) throw error;
  });
  const status = await shardStatus(added);
  const shard = askedShard(status);
  const isOurs = status.shards.some(({ id }) => id === before.self) && !shard.isRemoved;
  if (!isOurs || shard.name !== (name ?? shard.name)) {
    const hint = shard.isRemoved ? ": run 'tgcache-node shard disable' there first" : '';
    throw new CommandError(`that cluster is already shard ${shard.name}${hint}`);
  }
  await statusWhen(added, ({ shards }) => {
    const late = shards.find(
      ({ id, report }) => ![id, ...(report?.knows ?? [])].includes(shard.id),
    );
    if (late) return `${shard.name} was added, but shard ${late.name} does not know about it yet`;
    const awaitsUsers = shards.some(({ id, report }) => id === shard.id && report?.awaitsUsers);
    return awaitsUsers
      ? `${shard.name} was added, but has not received the shared users yet`
      : null;
  });
  return shard.name;
}

/** Throws unless all nodes, old and new, would still know their shard after losing their disks. */
export function checkNames({ shards }: ShardsReport, newcomer: NameReport, name: string): void {
  const { startupNames } = newcomer;
  const unnamed = Object.keys(startupNames).filter((id) => startupNames[id] !== name);
  const problems = missingNames(shards);
  if (unnamed.length > 0) problems.push(missingNameText(name, unnamed));
  if (problems.length === 0) return;
  const override = 'Nothing was changed. To add the shard anyway, pass --allow-unnamed';
  throw new CommandError([...problems, override].join('\n  '));
}

function freeName({ shards }: ShardsReport): string {
  let nth = shards.length + 1;
  while (shards.some(({ name }) => name === shardName(nth))) nth++;
  return shardName(nth);
}

/**
 * Moves the shard's slots away and removes it. Resolves when its nodes can stop, which is once the
 * other shards know that it has left, and no longer need to ask it how a slot migration ended.
 */
export async function removeShard(
  nodes: NodeFinder,
  name: string,
  say: Operator['say'],
  mayEvict = false,
) {
  const status = await shardStatus(nodes);
  const shard = shardNamed(status, name);
  const others = status.shards.filter((other) => other !== shard && !other.isRemoved);
  if (others.length === 0) {
    throw new CommandError(`${name} is the only shard: use 'tgcache-node shard disable'`);
  }
  const remaining = nodesOfShards(nodes, ...others);
  const moves = shard.isRemoved ? [] : await planMoves(remaining, say, { emptied: name, mayEvict });
  await runMoves(remaining, moves, say, mayEvict);
  await shardOrder(nodesOfShards(nodes, shard), 'LEAVE');
  await statusWhen(remaining, ({ shards }) => {
    const late = shards.find(({ report }) => report?.knows.includes(shard.id));
    const why = late ? `shard ${late.name} still needs it` : findProblem(shards);
    return why && `${name} has left, but keep it running and repeat this command there: ${why}`;
  });
  return moves;
}
