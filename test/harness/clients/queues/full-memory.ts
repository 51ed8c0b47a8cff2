/**
 * Jobs of one library while the memory is full: before its first worker starts, and several times
 * while that one works. Each time the node evicts every key that it may, so nothing is left to the
 * order of eviction.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import { TestCluster, waitFor } from '../../processes/clusters.js';
import { startClient } from '../process-client.js';
import { DoneJobs, pollMs } from './done-jobs.js';
import type { QueueLibrary } from './libraries.js';
import type { QueueOptions } from './queue-run.js';
import { WorkerProcess } from './worker-process.js';

/** The settings that are tried. The manual promises that the first two run each job once. */
export const protections = {
  default: () => ({}),
  prefixes: ({ prefixes }) => ({ 'maxmemory-policy': 'allkeys-tlru', 'keep-prefixes': prefixes }),
  none: () => ({ 'maxmemory-policy': 'allkeys-tlru' }),
} satisfies Record<string, (library: QueueLibrary) => Readonly<Record<string, string>>>;
export type Protection = keyof typeof protections;

export interface FullMemoryResult {
  readonly acknowledged: number;
  readonly lost: readonly string[];
  readonly ranTwice: number;
  /** Keys that the library has created and that neither its prefixes nor `otherKeys` cover. */
  readonly unknownKeys: readonly string[];
  readonly evicted: readonly string[];
}

const rounds = 5;
const jobsPerRound = 12;
const limitBytes = 2 ** 20;
/** A stream with a group, which is never evicted and is larger than the limit. */
const filler = 'filler';
/** Sidekiq needs up to a minute to try a failed job again. */
const quietMs = 90_000;

class FullMemoryRun {
  private readonly done: DoneJobs;
  private readonly acknowledged: string[] = [];
  private readonly created = new Set<string>();
  private readonly evicted = new Set<string>();
  private readonly admin: Redis;
  private readonly events: Redis;
  private readonly producer: ReturnType<typeof startClient>;
  private readonly startWorker: () => WorkerProcess;
  private worker: WorkerProcess | null = null;

  constructor(
    private readonly library: QueueLibrary,
    { host, port }: { host: string; port: number },
    { home, dir }: Pick<QueueOptions, 'home' | 'dir'>,
  ) {
    const { program, script, worker = [program, script, 'worker'] } = library;
    const env = { REDIS_SCHEME: 'redis', JOBS_DIR: dir, JOBS_SERVER: `${host}:${port}` };
    const place = { cwd: home, log: path.join(dir, 'worker.log'), env: { ...process.env, ...env } };
    const file = pathToFileURL(path.join(home, script)).href;
    this.done = new DoneJobs(dir);
    this.admin = new Redis({ host, port });
    this.events = new Redis({ host, port });
    this.producer = startClient(program, file, 'producer', [], env);
    this.startWorker = () => new WorkerProcess(worker, place, false);
  }

  async execute(): Promise<FullMemoryResult> {
    const { library, done, acknowledged } = this;
    await this.prepare();
    // Servers of Socket.IO receive only messages that are added after their start.
    if (library.isBroadcast !== true) {
      await this.addJobs();
      await this.fillMemory();
    }
    this.worker = this.startWorker();
    await waitFor('the worker', () => this.first(), 180_000);
    if (library.kinds.includes('repeated')) await this.producer.ask('repeated');
    for (let round = 0; round < rounds; round++) {
      await this.addJobs();
      // A worker that runs would get errors for its writes, which is not what is tried here.
      this.worker.signal('SIGSTOP');
      await this.addJobs();
      await this.fillMemory();
      this.worker.signal('SIGCONT');
    }
    const lost = () => acknowledged.filter((job) => done.runsOf(job) === 0);
    await done.until(() => lost().length === 0, quietMs);
    const isKnown = (key: string) =>
      library.prefixes.split(' ').some((prefix) => key.startsWith(prefix)) ||
      library.otherKeys?.test(key);
    return {
      acknowledged: acknowledged.length,
      lost: lost(),
      ranTwice: acknowledged.filter((job) => done.runsOf(job) > 1).length,
      unknownKeys: [...this.created].filter((key) => !isKnown(key)),
      evicted: [...this.evicted],
    };
  }

  close(): void {
    this.producer.close();
    this.worker?.kill();
    this.admin.disconnect();
    this.events.disconnect();
  }

  private async prepare(): Promise<void> {
    const { admin, events } = this;
    await admin.xgroup('CREATE', filler, 'group', '$', 'MKSTREAM');
    await admin.xadd(filler, '*', 'text', 'x'.repeat(limitBytes));
    events.on('message', (channel: string, key: string) =>
      (channel.endsWith(':new') ? this.created : this.evicted).add(key),
    );
    await events.subscribe('__keyevent@0__:new', '__keyevent@0__:evicted');
  }

  private async first(): Promise<true | null> {
    await this.producer.ask('first');
    return (await this.done.until(() => this.done.runsOf('first') > 0, 1000)) || null;
  }

  private async addJobs(): Promise<void> {
    const { acknowledged } = this;
    const kinds = this.library.kinds.filter((kind) => kind !== 'repeated');
    for (let nth = 0; nth < jobsPerRound; nth++) {
      const job = `${kinds[nth % kinds.length]}-${acknowledged.length}`;
      await this.producer.ask(job);
      acknowledged.push(job);
    }
  }

  /** Lowers the limit until the node has evicted all keys that it may, and removes it again. */
  private async fillMemory(): Promise<void> {
    const { admin } = this;
    await admin.config('SET', 'maxmemory', limitBytes);
    for (let before = -1, keys = 0; keys !== before; await sleep(pollMs)) {
      // Each entry of the log evicts keys while there are too many.
      await admin.del('nothing');
      [before, keys] = [keys, await admin.dbsize()];
    }
    await admin.config('SET', 'maxmemory', 0);
  }
}

export async function runWithFullMemory(
  library: QueueLibrary,
  protection: Protection,
  places: Pick<QueueOptions, 'home' | 'dir'>,
): Promise<FullMemoryResult> {
  const settings = { ...protections[protection](library), 'notify-keyspace-events': 'Een' };
  const set = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
  const cluster = await TestCluster.start({ nodes: 1, dir: path.join(places.dir, 'nodes'), set });
  const run = new FullMemoryRun(library, cluster.addresses[0]!, places);
  try {
    return await run.execute();
  } finally {
    run.close();
    await cluster.killAll();
  }
}
