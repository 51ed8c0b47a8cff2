/** Clients that keep writing during faults, and later check every write that was acknowledged. */

import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { eventually } from './guest.js';

export interface Server {
  readonly host: string;
  readonly port: number;
  readonly password: string;
  readonly tls?: { readonly ca: string };
}

export interface LedgerOptions {
  /** Value sizes in bytes, which each writer uses in turn. */
  readonly sizes?: readonly number[];
  /** The pause after each write. It leaves an emulated guest time for other work. */
  readonly pauseMs?: number;
  /** Returns the moment to record with an acknowledgement, such as a position in a disk's log. */
  readonly now?: () => number;
}

interface Writer {
  /** The key of the list to which it appends the number of each write. */
  readonly list: string;
  readonly server: Server;
  sent: number;
  readonly acknowledged: { readonly number: number; readonly at: number }[];
}

export interface Damage {
  lost: number;
  duplicated: number;
  /** Keys whose value isn't the one from their last write in the list. */
  wrong: number;
}

export const noDamage: Damage = { lost: 0, duplicated: 0, wrong: 0 };
const keysPerWriter = 11;

/** Runs `use` on a connection that never reconnects or repeats a command. */
export async function withServer<T>(server: Server, use: (redis: Redis) => Promise<T>): Promise<T> {
  const options = { lazyConnect: true, retryStrategy: () => null, enableReadyCheck: false };
  const redis = new Redis({ ...server, ...options, socketTimeout: 180_000 });
  // The connection attempt or the pending command fails too.
  redis.on('error', () => {});
  try {
    await redis.connect();
    return await use(redis);
  } finally {
    redis.disconnect();
  }
}

/** Waits until a server answers reads. */
export async function untilServing(server: Server): Promise<void> {
  const read = () => withServer(server, (redis) => redis.exists('anything'));
  await eventually(`${server.host}:${server.port} to serve`, read);
}

export class Ledger {
  private readonly writers: Writer[];
  private isWriting = false;
  private lastError: unknown = null;

  /** There is one writer per entry in `servers`. */
  constructor(
    servers: readonly Server[],
    private readonly options: LedgerOptions = {},
  ) {
    this.writers = servers.map((server, at) => ({
      list: `ledger:{${at}}`,
      server,
      sent: 0,
      acknowledged: [],
    }));
  }

  /** The number of writes that have been acknowledged. */
  get count(): number {
    return this.writers.reduce((sum, writer) => sum + writer.acknowledged.length, 0);
  }

  /** The number of writes that had been acknowledged by a moment. */
  countUntil(until: number): number {
    const all = this.writers.flatMap((writer) => writer.acknowledged);
    return all.filter(({ at }) => at <= until).length;
  }

  /** Keeps writing until the action has finished. */
  async during<T>(action: () => Promise<T>): Promise<T> {
    this.isWriting = true;
    const loops = this.writers.map((writer) => this.keepWriting(writer));
    try {
      return await action();
    } finally {
      this.isWriting = false;
      await Promise.all(loops);
    }
  }

  /** Waits until this many more writes have been acknowledged. Call it within `during`. */
  async advance(writes: number): Promise<void> {
    const goal = this.count + writes;
    await eventually(`${writes} more writes`, () => {
      if (this.count >= goal) return true;
      throw new Error(`${goal - this.count} are missing, and the last error was ${this.lastError}`);
    });
  }

  /** Compares a server's data with the writes that were acknowledged up to a moment. */
  check(server: Server, until = Number.POSITIVE_INFINITY): Promise<Damage> {
    return withServer(server, async (redis) => {
      const damage = { ...noDamage };
      for (const { list, acknowledged } of this.writers) {
        const stored = (await redis.lrange(list, 0, -1)).map(Number);
        const present = new Set(stored);
        const lost = acknowledged.filter(({ number, at }) => at <= until && !present.has(number));
        damage.lost += lost.length;
        damage.duplicated += stored.length - present.size;
        for (const [key, number] of new Map(stored.map((each) => [keyOf(list, each), each]))) {
          const value = await redis.getBuffer(key);
          if (!value?.equals(this.valueOf(list, number))) damage.wrong++;
        }
      }
      return damage;
    });
  }

  private valueOf(list: string, number: number): Buffer {
    const { sizes = [20, 300] } = this.options;
    const outputLength = sizes[number % sizes.length]!;
    return createHash('shake128', { outputLength }).update(`${list}${number}`).digest();
  }

  /** Each write overwrites a value and appends its own number to the list, in one transaction. */
  private async keepWriting(writer: Writer): Promise<void> {
    const { list, server, acknowledged } = writer;
    const { now = () => 0, pauseMs = 0 } = this.options;
    const write = async (redis: Redis) => {
      while (this.isWriting) {
        const number = ++writer.sent;
        const value = this.valueOf(list, number);
        const replies = await redis
          .multi()
          .set(keyOf(list, number), value)
          .rpush(list, number)
          .exec();
        if (!replies?.every(([error]) => error === null)) throw new Error(`EXEC: ${replies}`);
        acknowledged.push({ number, at: now() });
        await sleep(pauseMs);
      }
    };
    while (this.isWriting) {
      // The outcome of a failed write is unknown, so the check accepts it present or absent.
      await withServer(server, write).catch((error) => {
        this.lastError = error;
        return sleep(2000);
      });
    }
  }
}

const keyOf = (list: string, number: number) => `${list}:${number % keysPerWriter}`;
