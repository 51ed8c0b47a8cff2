/** Jobs of one library while the leader moves, is killed, and all nodes restart one by one. */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { waitFor } from '../../processes/clusters.js';
import { throughElections, throughRestarts } from '../../processes/elections.js';
import { type Deployment, deploy } from '../deployment.js';
import { startClient } from '../process-client.js';
import { DoneJobs, pollMs } from './done-jobs.js';
import type { QueueLibrary } from './libraries.js';
import { startProxy } from './proxy.js';
import { WorkerProcess } from './worker-process.js';

export interface QueueResult {
  readonly acknowledged: number;
  /** Acknowledged jobs that were not run. */
  readonly lost: readonly string[];
  /** Number of jobs that were run more than once. */
  readonly ranTwice: number;
  /** Errors of producers whose job was not acknowledged, with their number. */
  readonly refused: ReadonlyMap<string, number>;
  readonly endedWorkers: number;
  /** False if the library has repeated jobs and stopped adding them. */
  readonly isRepeating: boolean;
  /** Whether another worker ran the job of a killed one; null if none was killed. */
  readonly survivesWorker: boolean | null;
}

/** How often `throughElections` and `throughRestarts` wait for progress. */
const phases = 7;
/** Producers wait while more jobs than these are not done. */
const backlogMax = 300;
/** Time limit for the first job in ms. */
const startMs = 180_000;

class QueueRun {
  private readonly done: DoneJobs;
  private readonly acknowledged = new Set<string>();
  private readonly refused = new Map<string, number>();
  private readonly workers: readonly WorkerProcess[];
  private readonly producers: readonly ReturnType<typeof startClient>[];
  private readonly runsPerJob: number;
  private isOver = false;

  constructor(
    private readonly library: QueueLibrary,
    private readonly nodes: Deployment,
    servers: readonly string[],
    home: string,
    dir: string,
  ) {
    const { program, script, worker = [program, script, 'worker'], isBroadcast } = library;
    const file = pathToFileURL(path.join(home, script)).href;
    const shared = { ...nodes.env, JOBS_DIR: dir };
    const environments = servers.map((server) => ({ ...shared, JOBS_SERVER: server }));
    this.done = new DoneJobs(dir);
    this.workers = environments.map((env, at) => {
      const log = path.join(dir, `worker${at + 1}.log`);
      const place = { cwd: home, log, env: { ...process.env, ...env } };
      return new WorkerProcess(worker, place, library.endsBecause !== undefined);
    });
    this.producers = environments.map((env) => startClient(program, file, 'producer', [], env));
    this.runsPerJob = isBroadcast === true ? this.workers.length : 1;
  }

  async execute(jobs: number, killsWorker: boolean): Promise<QueueResult> {
    const { done, acknowledged } = this;
    await waitFor('the workers', () => this.first(), startMs);
    const repeats = this.library.kinds.includes('repeated');
    if (repeats) await this.add('repeated');
    const producing = this.producers.map((_, at) => this.produce(at));
    const progress = async () => {
      const goal = done.size + jobs / phases;
      if (!(await done.until(() => done.size >= goal))) throw new Error('the workers hang');
    };
    await throughElections(this.nodes.cluster, progress);
    await throughRestarts(this.nodes.cluster, progress);
    this.isOver = true;
    await Promise.all(producing);
    await done.until(() => ![...acknowledged].some((job) => this.isMissing(job)));
    const repeated = done.runsOf('repeated') + 2;
    const isRepeating = !repeats || (await done.until(() => done.runsOf('repeated') >= repeated));
    return {
      acknowledged: acknowledged.size,
      lost: [...acknowledged].filter((job) => this.isMissing(job)),
      ranTwice: [...acknowledged].filter((job) => done.runsOf(job) > this.runsPerJob).length,
      refused: this.refused,
      endedWorkers: this.workers.reduce((sum, { ends }) => sum + ends, 0),
      isRepeating,
      survivesWorker: killsWorker ? await this.killWorker() : null,
    };
  }

  close(): void {
    this.isOver = true;
    for (const producer of this.producers) producer.close();
    for (const worker of this.workers) worker.kill();
  }

  private add(job: string, at = 0): Promise<unknown> {
    return this.producers[at]!.ask(job);
  }

  /** Servers of Socket.IO receive only messages that are added after their start. */
  private async first(): Promise<true | null> {
    await this.add('first');
    return (await this.done.until(() => !this.isMissing('first'), 1000)) || null;
  }

  private isMissing(job: string): boolean {
    return this.done.runsOf(job) < this.runsPerJob;
  }

  private async produce(at: number): Promise<void> {
    const kinds = this.library.kinds.filter((kind) => kind !== 'repeated');
    for (let nth = 0; !this.isOver; nth++) {
      const job = `${kinds[nth % kinds.length]}-${at}-${nth}`;
      try {
        await this.add(job, at);
        this.acknowledged.add(job);
      } catch (error) {
        const text = String(error).replace(/\d+/g, 'N');
        this.refused.set(text, (this.refused.get(text) ?? 0) + 1);
        await sleep(pollMs);
      }
      while (!this.isOver && this.acknowledged.size - this.done.size > backlogMax) {
        await sleep(pollMs);
      }
    }
  }

  private async killWorker(): Promise<boolean> {
    await this.add('killing');
    return this.done.until(() => !this.isMissing('killing'));
  }
}

export interface QueueOptions {
  readonly jobs: number;
  /** True if a worker is killed at the end while it runs a job. */
  readonly killsWorker: boolean;
  /** True if each worker only knows one node. Otherwise a proxy leads it to one that runs. */
  readonly isDirect: boolean;
  readonly hasTls: boolean;
  /** The folder with the programs and packages. */
  readonly home: string;
  /** An empty folder for logs. */
  readonly dir: string;
}

export async function runQueue(
  library: QueueLibrary,
  { jobs, killsWorker, isDirect, hasTls, home, dir }: QueueOptions,
): Promise<QueueResult> {
  const deployment = await deploy(hasTls ? 'rediss' : 'redis', dir);
  const { cluster, addresses } = deployment;
  const nodes = addresses.map((node, at) => ({ ...node, checkPort: cluster.addresses[at]!.port }));
  const servers = nodes.map((node, at) =>
    isDirect ? `${node.host}:${node.port}` : startProxy([...nodes.slice(at), ...nodes]),
  );
  const run = new QueueRun(library, deployment, await Promise.all(servers), home, dir);
  try {
    return await run.execute(jobs, killsWorker);
  } finally {
    run.close();
    await cluster.killAll();
  }
}
