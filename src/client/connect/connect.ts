/**
 * The public function `connect`, which creates a client with the commands of node-redis and
 * settings that suit a cluster.
 */

import { countBytes } from '../driver/byte-count.js';
import type { Address } from '../driver/driver.js';
import { withCode } from '../errors.js';
import { notifySafely } from '../listeners.js';
import { discard, loadNodeRedis, type redis } from '../node-redis.js';
import { checkBoolean, refuseMisspelt } from '../option-checks.js';
import { Router } from '../shards/router.js';
import { timerMsMax } from '../waiting.js';
import { type AnyClient, checkNodeRedisHooks, makeClient, type NewClient } from './client.js';
import { ClusterMap, parseLocation } from './cluster-map.js';
import { identityAt, type NodeClient } from './connection.js';
import { redisOptions, usedOptions } from './redis-options.js';
import type { RouteParts } from './route.js';
import { parseAddress, parseServers, type Servers } from './servers.js';
import { start, startInBackground } from './start.js';
import { Subscriptions } from './subscriptions.js';

/** Options of node-redis that this client sets itself or does not support. */
type Withheld =
  | 'clientSideCache'
  | 'disableOfflineQueue'
  | 'emitInvalidate'
  | 'maintNotifications'
  | 'url';

/** Options of `connect()`: those below and most options of `createClient()` of node-redis. */
export interface ConnectOptions<
  M extends redis.RedisModules = None,
  F extends redis.RedisFunctions = None,
  S extends redis.RedisScripts = None,
  RESP extends redis.RespVersions = 3,
  T extends redis.TypeMapping = None,
> extends Omit<redis.RedisClientOptions<M, F, S, RESP, T>, Withheld> {
  /**
   * The URLs of some nodes, as `redis://[user:password@]host:port`, or `rediss://` for TLS. The
   * client learns the other nodes from them. The default port is 7001. With TLS `socket` has the
   * options of `tls.connect()`, such as `ca`, `cert` and `key`.
   */
  readonly servers: readonly string[];
  /**
   * The nodes to prefer while they are available, each as URL or `host:port`, the best one first.
   * By default none is preferred.
   */
  readonly preferred?: string | readonly string[];
  /**
   * The zone whose nodes are used if no preferred node is available. By default no zone is
   * preferred.
   */
  readonly zone?: string;
  /**
   * The location of this client as `LAT,LON` in degrees. The nearest node is used if neither
   * `preferred` nor `zone` applies. The default without these options is the leader, or a node that
   * answers reads much faster.
   */
  readonly location?: string;
  /**
   * Whether writes are numbered so that each is executed once, even if its answer is lost. The
   * default is true. Use false for nodes that do not support it: a write whose answer is lost then
   * fails with an UncertainError.
   */
  readonly exactlyOnce?: boolean;
  /**
   * Whether `connect()` waits until a node answers. The default is true. With false an application
   * can start while the cluster is down: commands then wait as in any outage, and a warning of the
   * process reports a wrong address or password.
   */
  readonly waitForCluster?: boolean;
}

type None = Record<never, never>;

const ownOptions = [
  'servers',
  'preferred',
  'zone',
  'location',
  'exactlyOnce',
  'waitForCluster',
] as const;

/** The default time limit of a command in ms. */
const timeoutMs = 10_000;
/**
 * The time in ms after which a node counts as hung although `connectTimeout` is 0. Linux gives up
 * after about as long.
 */
const hungMsMax = 120_000;

/**
 * Connects to a cluster and resolves with a client of node-redis. When its node fails, the client
 * moves to another one and sends unanswered commands again, without executing a write twice. A
 * command fails after 10 s, unless `commandOptions.timeout` (in ms, 0 for no limit) says otherwise.
 */
export async function connect<
  M extends redis.RedisModules = None,
  F extends redis.RedisFunctions = None,
  S extends redis.RedisScripts = None,
  RESP extends redis.RespVersions = 3,
  T extends redis.TypeMapping = None,
>(options: ConnectOptions<M, F, S, RESP, T>): Promise<redis.RedisClientType<M, F, S, RESP, T>> {
  refuseMisspelt(options, [...ownOptions, ...redisOptions], 'connect');
  const nodeRedis = loadNodeRedis();
  const newClient = classOf(nodeRedis, options as unknown as ConnectOptions);
  await checkNodeRedisHooks(newClient);
  const client = clientFor({ nodeRedis, newClient }, options as unknown as ConnectOptions);
  await client.connect();
  return client as unknown as redis.RedisClientType<M, F, S, RESP, T>;
}

interface Makers {
  readonly nodeRedis: typeof redis;
  readonly newClient: NewClient;
}

