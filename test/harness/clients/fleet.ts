/**
 * Stock clients that write and read while the leader of their cluster is killed and changed. Each
 * writes keys of its own, once, and reads back what was acknowledged.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { type TestCluster, waitFor } from '../processes/clusters.js';
import { throughElections } from '../processes/elections.js';

export interface StockClient {
  /** Resolves when the write is acknowledged. */
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  close(): unknown;
}

export interface ClientKind {
  readonly name: string;
  /** `port`: of one node; clients that know more of the cluster ask it themselves. */
  readonly connect: (cluster: TestCluster, port: number) => Promise<StockClient> | StockClient;
  /** Errors it hands to the application besides those that are documented. */
  readonly mayFail: RegExp;
}

/** Errors of a change of leader; docs/reference/errors.md says what each promises. */
const documented = /^(UNCERTAIN|TRYAGAIN|CLUSTERDOWN|LOADING) /;
const writesPerPhase = 10;
const readsAtOnce = 50;
/** Clients wait longer and longer between their attempts. */
const patienceMs = 60_000;

class Load {
  readonly acknowledged = new Map<string, string>();
  readonly errors: string[] = [];
  readonly wrongReads: string[] = [];
  /** What its user saw during each change. */
  readonly seen: string[] = [];
  private errorsBefore = 0;
  private longestMs = 0;
  private lastSuccessMs = performance.now();
  private running = true;
  private readonly loop: Promise<void>;

  constructor(
    private readonly kind: ClientKind,
    private readonly client: StockClient,
    private readonly pauseMs: number,
  ) {
    this.loop = this.run();
  }

  async stop(): Promise<void> {
    this.running = false;
    await this.loop;
  }

  /** Records the errors and the longest time without a success since the last call. */
  note(change: string): void {
    const errors = this.errors.slice(this.errorsBefore);
    const kinds = new Set(errors.map((text) => text.replace(/\d+/g, 'N').slice(0, 100)));
    const told = errors.length === 0 ? '' : `, ${errors.length} errors: ${[...kinds].join(' | ')}`;
    this.seen.push(`${change}: ${Math.round(this.longestMs)} ms${told}`);
    this.errorsBefore = this.errors.length;
    this.longestMs = 0;
  }

  /** Returns the acknowledged writes that are missing now. */
  async missing(): Promise<string[]> {
    const all = [...this.acknowledged];
    const lost: string[] = [];
    for (let at = 0; at < all.length; at += readsAtOnce) {
      const some = all.slice(at, at + readsAtOnce);
      const values = await Promise.all(some.map(([key]) => this.client.get(key)));
      lost.push(...some.filter(([, value], index) => values[index] !== value).map(([key]) => key));
    }
    return lost;
  }

  /** Without waiting for the loop: after a failed test it may hang in its client. */
  close(): unknown {
    this.running = false;
    return this.client.close();
  }

  private async run(): Promise<void> {
    for (let count = 0; this.running; count++) {
      const key = `${this.kind.name}:${count}`;
      const value = `value-${count}`;
      if (await this.attempt(() => this.client.set(key, value))) this.acknowledged.set(key, value);
      if (this.acknowledged.has(key)) await this.attempt(() => this.check(key, value));
      await sleep(this.pauseMs);
    }
  }

  private async check(key: string, value: string): Promise<void> {
    const found = await this.client.get(key);
    if (found !== value) this.wrongReads.push(`${key}: ${String(found)}`);
  }

  private async attempt(run: () => Promise<unknown>): Promise<boolean> {
    try {
      await run();
      this.longestMs = Math.max(this.longestMs, performance.now() - this.lastSuccessMs);
      this.lastSuccessMs = performance.now();
      return true;
    } catch (error) {
      this.errors.push(textOf(error));
      return false;
    }
  }
}

/** Some errors have no text, only a kind. */
export function textOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.message === '' ? error.constructor.name : error.message;
}

export class Fleet {
  private readonly loads = new Map<ClientKind, Load>();

  private constructor(private readonly cluster: TestCluster) {}

  /** Plain clients are spread over the nodes, so that some lose theirs and some do not. */
  static async start(
    cluster: TestCluster,
    kinds: readonly ClientKind[],
    pauseMs = 5,
  ): Promise<Fleet> {
    const fleet = new Fleet(cluster);
    for (const [at, kind] of kinds.entries()) {
      const port = cluster.nodes[at % cluster.nodes.length]!.clientPort;
      fleet.loads.set(kind, new Load(kind, await kind.connect(cluster, port), pauseMs));
    }
    return fleet;
  }

  /** All errors so far, each with the name of its client. */
  get errors(): string[] {
    return [...this.loads].flatMap(([{ name }, { errors }]) =>
      errors.map((text) => `${name}: ${text}`),
    );
  }

  throughElections(): Promise<void> {
    return this.through((progress) => throughElections(this.cluster, progress));
  }

  /** `change` happens while the clients write, and may wait for their progress. */
  async through(
    change: (progress: (after: string) => Promise<void>) => Promise<void>,
  ): Promise<void> {
    await change(async (after) => {
      await this.progress();
      for (const load of this.loads.values()) load.note(after);
    });
    for (const load of this.loads.values()) await load.stop();
    await this.cluster.equalDigest();
    for (const [{ name }, load] of this.loads) {
      console.log([`${name}: ${load.acknowledged.size} acknowledged`, ...load.seen].join('\n  '));
    }
  }

  /** Checks the errors and writes of the client of this kind. */
  async judge(kind: ClientKind): Promise<void> {
    const load = this.loads.get(kind)!;
    expect(await load.missing(), 'acknowledged and lost').toEqual([]);
    expect(load.wrongReads).toEqual([]);
    const strange = load.errors.filter(
      (text) => !documented.test(text) && !kind.mayFail.test(text),
    );
    expect(strange).toEqual([]);
  }

  async close(): Promise<void> {
    for (const load of this.loads.values()) await load.close();
  }

  /** Each client goes on: some more writes are acknowledged. */
  private async progress(): Promise<void> {
    const goals = [...this.loads].map(([{ name }, load]) => ({
      name,
      load,
      goal: load.acknowledged.size + writesPerPhase,
    }));
    const behind = () => goals.filter(({ load, goal }) => load.acknowledged.size < goal);
    await waitFor(
      'every client to write on',
      () => {
        if (behind().length === 0) return true;
        const told = behind().map(({ name, load }) => `${name}: ${load.errors.at(-1)}`);
        return Promise.reject(new Error(told.join('; ')));
      },
      patienceMs,
    );
  }
}
