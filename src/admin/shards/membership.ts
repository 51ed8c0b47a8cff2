/** Makes clusters shards, and removes them. Each command can be repeated after an interruption. */
import { type Login, urlsIn } from '../client/login.js';
import { type NodeFinder, parseConnect } from '../client/nodes.js';
import { isUserRefused } from '../client/refusals.js';
import { CommandError } from '../command-error.js';
import type { Operator } from '../operator.js';
import { planMoves, runMoves } from './moves.js';
import {
  askedShard,
  nodesAt,
  nodesOfShards,
  type ShardsReport,
  shardNamed,
  shardOrder,
  shardStatus,
  statusWhen,
  troubleOf,
} from './shards.js';

export const shardName = (nth: number) => `s${nth}`;

const isShardAlready = ({ message }: Error) => message === 'this cluster is a shard already';

export async function enableShards(nodes: NodeFinder, name: string): Promise<void> {
  await shardOrder(nodes, 'ENABLE', name).catch(async (error) => {
    if (!isShardAlready(error) || askedShard(await shardStatus(nodes)).name !== name) throw error;
  });
}

/** `servers` has the form of --connect. Returns the name of the shard when all others know it. */
export async function addShard(nodes: NodeFinder, servers: string, name?: string): Promise<string> {
  const added = nodesAt(nodes, parseConnect(servers));
  const before = await shardStatus(nodes);
  const words = ['JOIN', name ?? freeName(before), await shardOrder(nodes, 'INVITE')];
  const [url] = urlsIn(servers);
  const own = url?.password ? [{ user: url.user || undefined, password: url.password }] : [];
  await join(added, words, [...own, added.find(), { password: '' }]);
  const status = await shardStatus(added);
  const shard = askedShard(status);
  const isOurs = status.shards.some(({ id }) => id === before.self) && !shard.isRemoved;
  if (!isOurs || shard.name !== (name ?? shard.name)) {
    const hint = shard.isRemoved ? ": run 'tgcache-node shard disable' there first" : '';
    throw new CommandError(`that cluster is the shard ${shard.name} already${hint}`);
  }
  await statusWhen(added, ({ shards }) => {
    const late = shards.find(
      ({ id, report }) => ![id, ...(report?.knows ?? [])].includes(shard.id),
    );
    return late ? `${shard.name} was added, but the shard ${late.name} does not know it yet` : null;
  });
  return shard.name;
}

/** Tries each login, as the cluster has its own users before it joins, and others afterwards. */
async function join(added: NodeFinder, words: readonly string[], logins: readonly Login[]) {
  const { addresses, tls = null } = added.find();
  for (const login of logins) {
    try {
      await shardOrder({ ...added, find: () => ({ ...login, addresses, tls }) }, ...words);
      return;
    } catch (error) {
      if (isShardAlready(error as Error)) return;
      const { cause } = error as Error;
      if (!(cause instanceof Error && isUserRefused(cause))) throw error;
    }
  }
  throw new CommandError(
    'the new cluster refuses the login: start it with the requirepass of the shards, and with ' +
      '--user name it as redis://:PASSWORD@HOST:PORT',
  );
}

function freeName({ shards }: ShardsReport): string {
  let nth = shards.length + 1;
  while (shards.some(({ name }) => name === shardName(nth))) nth++;
  return shardName(nth);
}

/** Resolves when the shard is empty and no other one needs it, so that its nodes can stop. */
export async function removeShard(nodes: NodeFinder, name: string, say: Operator['say']) {
  const status = await shardStatus(nodes);
  const shard = shardNamed(status, name);
  const others = status.shards.filter((other) => other !== shard && !other.isRemoved);
  if (others.length === 0) {
    throw new CommandError(`${name} is the only shard: use 'tgcache-node shard disable'`);
  }
  const remaining = nodesOfShards(nodes, ...others);
  const moves = shard.isRemoved ? [] : await planMoves(remaining, name, say);
  await runMoves(remaining, moves, say);
  await shardOrder(nodesOfShards(nodes, shard), 'LEAVE');
  await statusWhen(remaining, ({ shards }) => {
    const late = shards.find(({ report }) => report?.knows.includes(shard.id));
    const why = late ? `the shard ${late.name} still needs it` : troubleOf(shards);
    return why && `${name} has left, but keep it running and repeat this command there: ${why}`;
  });
  return moves;
}