/**
 * Returns a function that creates clients. createClient() creates a class with hundreds of commands
 * at each call, so it is called only once.
 */
function classOf(
  { createClient }: typeof redis,
  { RESP = 3, modules, functions, scripts }: ConnectOptions,
): NewClient {
  const known = { RESP, modules, functions, scripts, maintNotifications: 'disabled' };
  const seed = createClient(known as redis.RedisClientOptions);
  discard(seed);
  return (options) => seed.duplicate(options) as unknown as AnyClient;
}

type SocketOptions = NonNullable<redis.RedisClientOptions['socket']>;

function clientFor(makers: Makers, options: ConnectOptions): AnyClient {
  const { nodeRedis, newClient } = makers;
  const {
    servers: urls,
    preferred,
    zone,
    location,
    exactlyOnce = true,
    waitForCluster = true,
    ...own
  } = options;
  checkBoolean(waitForCluster, 'waitForCluster');
  const servers = parseServers(urls);
  const preference = {
    preferred: [preferred ?? []].flat().map(parseAddress),
    zone: zone ?? null,
    location: location === undefined ? null : parseLocation(location),
  };
  const settings = settingsOf(own, servers);
  const { timeout = timeoutMs } = settings.commandOptions ?? {};
  const { connectTimeout } = settings.socket ?? {};
  const access = {
    makeClient: (address: Address) => connectionTo(address, newClient, settings),
    database: settings.database ?? 0,
    ...(connectTimeout !== undefined && { connectMsMax: connectTimeout || hungMsMax }),
  };
  const identity = identityAt(() => [...servers.addresses, ...preference.preferred], access);
  return makeClient({
    identity,
    redis: nodeRedis,
    newClient,
    options: settings,
    open: async (client) => {
      const route: Omit<RouteParts, 'traffic' | 'map'> = {
        ...access,
        identity,
        notify: (event, reason) => notifySafely(() => client.emit(event, reason)),
      };
      const timeoutError = (text: string) =>
        withCode(new nodeRedis.TimeoutError(text), 'TimeoutError', 'TIMEOUT');
      const router = new Router({
        ...route,
        newMap: () => new ClusterMap(() => servers.addresses, preference, usesTls(settings.socket)),
        numbersWrites: exactlyOnce,
        queueMax: settings.commandsQueueMaxLength || null,
        timeoutMs: timeout || timeoutMs,
        isErrorReply: (error) => error instanceof nodeRedis.ErrorReply,
        timeoutError,
      });
      const newSubscriptions = () => {
        const { map } = router.pipelines.home.route;
        const subscriptions = new Subscriptions(
          { ...route, map, notify: () => {} },
          timeout || timerMsMax,
          timeoutError,
        );
        router.pipelines.subscriber = subscriptions.route;
        return subscriptions;
      };
      const kinds = await (waitForCluster ? start : startInBackground)(router, exactlyOnce);
      return { router, kinds, newSubscriptions };
    },
    duplicate: (overrides) => clientFor(makers, { ...options, ...overrides }),
  });
}

function settingsOf(own: redis.RedisClientOptions, servers: Servers): redis.RedisClientOptions {
  const ofUrl = own.url === undefined ? null : parseServers([own.url]);
  const { username, password } = ofUrl?.password === undefined ? servers : ofUrl;
  const [database, tls] = [ofUrl?.database || servers.database, ofUrl?.tls || servers.tls];
  return {
    ...(username === undefined ? {} : { username }),
    ...(password === undefined ? {} : { password }),
    database,
    clientInfoTag: 'tgcache',
    RESP: 3,
    ...usedOptions(own),
    socket: { ...own.socket, ...(tls ? { tls } : {}) } as SocketOptions,
    commandOptions: { timeout: timeoutMs, ...own.commandOptions },
  };
}

function usesTls(socket: redis.RedisClientOptions['socket']): boolean {
  return socket?.tls === true;
}

/** Creates a client for a single connection. The pipeline handles everything else. */
function connectionTo(
  { host, port }: Address,
  newClient: NewClient,
  { socket, commandsQueueMaxLength: _, ...settings }: redis.RedisClientOptions,
): NodeClient {
  // Node.js itself sends no server name, by which some proxies choose the node.
  const name = /^[\d.]+$|:/.test(host) ? {} : { servername: host };
  const client = newClient({
    ...settings,
    socket: {
      ...(usesTls(socket) ? name : {}),
      ...socket,
      host,
      port,
      reconnectStrategy: false,
    },
    disableOfflineQueue: true,
    // The pipeline enforces the time limit of each command.
    commandOptions: { timeout: undefined },
  });
  return Object.assign(client, { bytesRead: countBytes(client) });
}
