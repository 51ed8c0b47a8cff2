/** Runs a sharded cluster on this machine. Each shard is a local cluster in DIR/s1, DIR/s2, etc. */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  rmdirSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import path from 'node:path';
import { formatHostPort } from '../../net/host-port.js';
import { CommandError } from '../command-error.js';
import { addShard, enableShards, shardName } from '../shards/membership.js';
import { planMoves, runMoves } from '../shards/moves.js';
import { repairShards } from '../shards/repair.js';
import { askedShard, isNoShard, type ShardRow, shardStatus } from '../shards/shards.js';
import { readClusterFile } from './cluster-file.js';
import type { LocalCluster } from './local-cluster.js';
import { readShardsFile, shardsFileIn, writeShardsFile } from './shards-file.js';
import { defaultBasePort, isShardName, prepareCluster, type StartOptions } from './start.js';

/** Distance between the base ports of shards, which leaves ports for `cluster scale`. */
const portsPerShard = 100;
/** With more shards, their client ports would collide with the first shard's HTTP ports. */
export const localShardsMax = 10;

export interface ShardsOptions extends StartOptions {
  readonly shards?: number;
  /** Whether the shards share their users, tokens and settings. */
  readonly shared?: boolean;
}

/** Returns the directory of each shard that was not deleted, or null if DIR has no shards. */
export function shardDirs(dir: string): string[] | null {
  const dirs = readShardsFile(dir)?.names.map((name) => path.resolve(dir, name));
  return dirs?.filter((each) => readClusterFile(each) !== null) ?? null;
}

/** Returns a function that begins each line with the name of the shard. */
export function sayFor(dir: string, say: (line: string) => void): (text: string) => void {
  return (text) => say(text.replace(/^(?=.)/gm, `${path.basename(dir)}: `));
}

/**
 * Runs prepareCluster() for each shard. Returns null if the cluster isn't sharded. When restoring a
 * backup, `given` holds the names of its shards.
 */
export async function prepareShards(
  options: ShardsOptions,
  say: (line: string) => void,
  given?: readonly string[],
): Promise<LocalCluster[] | null> {
  const root = path.resolve(options.dir);
  const before = readShardsFile(root);
  const count = given?.length ?? options.shards ?? before?.names.length;
  if (count === undefined && options.shared) throw new CommandError('--shared needs --shards', 2);
  if (count === undefined) return null;
  if (readClusterFile(root) !== null || count !== (before?.names.length ?? count)) {
    throw new CommandError(
      `${root} contains another cluster: start it without --shards, or choose another ` +
        "--dir. To add shards to it, use 'shard enable' and 'shard add'",
      2,
    );
  }
  if (options.set.some(isShardName)) {
    throw new CommandError(
      'each shard gets its own shard-name automatically: remove that setting',
      2,
    );
  }
  const numbered = Array.from({ length: count }, (_, at) => shardName(at + 1));
  const names =
    before?.names ?? (given !== undefined && areFolderNames(given) ? [...given] : numbered);
  const clusters: LocalCluster[] = [];
  for (const [at, name] of names.entries()) {
    const dir = path.join(root, name);
    const isNew = readClusterFile(dir) === null;
    // Once the shards have been formed, a missing one was deleted, so it isn't created again.
    if (isNew && before?.isFormed) continue;
    if (!isNew && before === null) throw new CommandError(`${dir} already contains a cluster`, 2);
    const first = options.basePort ?? (isNew ? defaultBasePort : undefined);
    const basePort = first && first + at * portsPerShard;
    if (options.tls === true) shareCertificates(dir);
    const set = isNew ? [...options.set, `shard-name=${given?.[at] ?? name}`] : options.set;
    try {
      const own = { ...options, dir, basePort, set };
      clusters.push(await prepareCluster(own, sayFor(dir, say), clusters[0]?.file));
    } catch (error) {
      // On a first start, no node has run yet, so discard the shards that we have prepared. Their
      // files record their ports, and the next attempt may ask for different ones.
      if (before === null) for (const cluster of clusters) cluster.discard();
      throw error;
    }
  }
  if (clusters.length === 0) {
    throw new CommandError(`all shards in ${root} were deleted: run 'cluster stop --wipe' there`);
  }
  if (before === null) writeShardsFile(root, { names, isFormed: given !== undefined });
  return clusters;
}

