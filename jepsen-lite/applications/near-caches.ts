/**
 * The `near-caches` workload checks that client-side caches never return a value that is staler
 * than promised. Application processes, each with a near cache and a replica, read keys that other
 * clients write, delete and let expire. On top of the nemesis's faults, the workload freezes and
 * breaks the applications' connections, and pauses their processes.
 */

import { type ChildProcess, fork } from 'node:child_process';
import { compiled } from '../../test/harness/processes/shared/compiled.js';
import type { Fault } from '../../test/harness/processes/shared/near-cache-faults.js';
import { waitFor } from '../../test/harness/processes/shared/wait-for.js';
import type { Client } from '../client.js';
import { pause } from '../client.js';
import { Recorder } from '../recorder.js';
import { closeAll, makeClients, type Workload, type WorkloadContext } from '../workload.js';
import type { Orders, Report } from './application.js';
import { ClientRelay } from './client-relay.js';
import { type Given, tooOld } from './staleness.js';

/** The near caches' `maxStaleness`: how stale a value they may return. */
const promiseMs = 1000;
const clientKinds = ['connect', 'node-redis', 'ioredis'] as const;
const keysPerWriter = 4;
const writersCount = 3;
/**
 * The longest freeze or pause. It exceeds `promiseMs`, so a cache that failed to notice a silent
 * connection would return values that are too stale.
 */
const faultMsMax = 2000;

export interface NearCachesOptions {
  /** A deliberate bug to plant in the near caches, to show that the workload detects it. */
  readonly fault?: Fault;
  /**
   * True if the keys don't all fit in the cluster's memory, so any key may be evicted at any time.
   */
  readonly evicts?: true;
}

export function nearCaches(options: NearCachesOptions = {}) {
  return (context: WorkloadContext): Workload => new NearCaches(context, options);
}

class NearCaches implements Workload {
  readonly name = 'near-caches';
  readonly steps: readonly (() => Promise<void>)[];
  private readonly written = new Recorder();
  private readonly writers: readonly Client[];
  private readonly prefix: string;
  private readonly relays: ClientRelay[] = [];
  private readonly applications: ChildProcess[] = [];
  private reads = 0;
  private version = 0;

  constructor(
    private readonly context: WorkloadContext,
    private readonly options: NearCachesOptions,
  ) {
    this.prefix = `near:${context.phase}:`;
    this.writers = makeClients(context, writersCount, { history: this.written });
    const writes = this.writers.map((writer, at) => () => this.write(writer, at));
    this.steps = [...writes, () => this.injectFault()];
  }

