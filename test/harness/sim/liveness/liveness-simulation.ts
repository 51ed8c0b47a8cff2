/**
 * The liveness mode: a minority of each cluster gets faults that never end, and the clients of the
 * other nodes must get about their usual speed. The nodes run with the default timeouts. An
 * operator changes the members meanwhile, which must never stop the writes.
 */
import { nodeOfShard, redisNodeId } from '../../../../src/group/nodes.js';
import { ownShard, runOf } from '../../../../src/statemachine/api/shards.js';
import { SimFailure } from '../failure.js';
import { forbidRealTime } from '../guard.js';
import { History } from '../history.js';
import { consistencies, stream, useLimits } from '../profile.js';
import { isError, QueueClient } from '../queues/queue-client.js';
import { pick, type Random } from '../queues/queue-kinds.js';
import { meaningOf } from '../refusals.js';
import { plain } from '../requests.js';
import { Scheduler } from '../scheduler.js';
import { keptKey } from '../shards/shards-profile.js';
import { SimShard } from '../shards/sim-shard.js';
import type { SimNode } from '../sim-node.js';
import { Wires } from '../wires.js';
import { afflict, ailmentKinds, type LastingFault } from './ailments.js';

const stepsMax = 3_000_000;
/** Maximum time from a hang of a disk to the next write. */
const resumeMs = 5000;
/** Time from the last fault until commands must have their usual speed, and for how long. */
const settleMs = 25_000;
const judgedMs = 5000;
/** Twice the median and the maximum time of a write in a healthy simulated cluster. */
const medianMsMax = 12;
const worstMsMax = 60;

export function livenessProfileOf(seed: number, reads = consistencies) {
  const random = stream(seed, 70);
  const settings = { 'read-consistency': pick(random, reads) };
  const sizes = pick(random, [[3], [3], [3], [5], [5], [3, 3]]);
  const kinds = [...ailmentKinds, ...ailmentKinds.slice(0, 3)];
  const sickShards = sizes.flatMap((size, shard) => Array<number>(size >> 1).fill(shard));
  return {
    seed,
    loss: 0,
    snapshotBytes: pick(random, [3000, 1_000_000]),
    shards: sizes.map((size) => ({ size, settings, wallOffsetMs: 0 })),
    /** If true, all nodes restart before the faults, and all their look-ups are slow. */
    restarts: random(8) === 0,
    faults: sickShards.map(
      (shard, number): LastingFault => ({
        number,
        shard,
        kind: pick(random, kinds),
        hitsLeader: random(4) > 0,
        atMs: 500 + random(number === 0 ? 1000 : 12_000),
        ms: 200 + random(600),
      }),
    ),
  };
}

type LivenessProfile = ReturnType<typeof livenessProfileOf>;

export async function simulateLiveness(
  seed: number,
  without: ReadonlySet<number> = new Set(),
  profile = livenessProfileOf(seed),
) {
  const restoreTime = forbidRealTime();
  const restoreLimits = useLimits({});
  try {
    const faults = profile.faults.filter(({ number }) => !without.has(number));
    return await new LivenessSimulation({ ...profile, faults }).run();
  } finally {
    restoreLimits();
    restoreTime();
  }
}

/** A command at a healthy node. `ms` is Infinity unless it has succeeded. */
interface Probe {
  readonly shard: SimShard;
  readonly isWrite: boolean;
  readonly atMs: number;
  ms: number;
}

class LivenessSimulation {
  private readonly scheduler = new Scheduler(stepsMax);
  private readonly wires = new Wires(this.scheduler, () => 0.2);
  private readonly history = new History();
  private readonly random: Random;
  private readonly shards: readonly SimShard[];
  private readonly sick = new Map<SimNode, LastingFault>();
  /** Healthy nodes at the other end of a broken link. They fail while the sick one leads. */
  private readonly cutOff = new Set<SimNode>();
  private readonly probes: Probe[] = [];
  private endMs = 0;
  private changes = 0;
  private refusedChanges = 0;

  constructor(private readonly profile: LivenessProfile) {
    this.random = stream(profile.seed, 71);
    const ignore = () => {};
    this.shards = profile.shards.map(
      (_, at) => new SimShard(at, profile, this.wires, ignore, ignore),
    );
  }

