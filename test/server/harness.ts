/** A server on a free port with a FakeGroup, and raw clients that read replies as text. */
import { randomBytes, randomInt } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { IoProcesses } from '../../src/net/io/io-processes.js';
import { respRefusal } from '../../src/net/refuse.js';
import { Credentials } from '../../src/net/tls/credentials.js';
import { RefusalLog } from '../../src/net/tls/refusal-log.js';
import { ServerTls } from '../../src/net/tls/server-tls.js';
import { SystemClock } from '../../src/node/time/system-clock.js';
import type { ClientListener } from '../../src/server/clients/connections.js';
import { ClusterSubscribers } from '../../src/server/pushes/cluster-subscribers.js';
import type { PublishedMessage } from '../../src/server/pushes/pubsub.js';
import { RespListener } from '../../src/server/resp/resp-listener.js';
import { createServer, type Server } from '../../src/server/server.js';
import { RedisSettings } from '../../src/settings/redis-settings.js';
import { Settings } from '../../src/settings/settings.js';
import { FakeGroup } from './fake-group.js';
import { FakeMembership } from './fake-membership.js';

/** Number of I/O processes that all servers share; test/README.md explains the switch. */
export const ioProcessCount = Number(process.env.IO_PROCESSES ?? 0);
let shared: IoProcesses | null = null;

/** They run as long as the process with the tests, because each takes a while to start. */
export function sharedIoProcesses(): IoProcesses | null {
  if (ioProcessCount === 0) return null;
  const warn = (_: unknown, text: string) => {
    throw new Error(text);
  };
  shared ??= new IoProcesses({ count: ioProcessCount, logger: { warn } });
  return shared;
}

export interface World {
  readonly group: FakeGroup;
  readonly membership: FakeMembership;
  readonly server: Server;
  readonly resp: RespListener;
  readonly settings: Settings;
  readonly port: number;
  shutdowns: number;
  /** Messages that would be sent to other nodes. */
  readonly broadcasts: PublishedMessage[];
  /** Log messages of scripts, each after its level. */
  readonly scriptLog: string[];
  stop(): Promise<void>;
}

export async function startServer(
  given: Record<string, string> = {},
  host = '127.0.0.1',
  otherListeners: (server: Server) => readonly ClientListener[] = () => [],
  ioProcesses: IoProcesses | null = null,
): Promise<World> {
  const group = new FakeGroup();
  const membership = new FakeMembership();
  const settings = new Settings(
    Object.entries(given).map(([name, value]) => ({ name, value, from: 'test' })),
  );
  const broadcasts: PublishedMessage[] = [];
  const scriptLog: string[] = [];
  const server = createServer({
    nodeId: 'n1',
    group,
    sharedSettings: group,
    report: group,
    membership,
    settings: new RedisSettings(settings),
    clock: new SystemClock(),
    chance: { below: (bound) => randomInt(bound), bytes: (count) => randomBytes(count) },
    readDisk: async () => ({ freeBytes: 3 * 2 ** 30, totalBytes: 2 ** 32 }),
    onShutdown: () => {
      world.shutdowns++;
    },
    configFile: null,
    rewriteConfig: () => null,
    broadcast: (message) => broadcasts.push(message),
    clusterListeners: new ClusterSubscribers(() => {}),
    others: { canAsk: () => false, ask: async () => undefined, askAll: async () => new Map() },
    linkClients: { statuses: [], ask: async () => new Error('ERR there is no other cluster') },
    changeFiles: null,
    onChangeFilesError: (error) => {
      throw error;
    },
    onScriptLog: (level, text) => scriptLog.push(`${level} ${text}`),
  });
  const resp = new RespListener(server, {
    host,
    port: 0,
    ioProcesses: ioProcesses ?? sharedIoProcesses(),
    onError: (what, error) => {
      throw new Error(what, { cause: error });
    },
  });
  await server.start([resp, ...otherListeners(server)]);
  const world: World = {
    group,
    membership,
    server,
    resp,
    settings,
    port: resp.port,
    shutdowns: 0,
    broadcasts,
    scriptLog,
    stop: () => server.stop(100),
  };
  return world;
}

/** Returns a listener with TLS, where certificates of clients are optional. */
export function secureListener(
  server: Server,
  ioProcesses: IoProcesses | null,
  log: string[] = [],
): RespListener {
  const write = (fields: unknown) => void log.push(JSON.stringify(fields));
  const logger = { info: write, warn: write } as unknown as ConstructorParameters<
    typeof Credentials
  >[0]['logger'];
  const credentials = new Credentials({
    settings: { get: (name) => server.settings.redisValue(name)! },
    logger,
  });
  const tls = new ServerTls({
    credentials,
    clientCertificates: () => 'optional',
    refusalText: respRefusal,
    refusals: new RefusalLog(logger, 'client port'),
  });
  const onError = (what: string, error: unknown) => {
    throw new Error(what, { cause: error });
  };
  return new RespListener(server, { host: '127.0.0.1', port: 0, tls, ioProcesses, onError });
}

/** Sends bytes and waits for bytes. */
export class RawClient {
  received = '';
  closed = false;
  private wake: () => void = () => {};

  private constructor(readonly socket: Socket) {
    socket.on('data', (chunk: Buffer) => {
      this.received += chunk.toString('latin1');
      this.wake();
    });
    socket.on('error', () => this.wake());
    socket.on('close', () => {
      this.closed = true;
      this.wake();
    });
  }

  static async open(port: number, host = '127.0.0.1'): Promise<RawClient> {
    const socket = connect(port, host);
    await new Promise<void>((resolve, reject) => {
      socket.once('connect', resolve);
      socket.once('error', reject);
    });
    return new RawClient(socket);
  }

  send(text: string): void {
    this.socket.write(text, 'latin1');
  }

  /** Sends inline commands or any other text, and expects exactly this reply. */
  async ask(text: string, replyBytes: number): Promise<string> {
    this.send(text);
    return this.take(replyBytes);
  }

  async take(bytes: number): Promise<string> {
    await this.until(() => this.received.length >= bytes);
    const taken = this.received.slice(0, bytes);
    this.received = this.received.slice(bytes);
    return taken;
  }

  /** Returns everything until the connection is closed. */
  async rest(): Promise<string> {
    await this.until(() => this.closed);
    return this.received;
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      if (this.closed) throw new Error(`closed after ${JSON.stringify(this.received)}`);
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
  }

  close(): void {
    this.socket.destroy();
  }
}

export function encode(...words: string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}

/** Checks the condition once per event loop iteration. */
export async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise<void>((resolve) => setImmediate(resolve));
}
