/** A client writes numbered keys in turn across three shards, while slots move and leaders die. */
import { connect } from 'tgcache';
import { beforeEach, expect, it } from 'vitest';
import { CommandError } from '../../../../src/admin/command-error.js';
import { ownSlots } from '../../../../src/statemachine/api/shards.js';
import { Desk, keysIn, nodesOf } from '../../../features/shard-backups/backup-tools.js';
import { hostApplications } from '../../../harness/scenario/applications.js';
import { type Cluster, now, pass, until } from '../../../harness/scenario/index.js';
import { scenario, testRegion } from '../../../harness/scenario/scenario.js';
import { beginMove, startShards, stateOf } from '../../../harness/scenario/shards.js';
import { stream } from '../../../harness/sim/profile.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

type Random = (bound: number) => number;

beforeEach(hostApplications);

const backupsPerSeed = byTier({ usual: 2, full: 5 });
const seeds = Array.from({ length: byTier({ usual: 1, full: 20 }) }, (_, at) => at + 1);

/** Moves a part of the slots of one shard to another, unless the first has too few or is busy. */
async function moveSome(shards: readonly Cluster[], random: Random): Promise<void> {
  const at = random(3);
  const [from, to] = [shards[at]!, shards[(at + 1 + random(2)) % 3]!];
  const state = stateOf(from);
  const ranges = ownSlots(state).filter(([first, last]) => last - first > 600);
  if (ranges.length === 0 || state.moves.some(({ isOver }) => !isOver)) return;
  const [first] = ranges[random(ranges.length)]!;
  await beginMove(from, to, [first, first + 500]);
}

/**
 * Kills a leader, or cuts it off so that it does not know of the next one. Half of the time that
 * happens while it holds writes.
 */
async function harmLeader(shard: Cluster, random: Random): Promise<void> {
  const [isAimed, isCut, untilMs] = [random(2) === 0, random(3) === 0, now() + random(2500)];
  const leader = await shard.ready();
  if (isAimed) await until(() => leader.parts.group.hooks.hasBriefGate || now() > untilMs + 2000);
  await pass(isAimed ? random(120) : Math.max(0, untilMs - now()));
  if (isCut) shard.isolate(leader);
  else leader.crash();
  await pass(isCut ? 2500 : 500);
  shard.heal();
  if (!isCut) await leader.start();
  await shard.ready();
}

/** Without a hold, the followers would then fix their states many writes apart. */
function spreadFollowers(shards: readonly Cluster[]): void {
  for (const [nth, { nodes, leader }] of shards.entries()) {
    for (const node of nodes) {
      scenario().setDistance(testRegion, node.region, node === leader ? 0 : 60 * nth);
    }
  }
}

it.each(seeds)(
  'each backup restores to an unbroken prefix with all earlier writes, seed %i',
  async (seed) => {
    const random = stream(seed, 0);
    const shards = (await startShards(3, { isSpread: true, seed })).slice(0, 3);
    const client = await connect({ servers: shards[0]!.urls });
    let [acknowledged, isOver] = [0, false];
    const writing = (async () => {
      for (; !isOver; await pass(random(10))) {
        await client.set(`k${acknowledged}`, '1').then(
          () => acknowledged++,
          () => pass(50),
        );
      }
    })();
    const moving = (async () => {
      // A move may be refused while a shard has no leader.
      for (; !isOver; await pass(random(300))) await moveSome(shards, random).catch(() => {});
    })();
    const taken: { desk: Desk; before: number }[] = [];
    for (let tries = 0; taken.length < backupsPerSeed; tries++) {
      expect(tries, 'attempts').toBeLessThan(3 * backupsPerSeed);
      spreadFollowers(shards);
      const harm = harmLeader(shards[random(3)]!, random);
      const [desk, before] = [new Desk(), acknowledged];
      const failure = await desk.backUp(nodesOf(shards[random(3)]!)).catch((error) => error);
      if (failure instanceof CommandError) expect([...desk.files.keys()]).toEqual([]);
      else if (failure instanceof Error) throw failure;
      else taken.push({ desk, before });
      await harm;
      await pass(200);
    }
    isOver = true;
    await Promise.all([writing, moving]);
    await client.disconnect();
    const moved = shards.flatMap((shard) => stateOf(shard).moves);
    expect(moved.filter(({ outcome }) => outcome === 'success').length).toBeGreaterThan(0);
    expect(taken.at(-1)!.before).toBeGreaterThan(5);
    for (const { nodes } of shards) for (const node of nodes) node.crash();
    for (const { desk, before } of taken) {
      const restored = await desk.restore();
      const numbers = (await keysIn(restored)).map((key) => Number(key.slice(1)));
      expect(numbers.sort((one, other) => one - other)).toEqual([...numbers.keys()]);
      expect(numbers.length).toBeGreaterThanOrEqual(before);
      for (const cluster of restored) cluster.end();
    }
  },
);