  async run() {
    const { scheduler, shards, profile, history } = this;
    await this.form();
    const beginMs = scheduler.now;
    const lastMs = Math.max(0, ...profile.faults.map(({ atMs }) => atMs));
    this.endMs = beginMs + lastMs + settleMs + judgedMs;
    for (const fault of profile.faults) scheduler.after(fault.atMs, () => this.strike(fault));
    const clients = shards.flatMap((_, slot) => [this.use(slot, true), this.use(slot, false)]);
    const mistakes = shards.map((shard) => this.removeNeeded(shard, lastMs));
    const work = Promise.all([...clients, ...mistakes, this.moveSlot(lastMs)]);
    work.catch((error: unknown) => scheduler.fail(error));
    await scheduler.run(this.endMs - judgedMs);
    const terms = () => shards.map(({ nemesis }) => nemesis.leader?.core?.term).join();
    const settled = terms();
    await this.finish('end of the commands and moves', work);
    if (terms() !== settled) this.fail('the leader still changes');
    for (const shard of shards) {
      this.checkSpeed(shard);
      this.checkResumption(shard, beginMs);
      shard.checkDigests();
    }
    const handOvers = [...this.sick.keys()].filter(({ parts }) => parts!.health.restsUntilMs > 0);
    await this.finish(
      'change of the members',
      Promise.all(shards.map((each) => this.replaceSick(each))),
    );
    history.check();
    return {
      seed: profile.seed,
      trace: scheduler.traceHash,
      steps: scheduler.steps,
      virtualMs: scheduler.now,
      operations: history.operations.length,
      undecided: history.undecided,
      handOvers: handOvers.length,
      changes: this.changes,
      refusedChanges: this.refusedChanges,
    };
  }

  private async form(): Promise<void> {
    const { shards, profile } = this;
    const agree = () => shards.every(({ agrees }) => agrees);
    for (const { nodes } of shards) for (const node of nodes) node.start();
    await this.reach('leader', agree);
    if (shards.length > 1) await this.finish('shards', this.join());
    if (!profile.restarts) return;
    const fault = {
      number: 0,
      kind: 'slow-look-ups',
      shard: 0,
      atMs: 0,
      hitsLeader: false,
      ms: 0,
    } as const;
    for (const { nodes, links } of shards) {
      for (const node of nodes) afflict(fault, node, [], links, this.scheduler);
    }
    await this.reach('leader after the restart', agree);
  }

  private async join(): Promise<void> {
    const [first, second] = this.shards as [SimShard, SimShard];
    const client = new QueueClient(this.wires, this.random);
    const order = ({ nodes }: SimShard, ...words: string[]) =>
      client.insist(() => nodes, ['TGCACHE', 'SHARD', ...words], /is a shard already/);
    await order(first, 'ENABLE', first.name);
    await order(second, 'JOIN', second.name, String(await order(first, 'INVITE')));
  }

  /** Moves slot 1 to the second shard, while both have their faults. */
  private async moveSlot(afterMs: number): Promise<void> {
    const [source, target] = this.shards as [SimShard, SimShard?];
    if (target === undefined) return;
    const client = new QueueClient(this.wires, this.random);
    await client.sleep(afterMs);
    while (this.ownerOf(1) !== target) {
      const { id, nodes } = ownShard(target.state!);
      const node = redisNodeId(nodeOfShard(id, nodes[0]!.id));
      const order = ['CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', '1', '1', 'NODE', node];
      await client.ask([source.nemesis.leader ?? source.nodes[0]!], [order]);
      await client.sleep(1000);
    }
  }

  /** Tries to remove a healthy voter without which the hung disks would leave no majority. */
  private async removeNeeded(shard: SimShard, afterMs: number): Promise<void> {
    const { random, sick } = this;
    const { nodes, nemesis } = shard;
    const client = new QueueClient(this.wires, random);
    await client.sleep(afterMs + 1 + random(6000));
    const working = nodes.filter((node) => sick.get(node)?.kind !== 'hung-disk');
    if (2 * (working.length - 1) > nodes.length - 1) return;
    for (let attempt = 0; attempt < 3; attempt++) {
      const { id } = pick(random, working);
      const order = ['TGCACHE', 'MEMBER', 'REMOVE', id];
      const reply = await client.ask([nemesis.leader ?? nodes[0]!], [order], 3 * resumeMs);
      if (!isError(reply)) this.fail(`${id} was removed`);
      this.refusedChanges++;
      await client.sleep(random(1000));
    }
  }

  /** Removes the sick members, and adds them as learners. A write must follow each change. */
  private async replaceSick(shard: SimShard): Promise<void> {
    const { nodes, nemesis } = shard;
    const client = new QueueClient(this.wires, this.random);
    const insist = async (...words: string[]) => {
      while (isError(await client.ask([nemesis.leader ?? nodes[0]!], [words], resumeMs)))
        await client.sleep(200);
    };
    for (const { id } of nodes.filter((node) => this.sick.has(node))) {
      // A leader with a broken link cannot know that the others are a majority without it.
      if (this.sick.get(nemesis.leader!)?.kind === 'one-way-link')
        await insist('TGCACHE', 'TRANSFER-LEADER');
      for (const change of [
        ['REMOVE', id],
        ['ADD', id, `${id}:1`],
      ]) {
        await insist('TGCACHE', 'MEMBER', ...change);
        await insist('SET', keptKey(this.shards.indexOf(shard), 'changed'), id);
        this.changes++;
      }
    }
  }

