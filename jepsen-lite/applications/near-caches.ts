/**
 * The workload `near-caches`: instances of an application, each a process with a near cache and a
 * replica, read keys that others write, delete and let expire. Their connections are paused and
 * broken, and the instances are stopped, in addition to the faults of the nodes. No value that they
 * receive may be older than promised.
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

const promiseMs = 1000;
const clientKinds = ['connect', 'node-redis', 'ioredis'] as const;
const keysPerWriter = 4;
const writersCount = 3;
/** Long enough for cached values to become too old if connections were not checked. */
const troubleMsMax = 2000;

export interface NearCachesOptions {
  readonly fault?: Fault;
  /** True if the cluster has no space for all keys, so that any may be evicted at any time. */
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
    this.steps = [...writes, () => this.trouble()];
  }

  async prepare(): Promise<void> {
    const { cluster } = this.context;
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
    const left = this.context.random.next() % clientKinds.length;
    const kinds = clientKinds.filter((_, at) => at !== left);
    try {
      // The applications are ready once they hold one of these values.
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
    return reports.flatMap(({ given, hits, misses, errors, unseen }, at) => {
      this.reads += given.length;
      const own = given.map((each) => asOf(each, toOwnClock, this.prefix));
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

  /** Each writer has its own keys, and the first of them are never deleted. */
  private async write(writer: Client, at: number): Promise<void> {
    const { random } = this.context;
    const keys = this.keysOf(at);
    const nth = random.next() % keys.length;
    const key = this.prefix + keys[nth]!;
    // The writer learns only from a read that a key did not exist.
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

  /** One after the other, so that there is always a way to the cluster. */
  private async trouble(): Promise<void> {
    const { random } = this.context;
    const relay = this.relays[random.next() % this.relays.length]!;
    const application = this.applications[random.next() % this.applications.length]!;
    const ms = random.next() % troubleMsMax;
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

/** From the clock of the machine to that of the recorder, in ns; the closest of some looks. */
function clockDifference(): number {
  const looks = Array.from({ length: 100 }, () => {
    const before = Recorder.now();
    const machine = Number(process.hrtime.bigint());
    return { difference: before - machine, took: Recorder.now() - before };
  });
  return looks.reduce((best, look) => (look.took < best.took ? look : best)).difference;
}

function asOf(given: Given, difference: number, prefix: string): Given {
  return {
    ...given,
    key: prefix + given.key,
    askedAt: given.askedAt + difference,
    givenAt: given.givenAt + difference,
  };
}
