/**
 * Producers push jobs, and workers wait for them at all nodes of a cluster. Waits says what must
 * hold. Some workers use TGCACHE ONCE: they ask again for a lost answer, and none of their jobs is
 * lost or reaches two.
 */
import type { Disturbance } from '../../../../jepsen-lite/job-history.js';
import { SimFailure } from '../failure.js';
import { stream } from '../profile.js';
import type { Command, Reply } from '../resp.js';
import type { SimNode } from '../sim-node.js';
import type { Wires } from '../wires.js';
import { hasGivenUp, isError, QueueClient } from './queue-client.js';
import {
  jobMark,
  jobsIn,
  type KindName,
  pick,
  type QueueKind,
  queueKinds,
  type Random,
} from './queue-kinds.js';
import { QueueStates } from './queue-states.js';
import { settleMs, type Wait, Waits } from './waits.js';

/** What clients do besides waiting for jobs. */
export const habits = [
  /** Workers reset their connection after they have read a reply, as Jedis does. */
  'reset',
  /** Workers without numbers close or reset their connection while they wait. */
  'abandon',
  /** An operator ends waits with CLIENT KILL and CLIENT UNBLOCK. */
  'kill',
] as const;

export interface JobQueuesOptions {
  readonly seed: number;
  readonly kinds: readonly KindName[];
  readonly habits: readonly (typeof habits)[number][];
  /** Number of workers without numbers, and of those with TGCACHE ONCE. */
  readonly workers: number;
  readonly numberedWorkers: number;
  /** The share of commands without a time-out. */
  readonly endlessPercent: number;
  /** Mean time between two pushes of a producer in ms. */
  readonly thinkMs: number;
  /** The errors that a worker may get besides `anyRefusals`, or null if there are none. */
  readonly refusals: RegExp | null;
}

interface Push {
  readonly kind: QueueKind;
  readonly key: string;
  readonly jobs: readonly string[];
  readonly commands: readonly Command[];
}

/**
 * For runs that have faults all the time: any job may be late, and may be repeated unless a worker
 * with numbers had it first.
 */
export const wholeRun: Disturbance = {
  node: '',
  isLeader: true,
  fromMs: 0,
  untilMs: Number.POSITIVE_INFINITY,
};
const anyRefusals = /^(TRYAGAIN|UNBLOCKED) /;
const producers = 3;
const checkEveryMs = 100;
const callAll = `local at = 1
  while at <= #ARGV do
    redis.call(unpack(ARGV, at + 1, at + ARGV[at]))
    at = at + ARGV[at] + 1
  end`;

export class JobQueues {
  private readonly kinds: readonly QueueKind[];
  private readonly waits: Waits;
  /** The nodes that will work in the end. */
  private healed: readonly SimNode[];
  /** A node that stays broken can still lead a majority, and the others then redirect to it. */
  private readonly redirects = new Map<QueueClient, SimNode>();
  /** The waits of workers without numbers that have no reply yet. */
  private readonly open = new Set<Wait>();
  /** The jobs of streams that XREAD has not returned yet, with the time of the reply to XADD. */
  private readonly unread = new Map<string, number>();
  private readonly read = new Set<string>();
  private streams = 0;
  private pushed = 0;
  private isPushing = true;
  private isOver = false;

  constructor(
    private readonly wires: Wires,
    private readonly nodes: readonly SimNode[],
    private readonly options: JobQueuesOptions,
  ) {
    this.healed = nodes;
    this.kinds = options.kinds.map((name) => queueKinds[name]);
    const queues = this.kinds.flatMap((kind) => kind.queues);
    this.waits = new Waits(wires, new QueueStates(wires.scheduler, nodes, queues));
    this.begin(async (client) => {
      for (const { key, group } of queues) {
        if (group === null) continue;
        const create = ['XGROUP', 'CREATE', key, group, '0', 'MKSTREAM'];
        await client.insist(() => this.healed, create, /^BUSYGROUP /);
      }
      this.beginAll();
    });
  }

  private beginAll(): void {
    const { workers, numberedWorkers, kinds } = this.options;
    for (let at = 0; at < producers; at++) this.begin((...parts) => this.produce(...parts));
    for (let at = 0; at < workers; at++) this.begin((...parts) => this.work(...parts));
    for (let at = 0; at < numberedWorkers; at++) this.begin((...parts) => this.workOnce(...parts));
    if (kinds.includes('streams')) this.begin((...parts) => this.follow(...parts));
    if (this.options.habits.includes('kill')) this.begin((...parts) => this.operate(...parts));
    this.begin((...parts) => this.sweep(...parts));
  }

  /**
   * Moves the producers, and the workers without numbers, which may also wait for ever where they
   * are. Those with numbers try all nodes, as any may still be the leader.
   */
  moveTo(nodes: readonly SimNode[]): void {
    this.healed = nodes;
  }

  stopPushing(): void {
    this.isPushing = false;
  }

