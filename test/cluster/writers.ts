/**
 * Clients that write while nodes come and go. Each key is written once, with a value of its own.
 * What was acknowledged is remembered, so that a test can look for it at the end.
 */
import { type Client, type Cluster, now, pass, until } from '../harness/scenario/index.js';

/** A long run writes more keys than a function call can take as arguments. */
const keysPerRead = 10_000;

export class Writers {
  readonly acknowledged = new Map<string, string>();
  /** When the newest acknowledged write was sent. */
  private lastSentMs = 0;
  private isRunning = true;
  private readonly loops: Promise<void>[];

  /** Each connection pauses for `pauseMs` after a write. */
  constructor(
    private readonly cluster: Cluster,
    connections: number,
    private readonly pauseMs = 0,
  ) {
    this.loops = Array.from({ length: connections }, (_, at) => this.write(at));
  }

  /** Waits until this many more writes are acknowledged. */
  more(writes: number): Promise<void> {
    const enough = this.acknowledged.size + writes;
    return until(() => this.acknowledged.size >= enough);
  }

  /** Returns the time in ms until a write that is sent from now on is acknowledged. */
  async gap(): Promise<number> {
    const fromMs = now();
    await until(() => this.lastSentMs > fromMs);
    return now() - fromMs;
  }

  async stop(): Promise<void> {
    this.isRunning = false;
    await Promise.all(this.loops);
  }

  /** Returns the acknowledged writes that the leader does not have. */
  async missing(): Promise<string[]> {
    const keys = [...this.acknowledged.keys()];
    const leader = await this.cluster.ready();
    const values: string[] = [];
    for (let at = 0; at < keys.length; at += keysPerRead) {
      const batch = keys.slice(at, at + keysPerRead);
      values.push(...((await leader.command('MGET', ...batch)) as string[]));
    }
    return keys.filter((key, at) => values[at] !== this.acknowledged.get(key));
  }

  private async write(writer: number): Promise<void> {
    const { nodes, scenario } = this.cluster;
    let client: Client | null = null;
    for (let count = 0, at = writer; this.isRunning && !scenario.isOver; count++) {
      const [key, value] = [`w${writer}:${count}`, `${count}-${writer}`];
      const sentMs = now();
      // A node that is down, or whose connection breaks, is left for the next one.
      client ??= await nodes[at++ % nodes.length]!.connect().catch(() => null);
      const reply = await client?.reply('SET', key, value).catch(() => null);
      if (reply === 'OK') {
        this.acknowledged.set(key, value);
        this.lastSentMs = Math.max(this.lastSentMs, sentMs);
      } else if (client?.closed === true) client = null;
      if (this.pauseMs > 0 && !scenario.isOver) await pass(this.pauseMs);
    }
    client?.close();
  }
}
