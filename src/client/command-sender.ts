/**
 * Sends commands for near caches, replicas and locks, and makes sure that each write is executed
 * only once. A `connect()` client guarantees that itself. Other clients may hang along with their
 * node, stay on a node that isn't the leader, or send a write twice. So for them, commands go
 * through the library's command pipeline, on separate connections that copy the client's settings.
 */

import { monotonicMs } from './clock.js';
import { ClusterMap, shardsIn } from './connect/cluster-map.js';
import { type ConnectionSettings, identityAt, type NodeClient } from './connect/connection.js';
import type { ClusterIdentity } from './connect/identity.js';
import { Operation, type Resend } from './connect/operation.js';
import {
  type Command,
  codeOf,
  type Driver,
  type OwnConnection,
  type Reply,
} from './driver/driver.js';
import type { KnownNodes } from './driver/known-nodes.js';
import { TgcacheError } from './errors.js';
import { Router } from './shards/router.js';
import { ShardDirectory } from './shards/shard-directory.js';
import { listShards } from './shards/shard-pipelines.js';

/** The command timeout for clients that don't set one. */
const timeoutMsDefault = 10_000;
const connectMsMax = 2000;
const noPreference = { preferred: [], zone: null, location: null };

export class CommandSender {
  readonly directory: ShardDirectory;
  readonly identity: ClusterIdentity;
  private readonly router: Router | null;

  constructor(
    private readonly driver: Driver,
    nodes: KnownNodes,
  ) {
    const access: ConnectionSettings = {
      makeClient: (address) => nodeClientOf(driver.open(address, connectMsMax)),
      database: 0,
    };
    this.identity =
      (driver.identity as ClusterIdentity | undefined) ??
      identityAt(() => nodes.configuredAddresses, access);
    this.router = driver.isSafe ? null : routerOver(driver, nodes, access, this.identity);
    const ask = async () => shardsIn(await driver.send(listShards));
    const shared = driver.shards as ShardDirectory | undefined;
    this.directory = this.router?.directory ?? shared ?? new ShardDirectory(ask);
  }

  /** The timeout for one command. */
  get timeoutMs(): number {
    return timeoutMsOf(this.driver);
  }

  close(): void {
    this.router?.destroy(new TgcacheError('CLOSED', 'the cache, replica or lock was closed'));
  }

  read(command: Command): Promise<Reply> {
    return this.send(command, 'as-is');
  }

  write(command: Command): Promise<Reply> {
    return this.send(command, 'numbered');
  }

  private send(command: Command, resend: Resend): Promise<Reply> {
    const { driver, router } = this;
    // A closed client rejects the command with its own error.
    if (router === null || !driver.isOpen) return driver.send(command);
    const kind = { name: String(command[0]).toLowerCase(), resend, mayBlock: false };
    const deadlineMs = monotonicMs() + timeoutMsOf(driver);
    const reply = router.spread(command, (words, to) => {
      const send: Operation['send'] = (connection, attempt) =>
        connection.send([...attempt, ...words]);
      return new Promise((resolve, reject) => {
        router.submit(new Operation(kind, null, deadlineMs, send, resolve, reject, [words]), to);
      });
    });
    return reply as Promise<Reply>;
  }
}

function timeoutMsOf({ timeoutMs }: Driver): number {
  return timeoutMs ?? timeoutMsDefault;
}

function routerOver(
  driver: Driver,
  nodes: KnownNodes,
  access: ConnectionSettings,
  identity: ClusterIdentity,
): Router {
  const router = new Router({
    newMap: () => new ClusterMap(() => nodes.addresses, noPreference),
    ...access,
    identity,
    notify: () => {},
    numbersWrites: true,
    queueMax: null,
    timeoutMs: timeoutMsOf(driver),
    isErrorReply: (error): error is Error => codeOf(error) !== null,
    timeoutError: (text) => new TgcacheError('TIMEOUT', text),
  });
  // All nodes are equally good, so there is no reason to leave one that answers.
  router.pipelines.stayAtNodes(true);
  // The application's own client decides whether the process stays alive.
  router.pipelines.keepProcess(false);
  void router.pipelines.defaultPipeline.route.connect();
  return router;
}

/** Adapts a driver's connection to the single-node client interface that pipelines use. */
function nodeClientOf(connection: OwnConnection): NodeClient {
  let lost = (_: unknown) => {};
  return {
    connect: () => Promise.resolve(),
    destroy: () => connection.close(),
    bytesRead: () => connection.bytesRead?.() ?? null,
    on: (_, listener) => {
      lost = listener;
    },
    sendCommand: async (command) => {
      try {
        return await connection.send(command);
      } catch (error) {
        if (codeOf(error) === null) lost(error);
        throw error;
      }
    },
    ref: () => {},
    unref: () => {},
  };
}
