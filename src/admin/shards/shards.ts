/** Finds all shards through any node, and sends commands to each of them. */

import { setTimeout as sleep } from 'node:timers/promises';
import { type HostPort, readHostPort } from '../../net/host-port.js';
import type { SlotRanges } from '../../statemachine/api/slots.js';
import { askLeader, failure, leaderRequest } from '../client/leader-client.js';
import { avoidsLostMembers } from '../client/login.js';
import type { NodeFinder } from '../client/nodes.js';
import { CommandError } from '../command-error.js';
import { slotsText } from './slot-lists.js';

/**
 * This and the next two types describe the parts of TGCACHE SHARD STATUS's reply that we use. Older
 * releases omit the optional fields.
 */
export interface MoveRow {
  readonly name: string;
  readonly from: string;
  readonly to: string;
  readonly slots: SlotRanges;
  /** The slots that haven't moved yet. */
  readonly left: SlotRanges;
  readonly state: 'running' | 'success' | 'cancelled' | 'failed';
  readonly message: string;
  /** The size of the keys when the move was requested, and how much of that has been copied. */
  readonly bytes: number;
  readonly copiedBytes: number;
}

export interface ShardRow {
  readonly id: string;
  readonly name: string;
  readonly slots: SlotRanges;
  readonly nodes: readonly {
    readonly redisId: string;
    readonly address: string;
    readonly tlsAddress: string | null;
    readonly connected: boolean;
  }[];
  readonly isRemoved: boolean;
  /** What the shard says about itself, or null if it couldn't be asked. `error` then says why. */
  readonly report: {
    readonly keys: number;
    readonly usedBytes: number;
    readonly maxmemory: number;
    readonly isRestored: boolean;
    readonly freeBytes?: number | null;
    /** The memory reserved for search indexes, which has been subtracted from `maxmemory`. */
    readonly indexBytes?: number;
    /** True if the shard has evicted keys, and is still at least half full. */
    readonly isEvicting?: boolean;
    /** The slots that another shard claims too. */
    readonly contestedSlots?: SlotRanges;
    /** The nodes that weren't started with the shard's name in `shard-name`. */
    readonly unnamedNodes?: readonly string[];
    /** True until a new shard has received the shared users. */
    readonly awaitsUsers?: boolean;
    /** The IDs of the other shards that this one knows about. */
    readonly knows: readonly string[];
    /** The shard's slot migrations, oldest first. */
    readonly moves: readonly MoveRow[];
  } | null;
  readonly error: string | null;
}

export interface ShardsReport {
  /** The ID of the shard that answered. */
  readonly self: string;
  readonly sharesUsers?: boolean;
  /**
   * The name of the shard that logs each change to the shared users first, and so decides the order
   * in which all shards apply those changes.
   */
  readonly orderingShard?: string | null;
  /** The users that `shard block` has locked out. */
  readonly blockedUsers?: readonly string[];
  readonly shards: readonly ShardRow[];
  readonly unservedSlots: SlotRanges;
  readonly contestedSlots?: SlotRanges;
  /** The names of the users, function libraries and settings that differ between shards. */
  readonly differentUsers: readonly string[];
  readonly differentLibraries?: readonly string[];
  readonly differentSettings?: readonly string[];
}

/** Some commands scan all key names, or wait for unresponsive shards. */
const extraTimeMs = 120_000;
/** How long to wait for an election, and for a change to reach all shards. */
export const settleMs = 15_000;
export const pollMs = 100;

/**
 * Sends a command to one of these nodes. It may be retried, so it must be safe to run twice. Throws
 * CommandError if it fails. leaderRequest() only supplies the addresses, login and timeout here.
 */
export async function sendCommand(
  nodes: NodeFinder,
  ...command: readonly string[]
): Promise<string> {
  const reply = await askLeader({ ...leaderRequest(nodes, []), command, extraTimeMs });
  if (reply instanceof Error) throw failure(reply, nodes);
  return String(reply);
}

export function shardOrder(nodes: NodeFinder, ...words: readonly string[]): Promise<string> {
  return sendCommand(nodes, 'TGCACHE', 'SHARD', ...words);
}

export async function shardStatus(nodes: NodeFinder): Promise<ShardsReport> {
  return JSON.parse(await shardOrder(nodes, 'STATUS'));
}

/** Polls the status until `missing` returns null. On timeout, throws the text that it returned. */
export async function statusWhen(
  nodes: NodeFinder,
  missing: (status: ShardsReport) => string | null,
): Promise<ShardsReport> {
  const untilMs = performance.now() + settleMs;
  for (; ; await sleep(pollMs)) {
    const status = await shardStatus(nodes);
    const text = missing(status);
    if (text === null) return status;
    if (performance.now() > untilMs) throw new CommandError(text);
  }
}

