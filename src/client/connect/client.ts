/**
 * A client that has node-redis's commands, but sends them through a command pipeline. node-redis
 * still builds each command's arguments and parses its reply. This file replaces what lies in
 * between: `sendCommand`, which every command goes through, and the methods that manage the
 * connection. Transactions use `_executeMulti` and `_executePipeline`, which aren't public, so
 * checkNodeRedisHooks() verifies that the installed node-redis still calls them.
 */

import { monotonicMs } from '../clock.js';
import { identityOfClient, isSafe, shardsOfClient } from '../driver/driver.js';
import { TgcacheError, withCode } from '../errors.js';
import { notifySafely } from '../listeners.js';
import { discard, type redis } from '../node-redis.js';
import { firstKeyIn } from '../shards/command-keys.js';
import { slotOf } from '../shards/hash-slots.js';
import type { Router } from '../shards/router.js';
import { ShardDirectory } from '../shards/shard-directory.js';
import { BlockTime } from './block-time.js';
import type { CommandKinds } from './command-kinds.js';
import type { CommandPipeline } from './command-pipeline.js';
import type { CommandArguments, Connection, DecodeOptions } from './connection.js';
import type { ClusterIdentity } from './identity.js';
import { JobRecovery } from './job-recovery.js';
import { type Kind, Operation, type Send } from './operation.js';
import { warnOfAsap } from './redis-options.js';
import {
  type SubscriptionMethod,
  type Subscriptions,
  subscriptionMethods,
} from './subscriptions.js';
import { transaction } from './transaction.js';

export type AnyClient = redis.RedisClientType;
/** Creates clients that are not connected yet. */
export type NewClient = (options: object) => AnyClient;

/** The options that node-redis passes with a command. */
interface CommandOptions extends DecodeOptions {
  /** The time limit in ms. Without it, or with 0, the command is retried without limit. */
  readonly timeout?: number | undefined;
  readonly abortSignal?: AbortSignal | undefined;
  /** Asks node-redis to send the command ahead of queued ones. Here it only causes a warning. */
  readonly asap?: boolean;
}

/** A command of a transaction, as `multi()` queues it. */
interface Queued {
  readonly args: CommandArguments;
}

/** The parts of an operation. `to` is null unless it must run on a particular shard. */
interface Work extends Pick<Operation, 'kind' | 'send' | 'commands'> {
  readonly database: number;
  readonly to: CommandPipeline | null;
  readonly blockTime?: BlockTime | null;
  readonly onAbandoned?: Operation['onAbandoned'];
  readonly asksFirst?: Operation['asksFirst'];
}

/** What a client uses once it is connected. */
interface CommandPipelines {
  readonly router: Router;
  readonly kinds: CommandKinds;
  readonly newSubscriptions: () => Subscriptions;
}

export interface ClientParts {
  readonly redis: typeof redis;
  readonly newClient: NewClient;
  readonly identity: ClusterIdentity;
  readonly options: redis.RedisClientOptions;
  /** Resolves when commands can be submitted. */
  readonly open: (client: AnyClient) => Promise<CommandPipelines>;
  readonly duplicate: (overrides: object) => AnyClient;
}

const execKind: Kind = { name: 'exec', resend: 'numbered', mayBlock: false };
/** How long a blocking command may overrun its timeout, for example during a failover. */
const blockGraceMs = 5000;

export function makeClient(parts: ClientParts): AnyClient {
  return new SafeClient(parts).facade;
}

/**
 * Checks that node-redis calls the methods that this file replaces. Otherwise an update of
 * node-redis could cause lost writes.
 */
export async function checkNodeRedisHooks(newClient: NewClient): Promise<void> {
  const seen: string[] = [];
  const see = (method: string) => async (commands: readonly Queued[]) =>
    commands.map(({ args }) => seen.push(`${method} ${args.join(' ')}`));
  const probe = Object.assign(newClient({}), {
    sendCommand: async (args: CommandArguments) => seen.push(args.join(' ')),
    _executeMulti: see('multi'),
    _executePipeline: see('pipeline'),
  });
  await probe.strLen('a');
  await probe.withTypeMapping({}).strLen('b');
  await probe.multi().strLen('c').exec();
  await probe.multi().strLen('d').execAsPipeline();
  discard(probe);
  if (seen.join() === 'STRLEN a,STRLEN b,multi STRLEN c,pipeline STRLEN d') return;
  throw new TgcacheError(
    'UNSUPPORTED',
    'connect() does not support this version of the redis package: update tgcache',
  );
}

