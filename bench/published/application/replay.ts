/**
 * The application: it serves a trace at a fixed rate from its caches and an imitated database. Each
 * run draws the same instance, change and time of the database for a request.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Prng } from '../../../src/statemachine/api/bytes.js';

export interface Row {
  readonly version: number;
  readonly text: string;
}

export interface Instance {
  get(key: string, load: () => Promise<Row>): Promise<Row>;
  invalidate(key: string): Promise<unknown>;
  close(): Promise<unknown>;
}

export interface Served {
  readonly waitsMs: number[];
  loads: number;
  stale: number;
}

export const database = { usualMs: 5, slowMs: 100, slowShare: 0.05, changeShare: 0.02 } as const;
/** A read is stale if it lacks a change whose invalidation was acknowledged this long before. */
const staleAfterMs = 1000;
/** Above this, requests begin late, which shows in the reached rate and not in their waits. */
const inFlightMax = 100;
const text = 'x'.repeat(1900);

export class Application {
  private readonly prng = new Prng();
  private readonly versions = new Map<string, number>();
  private readonly invalidations = new Map<string, { version: number; atMs: number }[]>();

  constructor(
    private readonly instances: readonly Instance[],
    private readonly onError: (error: unknown) => void,
  ) {
    // The generated trace has the seed 0, and the draws must not depend on its keys.
    this.prng.seed(1);
  }

  async serve(keys: readonly string[], rate: number): Promise<Served> {
    const served: Served = { waitsMs: [], loads: 0, stale: 0 };
    const startMs = performance.now();
    let inFlight = 0;
    for (const [at, key] of keys.entries()) {
      const dueMs = startMs + (at * 1000) / rate;
      while (performance.now() < dueMs || inFlight >= inFlightMax) await sleep(1);
      const instance = this.instances[this.prng.next() % this.instances.length]!;
      const isChange = this.draw(database.changeShare);
      const request = isChange ? this.change(instance, key) : this.read(instance, key, served);
      inFlight++;
      void request.catch(this.onError).then(() => inFlight--);
    }
    while (inFlight > 0) await sleep(1);
    return served;
  }

  private draw(share: number): boolean {
    return this.prng.next() < share * 2 ** 32;
  }

  private async change(instance: Instance, key: string): Promise<void> {
    const version = (this.versions.get(key) ?? 0) + 1;
    this.versions.set(key, version);
    await instance.invalidate(key);
    const earlier = this.invalidations.get(key) ?? [];
    this.invalidations.set(key, [...earlier, { version, atMs: performance.now() }]);
  }

  private async read(instance: Instance, key: string, served: Served): Promise<void> {
    const loadMs = this.draw(database.slowShare) ? database.slowMs : database.usualMs;
    const startMs = performance.now();
    const row = await instance.get(key, () => {
      served.loads++;
      return sleep(loadMs, { version: this.versions.get(key) ?? 0, text });
    });
    served.waitsMs.push(performance.now() - startMs);
    const missed = this.invalidations.get(key)?.find(({ version }) => version > row.version);
    if (missed !== undefined && missed.atMs < startMs - staleAfterMs) served.stale++;
  }
}
