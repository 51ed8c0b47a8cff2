/**
 * Drivers for the clients of node-redis: `createClient`, `createClientPool`, `createCluster`,
 * `createSentinel`.
 */

import { countBytes } from './byte-count.js';
import {
  type Address,
  type Command,
  codeOf,
  type Driver,
  identityOfClient,
  isSafe,
  ownNode,
  type Reply,
  shardsOfClient,
} from './driver.js';
import { ClientConnection, type SingleConnectionClient } from './own-connection.js';

const bulkStringType = '$'.charCodeAt(0);
const verbatimStringType = '='.charCodeAt(0);
const mapType = '%'.charCodeAt(0);

/** Makes node-redis return strings as bytes, and maps as flat arrays. */
const sendOptions = {
  typeMapping: { [bulkStringType]: Buffer, [verbatimStringType]: Buffer, [mapType]: Array },
};

/** Fields of a client or pool that aren't part of node-redis's public API. */
interface HasPrivateFields {
  readonly _commandOptions?: { readonly timeout?: number };
  readonly _keyPrefix?: Driver['optionalKeyPrefix'];
  readonly [identityOfClient]?: Driver['identity'];
  readonly [shardsOfClient]?: Driver['shards'];
}

interface Client extends HasPrivateFields {
  readonly options: { readonly socket?: object } | undefined;
  readonly isOpen: boolean;
  readonly [isSafe]?: true;
  sendCommand(args: Command, options: object): Promise<Reply>;
  duplicate(overrides: object): Client;
  on(event: 'error', listener: () => void): unknown;
  connect(): Promise<unknown>;
  destroy(): void;
  unref(): void;
}

interface Pool extends HasPrivateFields {
  readonly isOpen: boolean;
  execute<T>(use: (client: Client) => T | Promise<T>): Promise<T>;
}

interface ClusterNode extends Address {
  readonly client?: Client;
}

interface Cluster extends HasPrivateFields {
  readonly isOpen: boolean;
  readonly masters: readonly ClusterNode[];
  readonly replicas: readonly ClusterNode[];
  nodeClient(node: ClusterNode): Promise<Client>;
  sendCommand(key: unknown, readonly: boolean, args: Command, options: object): Promise<Reply>;
}

interface Sentinel extends HasPrivateFields {
  readonly isOpen: boolean;
  _execute<T>(readonly: boolean, use: (client: Client) => Promise<T>): Promise<T>;
}

export function nodeRedisClient(client: Client): Driver {
  return driver(
    client,
    (command) => client.sendCommand(command, sendOptions),
    async () => client,
    () => [],
    () => selectedBy(client),
  );
}

/**
 * Returns the database that the client has selected with SELECT. The client does not expose it, and
 * the feed must follow the same database. Returns `undefined` to use the database of the client's
 * options: for clients of `connect()`, which handle this themselves, and for users without the
 * right to CLIENT INFO.
 */
async function selectedBy(client: Client): Promise<number | undefined> {
  if (client[isSafe]) return undefined;
  const info = await client.sendCommand(['CLIENT', 'INFO'], sendOptions).catch((error) => {
    if (codeOf(error) === null) throw error;
    return '';
  });
  const [, database] = / db=(\d+)/.exec(String(info)) ?? [];
  return database === undefined ? undefined : Number(database);
}

export function nodeRedisPool(pool: Pool): Driver {
  return driver(
    pool,
    (command) => pool.execute((client) => client.sendCommand(command, sendOptions)),
    () => pool.execute((client) => client),
  );
}

/**
 * node-redis needs a key to route a command. The leader is the master for all of its cluster's hash
 * slots, so we pass the command's first argument, even if that isn't a key.
 */
export function nodeRedisCluster(cluster: Cluster): Driver {
  const nodes = () => [...cluster.masters, ...cluster.replicas];
  return driver(
    cluster,
    (command) => cluster.sendCommand(command[1], false, command, sendOptions),
    async () => nodes().find(({ client }) => client)?.client ?? cluster.nodeClient(nodes()[0]!),
    () => nodes().map(({ host, port }) => ({ host, port })),
  );
}

export function nodeRedisSentinel(sentinel: Sentinel): Driver {
  return driver(
    sentinel,
    (command) => sentinel._execute(false, (client) => client.sendCommand(command, sendOptions)),
    () => sentinel._execute(false, async (client) => client),
  );
}

/**
 * Creates a driver. `find` returns any client with a single connection, from which others are
 * duplicated. `database` has the same result as selectedBy().
 */
function driver(
  client: HasPrivateFields & { readonly isOpen: boolean; readonly [isSafe]?: true },
  send: Driver['send'],
  find: () => Promise<Client>,
  addresses: Driver['addresses'] = () => [],
  database: () => Promise<number | undefined> = async () => undefined,
): Driver {
  // The client whose settings new connections copy.
  let pattern: Client | null = null;
  let selected: Promise<number | undefined> | null = null;
  return {
    isSafe: client[isSafe] === true,
    get isOpen() {
      return client.isOpen;
    },
    identity: client[identityOfClient],
    shards: client[shardsOfClient],
    keyPrefix: '',
    optionalKeyPrefix: client._keyPrefix?.length ? client._keyPrefix : undefined,
    timeoutMs: client._commandOptions?.timeout || null,
    addresses,
    send,
    open: (address, connectTimeoutMs) =>
      new ClientConnection(async () => {
        pattern ??= await find();
        selected ??= database();
        const chosen = await selected.catch((error) => {
          selected = null;
          throw error;
        });
        return singleConnection(pattern, chosen, address, connectTimeoutMs);
      }),
  };
}

function singleConnection(
  pattern: Client,
  database: number | undefined,
  address: Address,
  connectTimeout: number,
): SingleConnectionClient {
  const client = pattern.duplicate({
    ...(database !== undefined && { database }),
    url: undefined,
    socket: {
      ...pattern.options?.socket,
      ...(address !== ownNode && address),
      connectTimeout,
      reconnectStrategy: false,
      socketTimeout: undefined,
    },
    // The users of the connection have time limits of their own.
    commandOptions: { timeout: undefined },
    clientSideCache: undefined,
    emitInvalidate: false,
    maintNotifications: 'disabled',
    disableOfflineQueue: false,
    pingInterval: undefined,
  });
  // Errors are ignored here, because the promises of the replies reject with them.
  client.on('error', () => {});
  client.unref();
  return {
    connect: () => client.connect(),
    send: (command) => client.sendCommand(command, sendOptions),
    bytesRead: countBytes(client),
    end: () => {
      if (client.isOpen) client.destroy();
    },
  };
}
