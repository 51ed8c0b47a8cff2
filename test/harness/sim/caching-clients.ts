/**
 * Clients that cache what they read, with CLIENT TRACKING, and empty their caches when their
 * connections break. They check the promises of docs/develop/watching-keys.md:
 *
 * - A connection gets the invalidation of a value no later than a new value of the key.
 * - A client that writes a key gets its invalidation together with the reply.
 * - In the end no cache holds an old value, also at a node that stays cut off, unless it is paused.
 */
import { Connection } from './connection.js';
import { SimFailure } from './failure.js';
import type { Value } from './operations.js';
import type { Profile } from './profile.js';
import { meaningOf } from './refusals.js';
import { okay, plain, transaction } from './requests.js';
import { type Command, ErrorReply, type Reply } from './resp.js';
import { accounts, counters, deadlines, manyKeys, registers, texts } from './sim-client.js';
import type { SimNode } from './sim-node.js';
import type { Recovered, Workload, WorkloadOptions } from './workload.js';

/** A counter that these clients write themselves. Other clients write the other keys. */
const ownKey = 'cached';
const readScript = "return redis.call('mget', unpack(KEYS))";
/** The time in ms that a node may need, after `max-staleness-ms`, to notice that it lags. */
const noticeMs = 2000;

export class CachingClients implements Workload {
  private readonly clients: readonly CachingClient[];
  private readonly keys: readonly string[];

  constructor(
    options: WorkloadOptions,
    private readonly profile: Profile,
  ) {
    const others = [...registers, ...deadlines, ...counters, ...texts, ...accounts];
    this.keys = [ownKey, ...(profile.evicting ? manyKeys.slice(0, others.length) : others)];
    this.clients = options.nodes.map((node) => new CachingClient(options, node, this.keys));
  }

  /** The clients stay at their nodes, and keep what they have cached. */
  moveTo(): void {}

  stop(): void {
    for (const client of this.clients) client.stop();
  }

  async finish(cluster: Recovered) {
    const { clients, keys, profile } = this;
    await cluster.ask(['incr', ownKey]);
    const withinMs = Number(profile.settings['max-staleness-ms'] ?? 5000) + noticeMs;
    let old: string[] = [];
    // Keys may still expire, and writes that were in flight may still take effect.
    for (let waitedMs = 0; waitedMs <= withinMs; waitedMs += 250) {
      const values = (await cluster.ask(['mget', ...keys])) as readonly Value[];
      old = clients.flatMap((client) => client.differences((key) => values[keys.indexOf(key)]!));
      if (old.length === 0) {
        return { invalidations: clients.reduce((sum, one) => sum + one.invalidations, 0) };
      }
      await cluster.waitFor(250, () => false);
    }
    throw new SimFailure('caches', old.join(', '));
  }
}

class CachingClient {
  /** Number of cached values that were invalidated. */
  invalidations = 0;
  private connection: Connection | null = null;
  private readonly cache = new Map<string, Value>();
  private isTracking = false;
  /** Keys whose invalidations must arrive together with the last reply. */
  private readonly dueKeys = new Set<string>();
  private stopped = false;

  constructor(
    private readonly options: WorkloadOptions,
    private readonly node: SimNode,
    private readonly keys: readonly string[],
  ) {
    this.think();
  }

  stop(): void {
    this.stopped = true;
  }

  /** Describes the cached values that are not the given ones. */
  differences(current: (key: string) => Value): string[] {
    const { node, connection, cache } = this;
    if (node.paused || connection?.isClosed !== false) return [];
    return [...cache]
      .filter(([key, value]) => value !== current(key))
      .map(([key, value]) => `a cache at ${node.id} has ${key} = ${value}, not ${current(key)}`);
  }

  private think(): void {
    const { scheduler, random } = this.options;
    scheduler.after(1 + random(80), () => {
      if (this.stopped) return;
      this.act();
      this.think();
    });
  }

  private act(): void {
    const { connection, cache, keys } = this;
    const { random } = this.options;
    if (connection === null || connection.isClosed) return this.connect();
    if (!connection.isIdle) return;
    if (!this.isTracking) return connection.close();
    for (const key of this.dueKeys) if (cache.has(key)) this.fail(key);
    this.dueKeys.clear();
    if (random(8) === 0)
      return this.ask(connection, [['incr', ownKey]], () => this.dueKeys.add(ownKey));
    // Keys that are cached are read too, to compare the values.
    this.read(connection, [ownKey, ...keys.slice(1).filter(() => random(2) === 0)]);
  }

  private connect(): void {
    const { wires, random } = this.options;
    this.cache.clear();
    this.isTracking = false;
    if (!this.node.up) return;
    const connection = new Connection(wires, this.node);
    this.connection = connection;
    connection.onPush = (message) => this.invalidate(message);
    const tracking = ['client', 'tracking', 'on', ...(random(4) === 0 ? ['bcast'] : [])];
    this.ask(connection, [['hello', '3']], () =>
      this.ask(connection, [tracking], (reply) => {
        this.isTracking = okay(reply) === '1';
      }),
    );
  }

  private read(connection: Connection, keys: readonly string[]): void {
    const get = ['mget', ...keys];
    const script = ['eval_ro', readScript, String(keys.length), ...keys];
    const commands = [[get], [get], [script], transaction(get)][this.options.random(4)]!;
    this.ask(connection, commands, (reply) => {
      const values = [reply].flat(2);
      for (const [at, key] of keys.entries())
        this.keep(key, plain(values[at]!), commands.length > 1);
    });
  }

  private keep(key: string, value: Value, isOfTransaction: boolean): void {
    const cached = this.cache.get(key);
    if (cached === undefined) this.cache.set(key, value);
    if (cached === undefined || cached === value) return;
    // A key that has expired is invalidated when it is deleted, which may be a little later.
    if (value === null && deadlines.includes(key)) return;
    // Push messages wait for the reply to an EXEC that has begun.
    if (isOfTransaction) this.dueKeys.add(key);
    else this.fail(key);
  }

  private invalidate([kind, keys]: readonly Reply[]): void {
    if (kind !== 'invalidate') throw new SimFailure('replies', `an unexpected push: ${kind}`);
    for (const key of (keys as readonly string[] | null) ?? [...this.cache.keys()]) {
      if (this.cache.delete(key)) this.invalidations++;
    }
  }

  /** Calls `take` unless the reply is one of the usual errors. */
  private ask(connection: Connection, commands: Command[], take: (reply: Reply) => void): void {
    const check = (reply: Reply) => {
      if (reply instanceof ErrorReply) meaningOf(reply);
      else take(reply);
    };
    connection.send([{ commands, take: check }]);
  }

  private fail(key: string): never {
    const what = `${key} is no longer ${this.cache.get(key)}, but was not invalidated`;
    throw new SimFailure('caches', `at ${this.node.id}, ${what}`);
  }
}