/** Implements the replaced methods. `facade` is the node-redis client that the application gets. */
class SafeClient {
  readonly facade: AnyClient;
  private pipelines: CommandPipelines | null = null;
  private readonly jobs = new JobRecovery();
  /**
   * The router's list of shards, for the caches, replicas and locks that use this client. They may
   * be created before it connects, and it gets a new router each time that it does.
   */
  private readonly shards = new ShardDirectory(async () => this.opened().router.directory.fetch());
  private isOpening = false;
  private subscriptions: Subscriptions | null = null;
  /** The database of the next commands. */
  private database: number;
  /** The connection on which keys are watched for the next transaction. Null if there are none. */
  private watchedOn: Connection | null = null;
  /** The last WATCH command. Its key routes the transaction to the same shard. */
  private watches: readonly CommandArguments[] = [];

  constructor(private readonly parts: ClientParts) {
    this.database = parts.options.database ?? 0;
    this.facade = parts.newClient(parts.options);
    Object.assign(this.facade, this.forCommands(), this.forConnections(), this.forSubscriptions());
    const isReady = () => (this.pipelines?.router.pipelines.any.route.connection ?? null) !== null;
    Object.defineProperties(this.facade, {
      isOpen: { get: () => this.pipelines !== null },
      isReady: { get: isReady },
      isWatching: { get: () => this.watchedOn !== null },
      isPubSubActive: { get: () => this.subscriptions !== null },
    });
  }

  private forCommands(): object {
    const safe = this;
    // `withTypeMapping()` and similar methods return clients that call these with their own `this`
    // and options.
    return {
      sendCommand(this: HasCommandOptions, args: CommandArguments, options?: CommandOptions) {
        return safe.command(args, { ...this._commandOptions, ...options });
      },
      _executeMulti(this: HasCommandOptions, commands: readonly Queued[], database?: number) {
        return safe.transaction(commands, this._commandOptions, database);
      },
      _executePipeline(this: HasCommandOptions, commands: readonly Queued[]) {
        return Promise.all(commands.map(({ args }) => safe.command(args, this._commandOptions)));
      },
    };
  }

  private forConnections(): object {
    const refuse = (what: string) => () =>
      Promise.reject(
        new TgcacheError(
          'UNSUPPORTED',
          `clients created by connect() do not support ${what}: use a plain node-redis client`,
        ),
      );
    const close = () => this.close();
    const destroy = () => this.destroy(this.closedError('DisconnectsClientError'));
    return {
      [isSafe]: true,
      [identityOfClient]: this.parts.identity,
      [shardsOfClient]: this.shards,
      connect: () => this.connect(),
      duplicate: this.forDuplicates(),
      close,
      destroy,
      disconnect: async () => destroy(),
      quit: close,
      QUIT: close,
      ref: () => this.keepProcess(true),
      unref: () => this.keepProcess(false),
      monitor: refuse('MONITOR'),
      MONITOR: refuse('MONITOR'),
      reset: refuse('reset()'),
      createPool: refuse('createPool()'),
    };
  }

  private forDuplicates() {
    const safe = this;
    return function duplicate(
      this: HasCommandOptions,
      overrides: { readonly socket?: object } = {},
    ) {
      const { parts, database } = safe;
      const options = { database, commandOptions: this._commandOptions, ...overrides };
      if (overrides.socket === undefined) return parts.duplicate(options);
      // A caller that passes socket options wants a plain node-redis client with one connection.
      const socket = { ...safe.pipelines?.router.pipelines.any.route.address, ...overrides.socket };
      return parts.newClient({ ...parts.options, ...options, socket });
    };
  }

  private forSubscriptions(): object {
    const entries = subscriptionMethods.flatMap((method) => {
      const change = (...args: unknown[]) => this.subscribe(method, args);
      return [
        [method, change],
        [method.toUpperCase(), change],
      ];
    });
    return Object.fromEntries(entries) as object;
  }

  private async connect(): Promise<AnyClient> {
    if (this.pipelines !== null || this.isOpening) throw new Error('connect() was called before');
    this.isOpening = true;
    try {
      this.pipelines = await this.parts.open(this.facade);
      this.shards.follow(this.pipelines.router.directory);
    } finally {
      this.isOpening = false;
    }
    return this.facade;
  }

