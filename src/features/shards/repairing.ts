/** Collects the news of all shards for the rules of a repair (statemachine/parts/shards/). */
import type { HostPort } from '../../net/host-port.js';
import {
  isOpen,
  otherShards,
  ownShard,
  ownSlots,
  type Shard,
  type ShardNews,
  type ShardState,
  subtract,
} from '../../statemachine/api/shards.js';
import type { OwnFacts } from './own-facts.js';
import type { Destination, PeerConnections } from './peers/peer-connections.js';
import type { SlotList } from './shapes/shards.js';
import { expected, ShardError, type ShardLog } from './shard-log.js';

export interface RepairParts {
  readonly log: ShardLog;
  readonly peers: PeerConnections;
  readonly facts: OwnFacts;
}

export interface RepairRequest {
  /** The names of shards that will never run again. */
  readonly lost: readonly string[];
  /** Addresses of other shards that this one may not know. */
  readonly via: readonly HostPort[];
}

export interface RepairResult {
  /** The slots that this shard serves now, although it has none of their keys. */
  readonly emptySlots: SlotList;
  /** The slots that belong to other shards by now. Their keys are deleted here. */
  readonly droppedSlots: SlotList;
  /** Why the command must be sent again, after the other shards have got it; or null. */
  readonly waitsFor: string | null;
}

export async function repair(parts: RepairParts, request: RepairRequest): Promise<RepairResult> {
  const { log, facts } = parts;
  const before = await log.current();
  const others = await askAll(parts, before, request);
  const known = [before, ...others].flatMap(({ shards }) => shards);
  const lost = await lostShards(parts, known, request.lost);
  let waitsFor: string | null = null;
  try {
    if (before.isRestored) {
      await checkReplaced(
        parts,
        known.filter(({ id }) => id === before.id),
      );
      await log.apply('describe', { facts: facts.present() });
      await log.apply('repair', { others });
    }
    for (const id of lost) await log.apply('giveUp', { lost: id, others });
    // News that was read before all shards had given up could lack a last move.
    const later = lost.length === 0 ? [] : await askAll(parts, log.known(), request);
    for (const id of lost) await log.apply('inherit', { lost: id, others: later });
  } catch (error) {
    if (!expected(error).message.startsWith('TRYAGAIN ')) throw error;
    waitsFor = expected(error).reason;
  }
  const [had, has] = [ownSlots(before), ownSlots(log.known())];
  return { emptySlots: subtract(has, had), droppedSlots: subtract(had, has), waitsFor };
}

/** Returns the news of every other shard that any shard knows. Throws if one does not answer. */
async function askAll(
  parts: RepairParts,
  state: ShardState,
  { lost, via }: RepairRequest,
): Promise<readonly ShardNews[]> {
  const found = new Map<string, ShardNews>([[state.id, state]]);
  const hasTls = parts.facts.present().nodes[0]!.tls !== null;
  for (const address of via) {
    const nodes = (hasTls ? [address, null] : [null]).map((tls) => ({ ...address, tls }));
    const news = await askOne(parts, state, { id: null, name: 'that was named', nodes });
    if (news.id === state.id) continue;
    found.set(news.id, news);
    // Shards whose addresses have changed at the same time cannot tell each other.
    await parts.log.learn(news);
  }
  const failures = new Map<string, ShardError>();
  const placeOf = ({ id, repairs, version }: Shard) => `${id} ${repairs} ${version}`;
  for (;;) {
    const all = [...found.values()];
    const removed = all.flatMap(({ shards }) => shards.filter(({ isRemoved }) => isRemoved));
    const missing = all
      .flatMap(otherShards)
      .filter(({ id, name }) => !found.has(id) && !lost.includes(name))
      .filter(({ id }) => !removed.some((shard) => shard.id === id));
    if (missing.length === 0) return all.slice(1);
    const next = missing.find((shard) => !failures.has(placeOf(shard)));
    if (next === undefined) throw failures.get(placeOf(missing[0]!));
    const news = await askOne(parts, state, next).catch(expected);
    if (news instanceof ShardError) failures.set(placeOf(next), news);
    else found.set(next.id, news);
  }
}

/**
 * A restored shard first ends the steps between both that the lost part of its log has left open.
 * A source cannot ask for its answer, as it may not know the new addresses yet.
 */
function askOne({ peers }: RepairParts, state: ShardState, shard: Destination): Promise<ShardNews> {
  return peers.using(shard, async (other) => {
    const news = await other.ask('news', null);
    if (!state.isRestored) return news;
    const [theirs, own] = [news.taking[state.id], state.taking[news.id]];
    if (isOpen(theirs)) await other.apply('settle', { from: state.id, step: theirs!.step });
    if (news.giving?.to === state.id && own?.step === news.giving.step) {
      await other.apply('close', { step: own.step, isTaken: own.phase === 'taken', bytes: 0 });
    }
    return other.ask('news', null);
  });
}

/** Returns the ids of the shards with these names, after a check that they do not answer. */
async function lostShards(
  parts: RepairParts,
  known: readonly Shard[],
  names: readonly string[],
): Promise<readonly string[]> {
  const unknown = names.find((name) => !known.some((shard) => shard.name === name));
  if (unknown !== undefined) throw new ShardError(`ERR there is no shard called ${unknown}`);
  const named = known.filter(({ name }) => names.includes(name));
  const shards = new Map(named.map((shard) => [shard.id, shard]));
  for (const shard of shards.values()) {
    if ((await newsIfRunning(parts, shard)) === null) continue;
    throw new ShardError(`ERR the shard ${shard.name} answers, so it is not lost`);
  }
  return [...shards.keys()];
}

/** Throws if the cluster of which this one is a restored copy still runs. */
async function checkReplaced(parts: RepairParts, known: readonly Shard[]): Promise<void> {
  for (const shard of new Map(known.map((each) => [JSON.stringify(each.nodes), each])).values()) {
    const news = await newsIfRunning(parts, shard);
    if (news === null || news.isRestored || ownShard(news).isRemoved) continue;
    throw new ShardError(
      `ERR the shard ${shard.name} still runs in another cluster: stop that for good, or make ` +
        "this copy an ordinary cluster with 'tgcache-node shard disable'",
    );
  }
}

async function newsIfRunning({ peers }: RepairParts, shard: Shard): Promise<ShardNews | null> {
  const news = await peers.using(shard, (other) => other.ask('news', null)).catch(expected);
  return news instanceof ShardError ? null : news;
}
