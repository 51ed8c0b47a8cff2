/**
 * Discovers the running shards for `shard repair`, and the clusters that are to replace missing
 * ones. It doesn't change anything.
 */
import { formatHostPort } from '../../net/host-port.js';
import { type NodeFinder, parseConnect } from '../client/nodes.js';
import { CommandError } from '../command-error.js';
import { isLoginRefused, type NameReport, nameIn, outsiderOrder } from './outsiders.js';
import {
  askedShard,
  isNoShard,
  nodesAt,
  nodesOfShards,
  noShard,
  type ShardRow,
  type ShardsReport,
  shardStatus,
} from './shards.js';

interface Candidate {
  readonly nodes: NodeFinder;
  /** The address that the operator gave, which may include a login. Empty if we discovered it. */
  readonly servers: string;
}

/**
 * A cluster that isn't a shard, and will replace the missing shard `id`. It may be empty, or still
 * hold old keys.
 */
export interface Returning extends Candidate, NameReport {
  readonly id: string;
  /**
   * A running shard that knows the missing one. The repair asks it for the invitation (`TGCACHE
   * SHARD INVITE`) that the replacement needs in order to join the other shards.
   */
  readonly inviter: ShardRow;
}

export interface FoundShards {
  /** Each shard's own report, because a restored shard's view of the others is out of date. */
  readonly running: readonly ShardRow[];
  readonly returning: readonly Returning[];
}

/**
 * Searches from `nodes` and from `via`, which holds further addresses that the operator gave.
 * `lost` holds the names of shards that will never run again, and so need no replacement.
 */
export async function findShards(
  nodes: NodeFinder,
  via: readonly string[],
  lost: readonly string[],
): Promise<FoundShards> {
  const named = via.map((servers) => ({ nodes: nodesAt(nodes, parseConnect(servers)), servers }));
  const { statuses, outsiders } = await visit([{ nodes, servers: '' }, ...named]);
  const running = statuses.map(askedShard);
  const silent = statuses
    .flatMap((status) => status.shards.map((shard) => ({ shard, inviter: askedShard(status) })))
    .filter(
      ({ shard }) => !running.some(({ id }) => id === shard.id) && !lost.includes(shard.name),
    );
  const returning = new Map<string, Returning>();
  for (const outsider of outsiders.filter(({ name }) => !lost.includes(name))) {
    const match = silent.find(({ shard }) => shard.name === outsider.name);
    if (match === undefined) throw noShardToReplace(outsider.name, running);
    returning.set(match.shard.id, { ...outsider, id: match.shard.id, inviter: match.inviter });
  }
  if (running.length === 0) throw noShardToReplace(outsiders[0]!.name, running);
  for (const { shard, inviter } of silent) {
    const { id, name, error } = shard;
    const outsider = returning.has(id) ? null : await outsiderAt(nodes, shard);
    if (outsider?.isUnassigned && outsider.name === name)
      returning.set(id, { ...outsider, id, inviter });
    // A restored shard may still list a shard that was removed long ago, so don't insist on it.
    if (returning.has(id) || inviter.report?.isRestored !== false) continue;
    const first = outsider === null ? 'start it' : `start its nodes with shard-name ${name}`;
    throw new CommandError(
      `${error}: ${first}, specify its new address with --via, or give up its keys with ` +
        `--lost ${name}`,
    );
  }
  return { running, returning: [...returning.values()] };
}

/** Queries these clusters, and then recursively every shard that they can reach. */
async function visit(candidates: Candidate[]) {
  const statuses = new Map<string, ShardsReport>();
  const outsiders: (Candidate & NameReport)[] = [];
  const seenIds = new Set<string>();
  for (const { nodes, servers } of candidates) {
    const status = await shardStatus(nodes).catch((error: Error) => error);
    if (status instanceof Error) {
      if (!isNoShard(status) && !(servers !== '' && isLoginRefused(status))) throw status;
      const report = await nameIn(outsiderOrder(nodes, servers, 'NAME'));
      if (report.isUnassigned) outsiders.push({ ...report, nodes, servers });
      else throw isNoShard(status) ? noName(nodes) : status;
      continue;
    }
    if (!statuses.has(status.self)) statuses.set(status.self, status);
    seenIds.add(status.self);
    for (const shard of status.shards.filter(({ id, report }) => report && !seenIds.has(id))) {
      seenIds.add(shard.id);
      candidates.push({ nodes: nodesOfShards(nodes, shard), servers: '' });
    }
  }
  return { statuses: [...statuses.values()], outsiders };
}

/** Returns the non-shard cluster that is running at this shard's addresses, or null. */
async function outsiderAt(login: NodeFinder, shard: ShardRow) {
  const { addresses } = nodesOfShards(login, shard).find();
  // The shard's error lists each node's reply to the shard that tried to contact it.
  const found = addresses.filter((_, nth) =>
    shard.error?.includes(`${shard.nodes[nth]!.address}: ${noShard}`),
  );
  if (found.length === 0) return null;
  const nodes = nodesAt(login, found);
  return { ...(await nameIn(outsiderOrder(nodes, '', 'NAME'))), nodes, servers: '' };
}

function noName(nodes: NodeFinder): CommandError {
  return new CommandError(
    `this cluster is no shard (${formatHostPort(nodes.find().addresses[0]!)}): to use it as ` +
      'a replacement for one, start its nodes with shard-name',
  );
}

function noShardToReplace(name: string, running: readonly ShardRow[]): CommandError {
  if (running.some((shard) => shard.name === name)) {
    return new CommandError(
      `shard ${name} is still running in another cluster: shut that cluster down permanently`,
    );
  }
  return new CommandError(
    `could not find a shard that knows ${name}: specify one with --via HOST:PORT; if there ` +
      `is none, use 'tgcache-node shard ${running.length > 0 ? 'add' : 'enable'}'`,
  );
}