  /**
   * Lets time pass until each job has reached a worker, and checks their history. It fails if no
   * job does for `stallMsMax`.
   */
  async finish(disturbances: readonly Disturbance[], stallMsMax = 5000) {
    const { waits, wires } = this;
    const missing = () => [...waits.missing(), ...this.unread.keys()];
    let stalledMs = 0;
    for (let left = missing(); left.length > 0; ) {
      await wires.scheduler.run(this.now + checkEveryMs);
      const before = left.length;
      left = missing();
      stalledMs = left.length < before ? 0 : stalledMs + checkEveryMs;
      if (stalledMs === stallMsMax || stalledMs === settleMs) waits.checkKept(disturbances);
      if (stalledMs < stallMsMax) continue;
      throw new SimFailure('queues', `${left.length} jobs reach no worker`, left.join());
    }
    this.isOver = true;
    waits.checkKept(disturbances);
    return waits.checkJobs(disturbances);
  }

  private get now(): number {
    return this.wires.scheduler.now;
  }

  private begin(run: (client: QueueClient, random: Random) => Promise<void>): void {
    const random = stream(this.options.seed, 700 + this.streams++);
    const client = new QueueClient(this.wires, random);
    run(client, random).then(
      () => client.close(),
      (error: unknown) => this.wires.scheduler.fail(error),
    );
  }

  // Producers

  private async produce(client: QueueClient, random: Random): Promise<void> {
    while (this.isPushing) {
      await client.sleep(random(2 * this.options.thinkMs));
      const kind = pick(random, this.kinds);
      const keys = random(4) === 0 ? [...kind.keys].reverse() : [pick(random, kind.keys)];
      const pushes = keys.map((key) => this.newPush(kind, key, 1 + random(3)));
      const commands = pushes.flatMap((push) => push.commands);
      const counted = commands.flatMap((words) => [String(words.length), ...words]);
      const script = ['EVAL', callAll, String(keys.length), ...keys, ...counted];
      const together = random(2) === 0 ? [script] : [['MULTI'], ...commands, ['EXEC']];
      const isAlone = commands.length === 1 && random(4) > 0;
      await this.push(client, pushes, isAlone ? commands : together);
    }
  }

  private newPush(kind: QueueKind, key: string, count: number): Push {
    const rank = this.pushed;
    const jobs = Array.from({ length: count }, () => `${jobMark}${this.pushed++}`);
    return { kind, key, jobs, commands: kind.push(key, jobs, rank) };
  }

  /** Sends the command, transaction or script that adds these jobs. */
  private async push(client: QueueClient, pushes: readonly Push[], commands: readonly Command[]) {
    const fromMs = this.now;
    const reply = await client.ask(this.healed, commands);
    if (isError(reply)) return client.recover();
    for (const { kind, key, jobs } of pushes) {
      for (const queue of kind.queues) {
        if (queue.key === key) this.waits.acknowledged(queue, jobs, fromMs);
      }
      if (kind !== queueKinds.streams) continue;
      for (const job of jobs) if (!this.read.has(job)) this.unread.set(job, this.now);
    }
  }

  // Workers

  private anyTimeout(random: Random): number {
    const isEndless = random(100) < this.options.endlessPercent;
    return isEndless ? 0 : 1 + random(pick(random, [3, 30, 300]));
  }

  private newWait(client: QueueClient, random: Random, timeoutMs: number, isNumbered = false) {
    const { all } = this.waits;
    const take = pick(random, this.kinds).take({ name: `wait-${all.length}`, timeoutMs }, random);
    const wait: Wait = {
      take,
      isNumbered,
      fromMs: this.now,
      told: null,
      isAbandoned: false,
      killedMs: null,
      connection: client.connect(isNumbered ? this.nodes : this.nodesFor(client)),
    };
    all.push(wait);
    return wait;
  }

  private async work(client: QueueClient, random: Random): Promise<void> {
    const mayAbandon = this.options.habits.includes('abandon');
    while (!this.isOver) {
      // A reset at once could overtake the command, which shows that the last reply was read.
      const patienceMs = mayAbandon && random(8) === 0 ? 1 + random(40) : Number.POSITIVE_INFINITY;
      await this.waitOnce(client, random, this.anyTimeout(random), patienceMs);
    }
  }

  /** The other workers may wait for ever for queues that are empty, or at nodes that hang. */
  private async sweep(client: QueueClient, random: Random): Promise<void> {
    while (this.isPushing) await client.sleep(checkEveryMs);
    while (!this.isOver) {
      const error = await this.waitOnce(client, random, 1, 5000);
      const named = /^MOVED \d+ (\w+):/.exec(error ?? '')?.[1];
      const leader = this.nodes.find((node) => node.id === named && !this.healed.includes(node));
      if (leader === undefined) this.redirects.delete(client);
      else this.redirects.set(client, leader);
    }
  }

