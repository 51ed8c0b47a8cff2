/**
 * The `queues` workload checks job delivery. Producers push jobs, workers wait for them with BLPOP
 * on all nodes, and `JobHistory` checks the deliveries.
 */
import { Client } from './client.js';
import { type Disturbance, JobHistory } from './job-history.js';
import { Recorder } from './recorder.js';
import { closeAll, makeClients, type Workload, type WorkloadContext } from './workload.js';

const producersCount = 3;
const workersCount = 5;
const queuesCount = 2;
/** The most jobs that one RPUSH adds. */
const jobsMax = 3;
/** The BLPOP timeout in seconds. Workers call BLPOP in a loop, as in most queue libraries. */
const timeout = '0.5';
/**
 * How long a worker waits for BLPOP's reply. This is long, because a worker that timed out and
 * disconnected could lose a job that was already on its way to it.
 */
const workerTimeoutMs = 120_000;
/**
 * A job may be delivered twice during a fault, and for this long before and after it. Real nodes on
 * a busy machine need a wider margin than simulated ones.
 */
const settleMs = 3000;
/** How long to wait for the remaining jobs to be delivered once all nodes agree. */
const lastJobsMsMax = 30_000;

export const queues = (context: WorkloadContext): Workload => new Queues(context);

class Queues implements Workload {
  readonly name = 'queues';
  readonly steps: Workload['steps'];
  private readonly producers: readonly Client[];
  private readonly workers: readonly Client[];
  private readonly queues: readonly string[];
  private readonly jobs = new JobHistory(settleMs);
  private readonly beganMs = performance.now();
  /** When each node was first lost, paused or cut off. */
  private readonly disturbedMs = new Map<string, number>();
  /** The Raft term at the start of the phase. */
  private term = 0;
  private pushes = 0;

  constructor(private readonly context: WorkloadContext) {
    const { cluster, phase, forward } = context;
    // The linearizability checker doesn't cover queues, so the clients get a throwaway history.
    const options = { ...context, history: new Recorder() };
    this.producers = makeClients(options, producersCount);
    this.workers = Array.from({ length: workersCount }, (_, at) => {
      const home = cluster.ids[at % cluster.ids.length]!;
      // A worker connects to its `home` node first, and stays there if nodes forward writes.
      const own = { home, stays: forward, readonly: false, timeoutMs: workerTimeoutMs };
      return new Client({ ...options, ...own });
    });
    this.queues = Array.from({ length: queuesCount }, (_, at) => `queue:${phase}:${at}`);
    this.steps = [
      ...this.producers.map((client) => () => this.push(client)),
      ...this.workers.map((client) => () => this.work(client)),
    ];
    // The harness calls this when a node is lost, paused or cut off.
    cluster.onDisturbed = (id) => {
      if (!this.disturbedMs.has(id)) this.disturbedMs.set(id, performance.now());
    };
  }

  async prepare(): Promise<void> {
    this.term = await this.termNow();
  }

  private async termNow(): Promise<number> {
    const { cluster } = this.context;
    return Number((await cluster.raft(await cluster.leader())).get('term'));
  }

  private async push(client: Client): Promise<void> {
    if (!(await client.connect())) return;
    const { random, phase } = this.context;
    const nth = this.pushes++;
    const queue = this.queues[random.next() % queuesCount]!;
    const length = 1 + (random.next() % jobsMax);
    const jobs = Array.from({ length }, (_, at) => `${phase}-${nth}-${at}`);
    const fromMs = performance.now();
    const outcome = await client.exchange([['RPUSH', queue, ...jobs]]);
    if (outcome.kind !== 'done') return;
    this.jobs.acknowledged(queue, jobs, { fromMs, untilMs: performance.now() });
  }

  private async work(client: Client): Promise<void> {
    if (!(await client.connect())) return;
    const { node } = client;
    const fromMs = performance.now();
    const isReversed = this.context.random.next() % 2 === 0;
    const queues = isReversed ? [...this.queues].reverse() : this.queues;
    const outcome = await client.exchange([['BLPOP', ...queues, timeout]]);
    const reply = outcome.kind === 'done' ? outcome.replies[0] : null;
    if (!Array.isArray(reply)) return;
    this.jobs.delivered(String(reply[1]), node, { fromMs, untilMs: performance.now() });
  }

  async finish(): Promise<void> {
    const untilMs = performance.now() + lastJobsMsMax;
    do {
      await Promise.all(this.workers.map((client) => this.work(client)));
    } while (this.jobs.missing().length > 0 && performance.now() < untilMs);
  }

  unrecorded(): number {
    return this.pushes + this.jobs.size;
  }

  measurements(): readonly string[] {
    return [`queues: ${this.jobs.size} jobs, ${this.jobs.repeated} reached two workers`];
  }

  async check(): Promise<readonly string[]> {
    const lost = this.jobs.missing().map((job) => `${job} was acknowledged and reached no worker`);
    return [...lost, ...this.jobs.problems(await this.disturbances())];
  }

  /**
   * Returns this phase's faults. If the term has changed, the leader is assumed to have been
   * affected for the whole phase. That disturbance applies to every node's deliveries, so its
   * `node` is empty.
   */
  private async disturbances(): Promise<Disturbance[]> {
    const untilMs = performance.now();
    const all = [...this.disturbedMs].map(([node, fromMs]) => {
      return { node, isLeader: false, fromMs, untilMs };
    });
    if ((await this.termNow()) === this.term) return all;
    return [...all, { node: '', isLeader: true, fromMs: this.beganMs, untilMs }];
  }

  close(): void {
    closeAll([...this.producers, ...this.workers]);
  }
}
