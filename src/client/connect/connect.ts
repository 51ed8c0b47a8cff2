/**
 * The public `connect()` function, which parses the options and assembles a client with
 * node-redis's commands that survives node failures.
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

/** Options for `connect()`, which also accepts most of node-redis's `createClient()` options. */
export interface ConnectOptions<
  M extends redis.RedisModules = None,
  F extends redis.RedisFunctions = None,
  S extends redis.RedisScripts = None,
  RESP extends redis.RespVersions = 3,
  T extends redis.TypeMapping = None,
> extends Omit<redis.RedisClientOptions<M, F, S, RESP, T>, Withheld> {
  /**
   * The URLs of one or more nodes, as `redis://[user:password@]host:port`, or `rediss://` for TLS.
   * The client discovers the other nodes from these. A URL without a port uses 7001. For TLS, put
   * `tls.connect()` options such as `ca`, `cert` and `key` in `socket`.
   */
  readonly servers: readonly string[];
  /**
   * The nodes to use whenever they are available, in order of preference. Each is a URL or
   * `host:port`. Defaults to none.
   */
  readonly preferred?: string | readonly string[];
  /** The zone whose nodes to use when no `preferred` node is available. Defaults to none. */
  readonly zone?: string;
  /**
   * This client's location, as `LAT,LON` in degrees. The client uses the nearest node if neither
   * `preferred` nor `zone` applies. Without any of these three options, it uses the leader, or a
   * node that serves reads much faster. Defaults to none.
   */
  readonly location?: string;
  /**
   * Whether to number writes so that each is executed once, even if its reply is lost. Turn this
   * off for nodes that don't support it. A write whose reply is lost then fails with an
   * `UncertainError`. Defaults to `true`.
   */
  readonly exactlyOnce?: boolean;
  /**
   * Whether `connect()` waits for a node to respond. Turn this off to let your application start
   * while the cluster is down. Commands then wait as they do in any outage, and a wrong address or
   * password is reported as a process warning. Defaults to `true`.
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
 * The connection timeout if the application has disabled it with `connectTimeout: 0`. Linux gives
 * up on a TCP handshake after about the same time.
 */
const hungMsMax = 120_000;

/**
 * Connects to a cluster and resolves to a node-redis client. If its node fails, the client switches
 * to another node and resends unanswered commands, without executing any write twice. Commands time
 * out after 10 seconds. To change that, set `commandOptions.timeout` in milliseconds, or to 0 for
 * no limit.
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
  const newClient = createClientFactory(nodeRedis, options as unknown as ConnectOptions);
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
 * Returns a function that creates node-redis clients. Each call to createClient() builds a class
 * with hundreds of commands, so this calls it once and duplicates the result.
 */
function createClientFactory(
  { createClient }: typeof redis,
  { RESP = 3, modules, functions, scripts }: ConnectOptions,
): NewClient {
  const seedOptions = { RESP, modules, functions, scripts, maintNotifications: 'disabled' };
  const seed = createClient(seedOptions as redis.RedisClientOptions);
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
    ...appOptions
  } = options;
  checkBoolean(waitForCluster, 'waitForCluster');
  const servers = parseServers(urls);
  const preference = {
    preferred: [preferred ?? []].flat().map(parseAddress),
    zone: zone ?? null,
    location: location === undefined ? null : parseLocation(location),
  };
  const settings = settingsOf(appOptions, servers);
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
        // Connecting and the library's own commands have a time limit even if `timeout` is 0.
        timeoutMs: timeout || timeoutMs,
        isErrorReply: (error) => error instanceof nodeRedis.ErrorReply,
        timeoutError,
      });
      const newSubscriptions = () => {
        // Subscriptions use the default pipeline's map of nodes. The router is told their route, so
        // that it can move them if that shard is removed.
        const { map } = router.pipelines.defaultPipeline.route;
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

/**
 * Builds the node-redis options. If `appOptions` has a `url`, its credentials and database take
 * precedence over those in `servers`.
 */
function settingsOf(
  appOptions: redis.RedisClientOptions,
  servers: Servers,
): redis.RedisClientOptions {
  const ofUrl = appOptions.url === undefined ? null : parseServers([appOptions.url]);
  const { username, password } = ofUrl?.password === undefined ? servers : ofUrl;
  const [database, tls] = [ofUrl?.database || servers.database, ofUrl?.tls || servers.tls];
  return {
    ...(username === undefined ? {} : { username }),
    ...(password === undefined ? {} : { password }),
    database,
    clientInfoTag: 'tgcache',
    RESP: 3,
    ...usedOptions(appOptions),
    socket: { ...appOptions.socket, ...(tls ? { tls } : {}) } as SocketOptions,
    commandOptions: { timeout: timeoutMs, ...appOptions.commandOptions },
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
  // Node.js doesn't send a TLS server name (SNI) by default, but some proxies route by it. An IP
  // address can't be a server name.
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
