/**
 * Takes a consistent snapshot across all shards, by briefly holding writes in all of them.
 * src/features/shard-backups/README.md explains the protocol.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { SlotRanges } from '../../statemachine/api/slots.js';
import { type BackupSource, Interrupted } from '../backup/backup-source.js';
import { avoidsLostMembers, type Login } from '../client/login.js';
import type { NodeFinder } from '../client/nodes.js';
import { CommandError } from '../command-error.js';
import { type Operator, type Output, reportEveryMs } from '../operator.js';
import { connectedNodes, pollMs, sendCommand, shardStatus } from '../shards/shards.js';
import { ownsEachSlotOnce } from './manifest.js';
import { type ListedShard, ShardLink } from './shard-link.js';

/** A shard whose snapshot has been opened, which fixes the state that its backup will contain. */
export interface FixedShard {
  readonly id: string;
  readonly name: string;
  readonly slots: SlotRanges;
  readonly source: BackupSource;
}

export interface Moment {
  /** Unix time in ms. */
  readonly atMs: number;
  /** An upper bound on how long writes were held. */
  readonly heldMs: number;
  /** In the order of their names. */
  readonly shards: readonly FixedShard[];
}

const triesMax = 5;
/** From this attempt on, leaders produce the backups, in case a follower is too slow. */
const leadersFromTry = 4;
/** The delay before a retry grows by this much each time, so that elections can finish. */
const retryMs = 500;
/** How long to wait for snapshots that the shards are already writing. */
const preparingMsMax = 15 * 60_000;
/** Interval at which nodes are told that their backups are still needed. */
const keepEveryMs = 30_000;

/**
 * Passes the states of all shards to `use`. Starts over if a shard's hold on writes ends early.
 * With `canRepeat`, it also starts over if a node fails during `use`.
 */
export async function readShards(
  nodes: NodeFinder,
  { onInterrupt, say }: Operator,
  { canRepeat }: Pick<Output, 'canRepeat'>,
  use: (moment: Moment) => Promise<void>,
): Promise<void> {
  let isCancelled = false;
  for (let tries = 1; ; tries++) {
    const links = await openLinks(await listShards(nodes), nodes.find(), tries).catch(interruption);
    const failure = links instanceof Interrupted ? links : await attempt(links);
    if (failure === null) return;
    if (tries === triesMax) throw new CommandError(`${failure.message}; nothing was written`);
    say(`${failure.message}; trying again`);
    // A shard only lets one backup begin at a time, so two concurrent commands can both fail when
    // each has reached some of the shards first. The jitter keeps their retries from colliding.
    await sleep(tries * retryMs * (1 + Math.random()));
  }

  async function attempt(links: readonly ShardLink[]): Promise<Interrupted | null> {
    const close = () => {
      for (const link of links) link.close();
    };
    // On Ctrl-C, close the connections. That makes `use` fail, which deletes incomplete files.
    const stopListening = onInterrupt(() => {
      isCancelled = true;
      close();
    });
    let keeping: NodeJS.Timeout | undefined;
    try {
      await prepare(links, say);
      const moment = await fixMoment(links);
      // Errors can be ignored here, because the next read from that shard will report them.
      const keep = () => void Promise.allSettled(links.map((link) => link.askProducer('KEEP')));
      keeping = setInterval(keep, keepEveryMs);
      await use(moment);
      return null;
    } catch (error) {
      if (isCancelled) throw new CommandError('cancelled; nothing was written');
      if (keeping !== undefined && !canRepeat) throw error;
      return interruption(error);
    } finally {
      clearInterval(keeping);
      stopListening();
      close();
    }
  }
}

function interruption(error: unknown): Interrupted {
  if (error instanceof Interrupted) return error;
  throw error;
}

async function listShards(nodes: NodeFinder): Promise<ListedShard[]> {
  const reply = await sendCommand(nodes, 'TGCACHE', 'SHARD-BACKUP', 'SHARDS');
  const listed: ListedShard[] = JSON.parse(reply);
  const shards = avoidsLostMembers(nodes.find()) ? await withoutLostNodes(nodes, listed) : listed;
  return shards.sort((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true }));
}

async function withoutLostNodes(nodes: NodeFinder, listed: readonly ListedShard[]) {
  const { shards } = await shardStatus(nodes);
  return listed.map((shard) => {
    return { ...shard, nodes: shards.filter(({ id }) => id === shard.id).flatMap(connectedNodes) };
  });
}

async function openLinks(shards: readonly ListedShard[], login: Login, tries: number) {
  const results = await Promise.allSettled(
    shards.map((shard) => ShardLink.open(shard, login, tries >= leadersFromTry)),
  );
  const links = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const failed = results.find((result) => result.status === 'rejected');
  if (failed === undefined) return links;
  for (const link of links) link.close();
  throw failed.reason;
}

/** Waits until every shard is ready to start a snapshot immediately. */
async function prepare(links: readonly ShardLink[], say: Operator['say']): Promise<void> {
  const sinceMs = performance.now();
  for (let reportedAtMs = sinceMs; ; await sleep(pollMs)) {
    const answers = await Promise.all(links.map((link) => link.askProducer('PREPARE')));
    const busy = links.filter((_, nth) => answers[nth] !== 'OK').map(({ shard }) => shard.name);
    if (busy.length === 0) return;
    const nowMs = performance.now();
    if (nowMs - sinceMs > preparingMsMax) {
      throw new CommandError(
        `the snapshots of ${busy.join(', ')} are not finishing: check their disks`,
      );
    }
    if (nowMs - reportedAtMs < reportEveryMs) continue;
    reportedAtMs = nowMs;
    say(`  waiting for a snapshot to finish in ${busy.join(', ')}`);
  }
}

/**
 * Opens a snapshot in every shard at the same moment. The reply to FIX lists the other shards that
 * this one `knows`.
 */
async function fixMoment(links: readonly ShardLink[]): Promise<Moment> {
  const atLeaders = (step: 'PAUSE' | 'HOLD' | 'RELEASE') =>
    Promise.all(links.map((link) => link.askLeader(step)));
  await atLeaders('PAUSE');
  const fromMs = performance.now();
  await atLeaders('HOLD');
  const atMs = Date.now();
  const replies = await Promise.all(links.map((link) => link.askProducer('FIX')));
  await atLeaders('RELEASE');
  const heldMs = performance.now() - fromMs;
  const ids = links.map(({ shard }) => shard.id);
  const shards = links.map(({ shard: { id, name }, source }, nth): FixedShard => {
    const fixed: { id: string; slots: SlotRanges; knows: string[] } = JSON.parse(replies[nth]!);
    if (fixed.id !== id)
      throw new Interrupted(`a different shard is running at the address of ${name}`);
    if (fixed.knows.every((other) => ids.includes(other))) {
      return { id, name, slots: fixed.slots, source };
    }
    throw new Interrupted(`shard ${name} reports that a shard is being added or removed`);
  });
  if (ownsEachSlotOnce(shards)) return { atMs, heldMs, shards };
  throw new Interrupted(
    "some slots do not have exactly one owner: see 'tgcache-node shard status'",
  );
}
