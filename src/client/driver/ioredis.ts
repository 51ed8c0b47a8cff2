/** Drivers for the clients of ioredis: `Redis` and `Cluster`. */
import { type Address, type Command, type Driver, ownNode, type Reply } from './driver.js';
import { ClientConnection, type SingleConnectionClient } from './own-connection.js';

interface Options extends Partial<Address> {
  readonly keyPrefix?: string;
  readonly db?: number;
  readonly commandTimeout?: number;
  /** The options of each node, for clients of a cluster. */
  readonly redisOptions?: Options;
}

interface Commander {
  readonly options: Options;
  readonly status: string;
  callBuffer(...command: Command): Promise<Reply>;
  sendCommand(command: unknown): unknown;
}

interface Redis extends Commander {
  readonly stream?: { readonly bytesRead: number; unref(): void };
  /** The state of the connection, with the database that SELECT has chosen. */
  readonly condition?: { readonly select?: number };
  duplicate(overrides: object): Redis;
  on(event: 'error' | 'connect', listener: () => void): unknown;
  connect(): Promise<void>;
  disconnect(): void;
}

interface Cluster extends Commander {
  nodes(): readonly Redis[];
}

export function ioredisClient(redis: Redis): Driver {
  return {
    ...sender(redis),
    // ioredis may resend a write after it reconnects.
    isSafe: false,
    get isOpen() {
      return redis.status !== 'end';
    },
    addresses: () => [],
    open: (address, connectTimeoutMs) =>
      new ClientConnection(async () => singleConnection(redis, address, connectTimeoutMs)),
  };
}

export function ioredisCluster(cluster: Cluster): Driver {
  // The node client whose settings new connections copy.
  let pattern: Redis | undefined;
  return {
    ...sender(cluster),
    isSafe: false,
    get isOpen() {
      return cluster.status !== 'end';
    },
    addresses: () =>
      cluster.nodes().map(({ options: { host, port } }) => ({ host: host!, port: port! })),
    open: (address, connectTimeoutMs) =>
      new ClientConnection(async () => {
        pattern = cluster.nodes()[0] ?? pattern;
        if (pattern === undefined) throw new Error('the client does not know any node yet');
        return singleConnection(pattern, address, connectTimeoutMs);
      }),
  };
}

/**
 * Sends commands without the key prefix. ioredis adds the prefix to the arguments that it takes for
 * keys, which is wrong for some commands. So it gets options without a prefix here.
 */
function sender(client: Commander): Pick<Driver, 'keyPrefix' | 'send' | 'timeoutMs'> {
  const unprefixed = {
    options: { ...client.options, keyPrefix: '', enableAutoPipelining: false },
    sendCommand: (command: unknown) => client.sendCommand(command),
  };
  return {
    keyPrefix: client.options.keyPrefix ?? '',
    timeoutMs: (client.options.redisOptions ?? client.options).commandTimeout ?? null,
    send: (command) => client.callBuffer.apply(unprefixed as unknown as Commander, [...command]),
  };
}

function singleConnection(
  pattern: Redis,
  address: Address,
  connectTimeout: number,
): SingleConnectionClient {
  const redis = pattern.duplicate({
    ...(address !== ownNode && { ...address, path: undefined, sentinels: undefined }),
    db: pattern.condition?.select ?? pattern.options.db,
    connectTimeout,
    lazyConnect: true,
    retryStrategy: null,
    reconnectOnError: null,
    enableOfflineQueue: true,
    enableReadyCheck: false,
    enableAutoPipelining: false,
    commandTimeout: undefined,
    socketTimeout: undefined,
    blockingTimeout: undefined,
    maintNotifications: 'disabled',
    readOnly: false,
  });
  // Errors are ignored here, because the promises of the replies reject with them.
  redis.on('error', () => {});
  redis.on('connect', () => redis.stream?.unref());
  return {
    connect: () => redis.connect(),
    send: sender(redis).send,
    bytesRead: () => redis.stream?.bytesRead ?? null,
    end: () => redis.disconnect(),
  };
}