  async prepare(): Promise<void> {
    const { cluster } = this.context;
    // Maps each node's address to the relay through which the applications reach it.
    const ways: Record<string, { host: string; port: number }> = {};
    for (const id of cluster.ids) {
      const target = cluster.address(id);
      const relay = await ClientRelay.start(target);
      this.relays.push(relay);
      ways[`${target.host}:${target.port}`] = { host: '127.0.0.1', port: relay.port };
    }
    const keys = this.writers.flatMap((_, writer) => this.keysOf(writer));
    const { fault = null, evicts = false } = this.options;
    const orders = { ways, prefix: this.prefix, keys, promiseMs, fault, evicts };
    // One kind of client, chosen at random, is left out of this phase.
    const left = this.context.random.next() % clientKinds.length;
    const kinds = clientKinds.filter((_, at) => at !== left);
    try {
      // Write a few keys first, because an application only reports that it is ready once it has
      // cached a value.
      for (const [at, writer] of this.writers.entries()) {
        const key = this.prefix + this.keysOf(at)[0]!;
        await waitFor(`a write of ${key}`, async () => (await this.set(writer, key)) || null);
      }
      await Promise.all(kinds.map((client) => this.begin({ ...orders, client })));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  unrecorded(): number {
    return this.written.operations.length + this.reads;
  }

  async check(): Promise<readonly string[]> {
    this.calm();
    const reports = await Promise.all(this.applications.map(ask));
    const toOwnClock = clockDifference();
    // `given` lists the values that an application read, and `unseen` its own writes that its next
    // read didn't reflect.
    return reports.flatMap(({ given, hits, misses, errors, unseen }, at) => {
      this.reads += given.length;
      const own = given.map((each) => asOf(each, toOwnClock, this.prefix));
      // tooOld() describes reads that returned a value that was staler than promised.
      const problems = tooOld(this.written.operations, own, this.options.evicts === true);
      if (hits === 0) problems.push(`nothing was near: ${misses} misses, ${errors.join('; ')}`);
      problems.push(...unseen.slice(0, 1));
      return problems.map((problem) => `application ${at}: ${problem}`);
    });
  }

  close(): void {
    closeAll(this.writers);
    for (const relay of this.relays) relay.close();
    for (const application of this.applications) application.kill('SIGKILL');
  }

  private keysOf(writer: number): string[] {
    return Array.from({ length: keysPerWriter }, (_, at) => `${writer}:${at}`);
  }

  private async begin(orders: Orders): Promise<void> {
    const program = compiled('jepsen-lite/applications/application.js');
    const application = fork(program, [JSON.stringify(orders)]);
    this.applications.push(application);
    await new Promise<void>((resolve, reject) => {
      application.once('message', () => resolve());
      application.once('exit', (code) => reject(new Error(`an application ended with ${code}`)));
    });
  }

  /** Returns true if the write was acknowledged. */
  private async set(writer: Client, key: string): Promise<boolean> {
    const version = String(++this.version);
    return (await writer.command(key, 'write', version, ['SET', key, version]))?.st === 'ok';
  }

  /**
   * Runs one random operation on one of the writer's own keys. The first half of these keys are
   * never deleted and never expire.
   */
  private async write(writer: Client, at: number): Promise<void> {
    const { random } = this.context;
    const keys = this.keysOf(at);
    const nth = random.next() % keys.length;
    const key = this.prefix + keys[nth]!;
    // A read by the writer shows when a key has expired or been evicted. It is recorded as `look`,
    // and a write with a TTL as `expiring`. These two aren't in the README's history format,
    // because tooOld() checks this workload instead of the linearizability checker.
    if (random.next() % 4 === 0) {
      await writer.command(key, 'look', undefined, ['GET', key]);
      return;
    }
    const dice = nth < keysPerWriter / 2 ? 0 : random.next() % 4;
    if (dice < 2) await this.set(writer, key);
    else if (dice === 2) await writer.command(key, 'del', undefined, ['DEL', key]);
    else {
      const version = String(++this.version);
      const life = String(20 + (random.next() % 500));
      await writer.command(key, 'expiring', version, ['SET', key, version, 'PX', life]);
    }
  }

  /**
   * Injects one fault into a random relay or application. These faults never overlap, so the other
   * relays always provide a route to the cluster.
   */
  private async injectFault(): Promise<void> {
    const { random } = this.context;
    const relay = this.relays[random.next() % this.relays.length]!;
    const application = this.applications[random.next() % this.applications.length]!;
    const ms = random.next() % faultMsMax;
    switch (random.next() % 4) {
      case 0:
        relay.cut();
        break;
      case 1:
        relay.freeze();
        await pause(ms);
        relay.thaw();
        break;
      case 2:
        relay.freeze();
        await pause(ms);
        relay.cut();
        relay.thaw();
        break;
      default:
        application.kill('SIGSTOP');
        await pause(ms);
        application.kill('SIGCONT');
    }
    await pause(random.next() % 500);
  }

  /** Ends any fault that this workload has injected. */
  private calm(): void {
    for (const relay of this.relays) relay.thaw();
    for (const application of this.applications) application.kill('SIGCONT');
  }
}

function ask(application: ChildProcess): Promise<Report> {
  return new Promise((resolve, reject) => {
    application.once('message', (report) => resolve(report as Report));
    application.once('exit', (code) => reject(new Error(`an application ended with ${code}`)));
    application.send('report');
  });
}

/**
 * Returns the offset in ns that converts the machine's clock, which the applications use, to the
 * recorder's clock. It takes 100 samples and uses the fastest, which is the most accurate.
 */
function clockDifference(): number {
  const looks = Array.from({ length: 100 }, () => {
    const before = Recorder.now();
    const machine = Number(process.hrtime.bigint());
    return { difference: before - machine, took: Recorder.now() - before };
  });
  return looks.reduce((best, look) => (look.took < best.took ? look : best)).difference;
}

/** Converts an application's read to the recorder's clock and to the key's full name. */
function asOf(given: Given, difference: number, prefix: string): Given {
  return {
    ...given,
    key: prefix + given.key,
    askedAt: given.askedAt + difference,
    givenAt: given.givenAt + difference,
  };
}