/** Returns why one of these shards cannot be used now, or null. */
export function findProblem(shards: readonly ShardRow[]): string | null {
  const shard = shards.find(({ report }) => report === null || report.isRestored);
  if (shard === undefined) return sameNameIn(shards);
  // Other clients may still reach a shard that doesn't respond to this one.
  if (shard.report === null)
    return `couldn't get the status of shard ${shard.name}: ${shard.error}`;
  return (
    `shard ${shard.name} is not serving: it was restored, ` +
    "and needs 'tgcache-node shard repair'"
  );
}

/** Migrations identify shards by name, so none can be planned while two shards share a name. */
function sameNameIn(shards: readonly ShardRow[]): string | null {
  const members = shards.filter(({ isRemoved }) => !isRemoved);
  const twice = members.find(({ id, name }) =>
    members.some((each) => each.name === name && each.id !== id),
  );
  return twice ? `two shards are called ${twice.name}: wait until one has renamed itself` : null;
}

export function problemsIn({
  shards,
  unservedSlots,
  contestedSlots = [],
  differentUsers,
}: ShardsReport): string[] {
  return [
    contestedSlots.length > 0 &&
      `two shards claim the slots ${slotsText(contestedSlots)}: run 'tgcache-node shard repair'`,
    unservedSlots.length > 0 && `no reachable shard serves the slots ${slotsText(unservedSlots)}`,
    ...shards.map((shard) => findProblem([shard])),
    differentUsers.length > 0 && `these users differ between shards: ${differentUsers.join(', ')}`,
  ].filter((problem) => typeof problem === 'string');
}

/**
 * Returns a warning for each shard with nodes that lack the `shard-name` setting. That setting is
 * how a node that has lost its data knows that it belongs to a shard. Without it, the node would
 * act as an unsharded cluster, and accept keys in all slots.
 */
export function missingNames(shards: readonly ShardRow[]): string[] {
  return shards
    .filter(({ report, isRemoved }) => !isRemoved && report?.unnamedNodes?.length)
    .map(({ name, report }) => missingNameText(name, report!.unnamedNodes!));
}

export function missingNameText(shard: string, nodes: readonly string[]): string {
  return (
    `Add 'shard-name: ${shard}' to the settings of ${nodes.join(', ')} in shard ${shard}, and ` +
    "restart each node. Without it, a shard that loses its data would serve other shards' keys"
  );
}

/** Returns a warning if this shard has no `maxmemory`, which isn't copied from other shards. */
export function missingLimit(shards: readonly ShardRow[], name: string): string[] {
  if (shards.find((shard) => shard.name === name)?.report?.maxmemory !== 0) return [];
  return [
    `Shard ${name} has no maxmemory, so its keys may fill its nodes' memory. Set it there ` +
      'with CONFIG SET before you give it slots',
  ];
}

/** The start of the error that a cluster returns if it isn't a shard. */
export const noShard = 'this cluster is no shard';
export const isNoShard = ({ message }: Error) => message.startsWith(noShard);

/** Returns a NodeFinder for other addresses, with the same login. */
export function nodesAt(nodes: NodeFinder, addresses: readonly HostPort[]): NodeFinder {
  const found = { ...nodes.find(), addresses };
  return { find: () => found, isGuess: false };
}

export function nodesOfShards(nodes: NodeFinder, ...shards: readonly ShardRow[]): NodeFinder {
  const login = nodes.find();
  const addresses = shards
    .flatMap((shard) => (avoidsLostMembers(login) ? connectedNodes(shard) : shard.nodes))
    .map(({ address, tlsAddress }) => readHostPort((login.tls ? tlsAddress : null) ?? address)!);
  if (addresses.length > 0) return nodesAt(nodes, addresses);
  const find = () => {
    throw new CommandError(findProblem(shards) ?? 'no node of these shards is connected');
  };
  return { find, isGuess: false };
}

/** What is known about the nodes of a shard that doesn't respond may be out of date. */
export function connectedNodes({ nodes, report }: ShardRow): ShardRow['nodes'] {
  return report === null ? [] : nodes.filter(({ connected }) => connected);
}

export function shardNamed({ shards }: ShardsReport, name: string): ShardRow {
  const found = shards.find((shard) => shard.name === name);
  if (found !== undefined) return found;
  const names = shards.map((shard) => shard.name).join(', ');
  throw new CommandError(`there is no shard called '${name}': use one of ${names}`, 2);
}

/** Returns the row of the shard that sent the report. */
export function askedShard({ self, shards }: ShardsReport): ShardRow {
  return shards.find(({ id }) => id === self)!;
}

export function runningMoves(shards: readonly ShardRow[]): MoveRow[] {
  const moves = shards.flatMap(({ report }) => report?.moves ?? []);
  return moves.filter(({ state }) => state === 'running');
}