  /** Rejects new commands and waits for those that were submitted. */
  private async close(): Promise<void> {
    const pipelines = this.opened();
    this.pipelines = null;
    await pipelines.router.settled();
    this.end(pipelines, this.closedError('ClientClosedError'));
  }

  private destroy(reason: Error): void {
    const { pipelines } = this;
    this.pipelines = null;
    if (pipelines !== null) this.end(pipelines, reason);
  }

  private end({ router }: CommandPipelines, reason: Error): void {
    router.destroy(reason);
    this.jobs.close(reason);
    this.subscriptions?.close(reason);
    this.subscriptions = null;
    // node-redis keeps a registry of its open clients for its metrics. Call its original destroy(),
    // which we have overridden, to remove this client from it.
    const { destroy } = Object.getPrototypeOf(this.facade) as AnyClient;
    discard({ destroy: () => destroy.call(this.facade) });
    notifySafely(() => this.facade.emit('end'));
  }

  /** Sets whether the client's connections keep the process alive, for `ref()` and `unref()`. */
  private keepProcess(isKept: boolean): void {
    this.opened().router.pipelines.keepProcess(isKept);
    this.subscriptions?.route.keepProcess(isKept);
  }

  private closedError(name: 'ClientClosedError' | 'DisconnectsClientError'): Error {
    return withCode(new this.parts.redis[name](), name, 'CLOSED');
  }

  private opened(): CommandPipelines {
    if (this.pipelines === null) throw this.closedError('ClientClosedError');
    return this.pipelines;
  }

  private async subscribe(method: SubscriptionMethod, args: unknown[]): Promise<void> {
    const { newSubscriptions, router } = this.opened();
    if (method === 'sSubscribe' && router.directory.isSharded) {
      const text =
        'connect() does not support sSubscribe() with shards: use subscribe() or createCluster()';
      throw new TgcacheError('UNSUPPORTED', text);
    }
    if (this.subscriptions === null && /unsubscribe$/i.test(method)) return;
    this.subscriptions ??= newSubscriptions();
    await this.subscriptions.change(method, args);
  }

  private async command(args: CommandArguments, options: CommandOptions = {}): Promise<unknown> {
    const { kinds, router } = this.opened();
    const { database } = this;
    const kind = kinds.of(args);
    const { typeMapping } = options;
    const reading = typeMapping === undefined ? {} : { typeMapping };
    const graceMs = options.timeout ? blockGraceMs : Number.POSITIVE_INFINITY;
    const blockTime = kind.mayBlock ? BlockTime.of(kind.name, args, graceMs) : null;
    const workFor = (words: CommandArguments, to: CommandPipeline | null = null): Work => {
      const send: Send = (connection, attempt) => {
        const command = blockTime?.command ?? words;
        return connection.send(attempt.length === 0 ? command : [...attempt, ...command], reading);
      };
      const work = { kind, send, commands: [words], database, to, blockTime };
      if (!kind.mayBlock && kind.name !== 'xreadgroup') return work;
      const pop = { name: kind.name, args, database, reading, blockTime };
      return { ...work, ...this.jobs.protect(pop, send) };
    };
    switch (kind.name) {
      case 'select':
        return this.select({ ...workFor(args), database: Number(args[1]) }, options);
      case 'watch':
        return this.watch(workFor(args), options);
      case 'unwatch':
        if (router.directory.isSharded) this.watchedOn?.unwatch();
        this.setWatchedOn(null);
    }
    return router.spread(args, (words, to) => this.submit(router, workFor(words, to), options));
  }

  private async select(work: Work, options: CommandOptions) {
    const { database } = work;
    const before = this.database;
    this.database = database;
    try {
      return await this.submit(this.opened().router, work, options);
    } catch (error) {
      if (this.database === database) this.database = before;
      throw error;
    }
  }