/**
 * Returns true if the names can serve as directory names: they have only simple characters, and
 * differ from each other and from `tls` even if case is ignored.
 */
function areFolderNames(names: readonly string[]): boolean {
  const distinct = new Set(['tls', ...names.map((name) => name.toLowerCase())]);
  return distinct.size > names.length && names.every((name) => /^\w[\w-]*$/.test(name));
}

/** Shards and their clients must trust one CA, so all use the certificates in DIR/tls. */
function shareCertificates(dir: string): void {
  const [link, shared] = [path.join(dir, 'tls'), path.join('..', 'tls')];
  mkdirSync(dir, { recursive: true });
  mkdirSync(path.join(dir, shared), { recursive: true, mode: 0o700 });
  if (!existsSync(link)) symlinkSync(shared, link, 'junction');
}

/** Turns the running clusters into shards and divides the slots, unless that's already done. */
export async function formShards(
  { dir, shared }: Pick<ShardsOptions, 'dir' | 'shared'>,
  [first, ...others]: readonly LocalCluster[],
  say: (line: string) => void,
): Promise<void> {
  const { names, isFormed } = readShardsFile(dir)!;
  const { nodes } = first!;
  if (isFormed && shared && !(await shardStatus(nodes)).sharesUsers) {
    throw new CommandError(
      "these shards were created without --shared: start them without it, and run 'tgcache-node " +
        `shard share --from ${names[0]}'`,
      2,
    );
  }
  if (isFormed) return;
  await enableShards(nodes, names[0]!, shared);
  for (const [at, other] of others.entries()) {
    await addShard(
      nodes,
      other.nodes.find().addresses.map(formatHostPort).join(','),
      names[at + 1],
    );
  }
  await runMoves(nodes, await planMoves(nodes, say), say);
  writeShardsFile(dir, { names, isFormed: true });
}

/**
 * Tells the running shards each other's addresses, because --tls and --no-tls change all of them at
 * the same time. Returns the shards' status, or null if they have all been removed or disabled.
 */
export async function connectShards(
  clusters: readonly LocalCluster[],
): Promise<readonly ShardRow[] | null> {
  const running = [];
  for (const { nodes } of clusters) {
    // This gives null if the cluster isn't a shard. We don't ask INFO for that, because a node that
    // has just started may report stale state there.
    const status = await shardStatus(nodes).catch((error: Error) => {
      if (!isNoShard(error)) throw error;
      return null;
    });
    if (status === null) continue;
    const own = askedShard(status);
    if (!own.isRemoved) running.push({ nodes, own, shards: status.shards });
  }
  if (running.length === 0) return null;
  const { nodes, shards } = running[0]!;
  // Don't repair if a shard was restored or lost, because that is the operator's decision.
  const serving = running.flatMap(({ own }) => (own.report?.isRestored === false ? [own.id] : []));
  const areAllHere = shards.every(({ id }) => serving.includes(id));
  if (!areAllHere || shards.every(({ report }) => report !== null)) return shards;
  const via = running.map((each) => formatHostPort(each.nodes.find().addresses[0]!));
  await repairShards(nodes, { lost: [], via }, () => {});
  return (await shardStatus(nodes)).shards;
}

/** Deletes the files that remain after every shard has been wiped. */
export function wipeShards(dir: string, keepsCertificates = false): void {
  for (const shardDir of readShardsFile(dir)!.names.map((name) => path.join(dir, name))) {
    // A shard that has switched back to plain text still has its symlink to the certificates.
    const link = path.join(shardDir, 'tls');
    if (!lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink()) continue;
    rmSync(link);
    if (readdirSync(shardDir).length === 0) rmdirSync(shardDir);
  }
  if (!keepsCertificates) rmSync(path.join(dir, 'tls'), { recursive: true, force: true });
  rmSync(shardsFileIn(dir));
  if (readdirSync(dir).length === 0) rmdirSync(dir);
}
