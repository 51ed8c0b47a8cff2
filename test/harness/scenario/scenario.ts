/**
 * The virtual time and the network that the clusters of a test file share. Time passes whenever the
 * test waits, so it must wait only for what happens in here. The same test takes the same steps in
 * each run.
 */
import type { Socket, TcpNetConnectOpts } from 'node:net';
import type { Network } from '../../../src/net/sockets.js';
import { Scheduler } from '../sim/scheduler.js';
import { type Endpoint, Wires } from '../sim/wires.js';
import { Story } from './story.js';

/** The region of the test and its clients. Each node is a region of its own. */
export const testRegion = 'test';
/** The time in ms that bytes take between a client and a node. */
export const wireMs = 0.125;
/** Maximum virtual time of one test or hook, in addition to what it lets pass with pass(). */
const testMsMax = 10 * 60_000;
/** Default maximum virtual time in which a condition must become true. */
const conditionMsMax = 60_000;

const realImmediate = setImmediate;

interface Wait {
  readonly holds: () => boolean;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class Scenario {
  readonly scheduler = new Scheduler(Number.POSITIVE_INFINITY);
  readonly wires = new Wires(
    this.scheduler,
    (from, to) => this.delays.get(`${from} ${to}`) ?? wireMs,
  );
  readonly story = new Story(this.scheduler);
  /** The network as the test and its clients see it. */
  readonly network: Network;
  /** The client ports of the first nodes of the clusters that run. */
  readonly basePorts = new Set<number>();
  /** What has ended the scenario, such as an exception in a node. Null while it runs. */
  failure: unknown = null;
  isOver = false;
  private readonly waits = new Set<Wait>();
  private readonly delays = new Map<string, number>();
  private readonly endings: (() => void)[] = [];
  private endsAtMs = testMsMax;
  /** What is due in the process of the clients while it is busy. Null while it is not. */
  private backlog: { readonly timers: (() => void)[]; readonly input: (() => void)[] } | null =
    null;
  private readonly endpoint: Endpoint = {
    region: testRegion,
    enter: (run) => (this.backlog === null ? run() : void this.backlog.input.push(run)),
  };

  constructor() {
    this.network = this.wires.networkOf(this.endpoint);
    this.wires.onSent = (socket, bytes) => this.story.sent(socket, bytes);
    this.run().catch((error: unknown) => this.fail(error));
  }

  private async run(): Promise<void> {
    const { scheduler } = this;
    while (!this.isOver) {
      // The test continues until it waits again.
      await new Promise((resolve) => realImmediate(resolve));
      const { endsAtMs } = this;
      const isStopped = await scheduler.run(endsAtMs, () => this.isOver || this.endWaits());
      if (!isStopped && endsAtMs === this.endsAtMs) {
        throw new Error(
          `the test has waited for ${testMsMax / 60_000} minutes of virtual time: either for ` +
            'something that never happens, or for a real file, socket or timer',
        );
      }
    }
  }

  /** Returns true if the test has waited for a condition that now holds. */
  private endWaits(): boolean {
    const before = this.waits.size;
    for (const wait of this.waits) {
      try {
        if (!wait.holds()) continue;
        wait.resolve();
      } catch (error) {
        wait.reject(error);
      }
      this.waits.delete(wait);
    }
    return this.waits.size < before;
  }

  /** Makes everything that the test may be waiting for fail with this error. */
  private fail(error: unknown): void {
    this.failure = error;
    this.story.tell(`the scenario fails: ${String(error)}`);
    for (const wait of this.waits) wait.reject(error);
    for (const socket of [...this.wires.sockets]) {
      if (socket.endpoint === this.endpoint) socket.on('error', () => {}).destroy(error as Error);
    }
    this.end();
  }

  end(): void {
    this.isOver = true;
    this.waits.clear();
    for (const run of this.endings.splice(0)) run();
  }

  onEnd(run: () => void): void {
    this.endings.push(run);
  }

  /** Sets the time that bytes of clients and links take between two regions, in each direction. */
  setDistance(one: string, other: string, ms: number): void {
    this.delays.set(`${one} ${other}`, ms).set(`${other} ${one}`, ms);
  }

  /** Runs a timer of the clients now, or when they are no longer busy. */
  runTimer(run: () => void): void {
    if (this.backlog === null) run();
    else this.backlog.timers.push(run);
    this.scheduler.settled();
  }

  /**
   * Lets time pass as if the process of the clients were computing. Afterwards, as in Node.js, its
   * timers run before it reads what has arrived.
   */
  async keepClientsBusy(ms: number): Promise<void> {
    const backlog = { timers: [] as (() => void)[], input: [] as (() => void)[] };
    this.backlog = backlog;
    await this.pass(ms);
    this.backlog = null;
    for (const run of backlog.timers) this.scheduler.after(0, () => this.runTimer(run));
    for (const run of backlog.input) this.scheduler.after(0, run);
  }

  /** Called when a test begins or ends. */
  renewPatience(): void {
    this.endsAtMs = Math.max(this.endsAtMs, this.scheduler.now + testMsMax);
  }

  until(holds: () => boolean, withinMs: number): Promise<void> {
    if (this.failure !== null) return Promise.reject(this.failure);
    const dueMs = this.scheduler.now + withinMs;
    const late = new Error(`not within ${withinMs} ms of virtual time: ${holds}`);
    const holdsInTime = () => {
      if (holds()) return true;
      if (this.scheduler.now > dueMs) throw late;
      return false;
    };
    return new Promise((resolve, reject) => {
      this.waits.add({ holds: holdsInTime, resolve, reject });
      this.scheduler.settled();
    });
  }

  pass(ms: number): Promise<void> {
    let isDue = false;
    this.scheduler.after(ms, () => {
      isDue = true;
    });
    if (ms >= 1000) this.endsAtMs = Math.max(this.endsAtMs, this.scheduler.now + ms + testMsMax);
    return this.until(() => isDue, Number.POSITIVE_INFINITY);
  }
}

let current: Scenario | null = null;

/** Returns the scenario that runs, and begins one if there is none. */
export function scenario(): Scenario {
  if (current === null || current.isOver) current = new Scenario();
  return current;
}

/** Returns the newest scenario, which may be over, or null if the file has had none. */
export function newestScenario(): Scenario | null {
  return current;
}

export function forgetScenario(): void {
  current?.end();
  current = null;
}

function running(): Scenario {
  if (current?.isOver === false) return current;
  throw current?.failure ?? new Error('no scenario runs: call startCluster() first');
}

/** Returns the virtual time in ms since the start of the scenario. */
export function now(): number {
  return running().scheduler.now;
}

/** Lets exactly this much virtual time pass. */
export function pass(ms: number): Promise<void> {
  return running().pass(ms);
}

/** Lets time pass until the condition holds. It is checked after each event. */
export function until(holds: () => boolean, withinMs = conditionMsMax): Promise<void> {
  return running().until(holds, withinMs);
}

/**
 * Repeats a probe that may ask the nodes, until it returns something other than null or false. Its
 * errors count as null, and the last one is reported if the time is over.
 */
export async function waitFor<T>(
  what: string,
  probe: () => Promise<T | null | false> | T | null | false,
  withinMs = conditionMsMax,
): Promise<T> {
  const begunMs = now();
  let last: unknown = 'the condition never held';
  for (;;) {
    try {
      const found = await probe();
      if (found !== null && found !== false) return found;
    } catch (error) {
      last = error;
    }
    const waitedMs = now() - begunMs;
    if (waitedMs > withinMs) throw new Error(`waited ${withinMs} ms for ${what}: ${String(last)}`);
    await pass(Math.min(Math.max(waitedMs / 10, 1), 100));
  }
}

/** Opens a connection in the scenario, like connect() of node:net. */
export function dial(options: TcpNetConnectOpts): Socket {
  return running().network.connect(options);
}