  private watch(work: Work, options: CommandOptions): Promise<unknown> {
    this.checkWatchedSlot(work.commands);
    this.watches = work.commands;
    const send: Send = async (connection, attempt) => {
      // If MULTI was refused before, check whether that is still so. The check would clear any
      // WATCH, so it has to come first.
      if (connection.refusesMulti !== null && !connection.isWatching) await connection.tryMulti();
      connection.isWatching = true;
      const answer = await work.send(connection, attempt);
      this.setWatchedOn(this.watchedOn ?? connection);
      if (connection !== this.watchedOn) connection.unwatch();
      return answer;
    };
    return this.submit(this.opened().router, { ...work, send }, options).catch((error) => {
      if (this.watchedOn === null) this.watches = [];
      throw error;
    });
  }

  /**
   * Throws if the commands' keys are in a different hash slot from the watched keys, because their
   * shard couldn't check those watches.
   */
  private checkWatchedSlot(commands: readonly CommandArguments[]): void {
    if (!this.opened().router.directory.isSharded) return;
    const [watched, key] = [firstKeyIn(this.watches), firstKeyIn(commands)];
    if (watched === null || key === null || slotOf(watched) === slotOf(key)) return;
    this.watchedOn?.unwatch();
    this.setWatchedOn(null);
    throw new this.parts.redis.ErrorReply('CROSSSLOT the watched keys are in another slot');
  }

  private setWatchedOn(on: Connection | null): void {
    this.watchedOn = on;
    if (on === null) this.watches = [];
    // Watches belong to a connection, so don't move to a better node while there are any.
    this.pipelines?.router.pipelines.stayAtNodes(on !== null);
  }

  private async transaction(
    queued: readonly Queued[],
    options: CommandOptions = {},
    database?: number,
  ): Promise<unknown> {
    const { typeMapping } = options;
    const { watchedOn, watches } = this;
    const { kinds, router } = this.opened();
    const commands = queued.map(({ args }) => args);
    for (const args of commands) checkArguments(args);
    this.checkWatchedSlot(commands);
    this.setWatchedOn(null);
    // Blocking commands do not block in a transaction.
    const mayRepeat = commands.every((args) => {
      const { resend, mayBlock } = kinds.of(args);
      return resend !== 'never' || mayBlock;
    });
    const kind = { ...execKind, needsConnection: !mayRepeat || watchedOn !== null };
    const send = transaction({
      commands,
      mayRepeat,
      reading: typeMapping === undefined ? {} : { typeMapping },
      watchedOn,
      watchError: (text) => new this.parts.redis.WatchError(text),
    });
    const work = { kind, send, commands: [...watches, ...commands], to: null };
    const answer = await this.submit(router, { ...work, database: this.database }, options);
    if (database !== undefined) this.database = database;
    return answer;
  }

  private submit(
    router: Router,
    { kind, send, commands, database, to, blockTime, onAbandoned, asksFirst }: Work,
    { timeout, abortSignal, asap }: CommandOptions,
  ): Promise<unknown> {
    if (asap) warnOfAsap();
    const isEndless = kind.mayBlock || !timeout;
    const deadline = isEndless ? Number.POSITIVE_INFINITY : monotonicMs() + timeout;
    return new Promise((resolve, reject) => {
      const operation = new Operation(kind, database, deadline, send, resolve, reject, commands);
      operation.blockTime = blockTime ?? null;
      operation.onAbandoned = onAbandoned ?? null;
      operation.asksFirst = asksFirst ?? null;
      if (abortSignal !== undefined) this.abortOn(abortSignal, operation, router);
      if (!operation.isSettled) router.submit(operation, to);
    });
  }

  /** Cancels an operation that was not sent yet when the signal is aborted, as node-redis does. */
  private abortOn(signal: AbortSignal, operation: Operation, router: Router): void {
    const error = () => new this.parts.redis.AbortError();
    if (signal.aborted) return operation.fail(error());
    const abort = () => router.withdraw(operation, error());
    signal.addEventListener('abort', abort, { once: true });
    operation.onSettled = () => signal.removeEventListener('abort', abort);
  }
}

/**
 * Throws if an argument has an unsupported type. node-redis would leave that command out of the
 * transaction and send the others.
 */
function checkArguments(args: CommandArguments): void {
  for (const word of args as readonly unknown[]) {
    if (typeof word === 'string' || Buffer.isBuffer(word)) continue;
    throw new TypeError(`${args[0]}: arguments must be strings or Buffers, not ${typeof word}`);
  }
}

/**
 * A node-redis client's default command options. This field isn't public, so if it is missing, the
 * defaults apply.
 */
interface HasCommandOptions {
  readonly _commandOptions?: CommandOptions;
}