  private ownerOf(slot: number): SimShard {
    const owns = ({ state }: SimShard) => state && runOf(state.owners, slot)[3] === state.id;
    return this.shards.find(owns) ?? this.shards[0]!;
  }

  private strike(fault: LastingFault): void {
    const { nodes, nemesis, links } = this.shards[fault.shard]!;
    const healthy = nodes.filter((node) => !this.sick.has(node));
    const node =
      healthy.find((one) => (one === nemesis.leader) === fault.hitsLeader) ?? healthy[0]!;
    const others = nodes.filter((other) => other !== node);
    this.sick.set(node, fault);
    if (fault.kind === 'one-way-link') this.cutOff.add(others[0]!);
    afflict(fault, node, others, links, this.scheduler);
  }

  /** Writes and reads one key. The clients of sick nodes are only checked for linearizability. */
  private async use(slot: number, isHealthy: boolean): Promise<void> {
    const { scheduler, history, random, sick, cutOff } = this;
    const client = new QueueClient(this.wires, random);
    const key = keptKey(slot, 'value');
    for (let step = 0; scheduler.now < this.endMs; step++) {
      await client.sleep(random(200));
      const shard = this.ownerOf(slot);
      const nodes = shard.nodes.filter(
        (node) => isHealthy !== (sick.has(node) || cutOff.has(node)),
      );
      if (nodes.length === 0) continue;
      if (step % 16 === 0) client.close();
      const isWrite = step % (isHealthy ? 2 : 16) === 0;
      const process = history.nextProcess++;
      const operation = history.add({
        process,
        key,
        call: scheduler.now,
        return: null,
        expected: '',
        result: null,
        ...(isWrite ? { kind: 'getset', value: `v${process}` } : { kind: 'read', value: '' }),
      });
      const probe = { shard, isWrite, atMs: scheduler.now, ms: Number.POSITIVE_INFINITY };
      if (isHealthy) this.probes.push(probe);
      const command = isWrite ? ['GETSET', key, operation.value] : ['GET', key];
      const reply = await client.ask(nodes, [command], 2 * resumeMs);
      if (!isError(reply)) {
        [operation.result, operation.return] = [plain(reply), scheduler.now];
        probe.ms = scheduler.now - probe.atMs;
      } else if (meaningOf(reply) !== 'unknown') history.drop(operation);
    }
  }

  private checkSpeed(shard: SimShard): void {
    const times = this.probes
      .filter((probe) => probe.shard === shard && probe.atMs >= this.endMs - judgedMs)
      .map(({ ms }) => ms)
      .sort((a, b) => a - b);
    if (times.length === 0) this.fail(`no command has ended in ${shard.name}`);
    const [median, worst] = [times[times.length >> 1]!, times.at(-1)!];
    const linksMs = this.linksMsOf(shard);
    if (median <= medianMsMax + linksMs && worst <= worstMsMax + 2 * linksMs) return;
    this.fail(
      `commands in ${shard.name} take ${median.toFixed()} ms, and up to ${worst.toFixed()}`,
    );
  }

  /** Slow links look like distance, so such a node may lead or have a lease, and commands wait. */
  private linksMsOf({ nodes, nemesis }: SimShard): number {
    const hasLeases = this.profile.shards[0]!.settings['read-consistency'] === 'lease-all';
    const awaited = nodes.filter((node) => hasLeases || node === nemesis.leader);
    const faults = awaited.flatMap((node) => this.sick.get(node) ?? []);
    return faults.reduce((sum, { kind, ms }) => sum + (kind === 'slow-links' ? 2 * ms : 0), 0);
  }

  private checkResumption(shard: SimShard, beginMs: number): void {
    const [fault, ...others] = this.profile.faults;
    if (fault?.kind !== 'hung-disk' || others.length > 0 || this.shards.length > 1) return;
    const fromMs = beginMs + fault.atMs;
    const isInTime = ({ isWrite, atMs, ms }: Probe) =>
      isWrite && atMs > fromMs + resumeMs / 5 && atMs + ms <= fromMs + resumeMs;
    if (!this.probes.some(isInTime)) this.fail(`no write in ${shard.name} soon after the hang`);
  }

  private async finish(what: string, work: Promise<unknown>): Promise<void> {
    let isDone = false;
    work.then(
      () => {
        isDone = true;
      },
      (error: unknown) => this.scheduler.fail(error),
    );
    await this.reach(what, () => isDone);
  }

  private async reach(what: string, isReached: () => boolean): Promise<void> {
    const { scheduler } = this;
    if (!(await scheduler.run(scheduler.now + settleMs, isReached))) this.fail(`no ${what}`);
  }

  private fail(what: string): never {
    const sick = [...this.sick].map(([{ id }, { kind }]) => `${id} has ${kind}`).join(', ');
    throw new SimFailure(
      'liveness',
      `${what}: ${sick}`,
      this.shards.map((shard) => shard.describe()).join('\n'),
    );
  }
}