  private nodesFor(client: QueueClient): readonly SimNode[] {
    const leader = this.redirects.get(client);
    return leader === undefined ? this.healed : [leader];
  }

  /** Returns the text of the error, if the worker gets one. */
  private async waitOnce(client: QueueClient, random: Random, ms: number, patienceMs: number) {
    const wait = this.newWait(client, random, ms);
    this.open.add(wait);
    const reply = await client.ask(this.nodesFor(client), [wait.take.words], patienceMs);
    this.open.delete(wait);
    if (!isError(reply)) {
      this.answered(client, random, wait, reply);
      return null;
    }
    wait.isAbandoned = hasGivenUp(reply);
    if (this.isRefusal(reply.text)) wait.told = new Map();
    await client.recover();
    return reply.text;
  }

  private async workOnce(client: QueueClient, random: Random): Promise<void> {
    const session = String(await client.insist(() => this.nodes, ['TGCACHE', 'SESSION']));
    for (let number = 1; !this.isOver; number++) {
      const wait = this.newWait(client, random, this.anyTimeout(random), true);
      const command = ['TGCACHE', 'ONCE', session, String(number), ...wait.take.words];
      while (wait.told === null && !this.isOver) {
        wait.connection = client.connect(this.nodes);
        const reply = await client.ask(this.nodes, [command], random(random(4) > 0 ? 1000 : 20));
        if (!isError(reply)) this.answered(client, random, wait, reply);
        // An answer with a job is held, so this one was nil.
        else if (reply.text.startsWith('FORGOTTEN ')) wait.told = new Map();
        else {
          // A refusal says nothing about earlier attempts.
          this.isRefusal(reply.text);
          await client.recover();
        }
      }
    }
  }

  private answered(client: QueueClient, random: Random, wait: Wait, reply: Reply): void {
    this.waits.answered(wait, reply);
    if (this.options.habits.includes('reset') && random(4) === 0) client.close(true);
    else if (this.waits.unblocked.has(wait.connection)) client.close();
  }

  /** Returns false if the command may have taken jobs. Throws if no worker may get this error. */
  private isRefusal(text: string): boolean {
    if (text.startsWith('UNCERTAIN ')) return false;
    if (anyRefusals.test(text) || this.options.refusals?.test(text) === true) return true;
    throw new SimFailure('queues', `a worker got the error ${text}`);
  }

  /** Reads all entries of the streams with XREAD. */
  private async follow(client: QueueClient, random: Random): Promise<void> {
    const lastIds = new Map(queueKinds.streams.keys.map((key) => [key, '0']));
    while (!this.isOver) {
      const [fromMs, timeoutMs] = [this.now, this.anyTimeout(random)];
      const streams = ['STREAMS', ...lastIds.keys(), ...lastIds.values()];
      const reply = await client.ask(this.healed, [['XREAD', 'BLOCK', `${timeoutMs}`, ...streams]]);
      if (isError(reply)) {
        await client.recover();
        continue;
      }
      for (const [key, entries] of (reply ?? []) as [string, string[][]][]) {
        lastIds.set(key, entries.at(-1)![0]!);
      }
      for (const job of jobsIn(reply)) {
        if (this.read.has(job)) throw new SimFailure('queues', `XREAD returned ${job} twice`);
        this.read.add(job);
        this.unread.delete(job);
      }
      const missed = [...this.unread].find(([, addedMs]) => addedMs < fromMs);
      if (missed !== undefined) throw new SimFailure('nil', `XREAD did not return ${missed[0]}`);
      if (reply === null && timeoutMs === 0) {
        throw new SimFailure('nil', 'XREAD got nil without a time-out');
      }
    }
  }

  // The operator

  /** Ends waits, and pushes a job for a killed worker as soon as it has the reply. */
  private async operate(client: QueueClient, random: Random): Promise<void> {
    const producer = new QueueClient(this.wires, random);
    while (this.isPushing) {
      await client.sleep(random(100));
      if (this.open.size === 0) continue;
      const wait = pick(random, [...this.open]);
      const { connection, take } = wait;
      const address = `127.0.0.1:${connection.port}`;
      const ask = (...words: string[]) => client.ask([connection.node], [['CLIENT', ...words]]);
      if (random(3) > 0) {
        if ((await ask('KILL', 'ADDR', address)) !== '1') continue;
        wait.killedMs = this.now;
        const kind = this.kinds.find(({ queues }) => queues.includes(take.queues[0]!))!;
        const push = this.newPush(kind, take.queues[0]!.key, 1);
        await this.push(producer, [push], push.commands);
        producer.close();
      } else {
        const id = new RegExp(`id=(\\d+) addr=${address} `).exec(String(await ask('LIST')))?.[1];
        // Another process of the node would have other clients with the same ids.
        if (id === undefined || client.connection!.isClosed) continue;
        this.waits.unblocked.add(connection);
        await ask('UNBLOCK', id, pick(random, ['TIMEOUT', 'ERROR']));
      }
    }
  }
}
