/** How a test reaches a whole node in its own process, in virtual or in real time. */

import http from 'node:http';
import type { Socket, TcpNetConnectOpts } from 'node:net';
import { AbstractConnector, Redis, type RedisOptions } from 'ioredis';
import { parseInfo } from '../../../src/admin/client/info.js';
import type { AssembledNode } from '../../../src/assembly/start-node.js';
import type { FeatureHost } from '../../../src/features/feature.js';
import type { Logger } from '../../../src/log.js';
import type { NodeParts } from '../../../src/node/node-parts.js';
import { faultLogText } from '../../../src/server/faults.js';
import type { Server } from '../../../src/server/server.js';
import { RespPipe } from '../conformance/resp-pipe.js';
import { Client, type Value } from './client.js';
import { type Answer, exchange, type Sent } from './http.js';

/** Flags and settings of `tgcache-node start`, by name. */
export type Given = Readonly<Record<string, string | number>>;

export interface LogLine {
  readonly level: string;
  readonly text: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

export abstract class TestNode {
  /** What the node has logged since its first start. */
  readonly log: LogLine[] = [];
  /** The agent of http(), which keeps two connections open. */
  readonly agent = this.newAgent({ keepAlive: true, maxSockets: 2 });
  private readonly closers: (() => void)[] = [];

  constructor(
    readonly id: string,
    /** The port for Redis clients. */
    readonly port: number,
    readonly httpPort: number,
    private readonly open: (options: TcpNetConnectOpts) => Socket,
  ) {}

  /** The running process. Throws if there is none. */
  abstract get host(): AssembledNode;

  get server(): Server {
    return this.host.server.parts;
  }

  /** Returns the parts of a feature. */
  get use(): FeatureHost['use'] {
    return this.host.server.use;
  }

  get parts(): NodeParts {
    return this.host.parts;
  }

  get group(): NodeParts['group'] {
    return this.parts.group;
  }

  /** The state that this node has applied. */
  get machine(): NodeParts['state']['machine'] {
    return this.parts.state.machine;
  }

  get url(): string {
    return `redis://127.0.0.1:${this.port}`;
  }

  /** Opens a connection, by default to the port for Redis clients. */
  dial(options: Partial<TcpNetConnectOpts> = {}): Socket {
    const socket = this.open({ host: '127.0.0.1', port: this.port, noDelay: true, ...options });
    this.closers.push(() => socket.destroy());
    return socket;
  }

  connect(options: Partial<TcpNetConnectOpts> = {}): Promise<Client> {
    return Client.on(this.dial(options));
  }

  /** Opens a connection that returns replies byte for byte. */
  pipe(protocol: 2 | 3 = 2): Promise<RespPipe> {
    return RespPipe.on(this.dial(), protocol);
  }

  /** Returns a client of ioredis that does not reconnect, because it would use real timers. */
  ioredis(options: RedisOptions = {}): Redis {
    const dial = () => this.dial();
    class Connector extends AbstractConnector {
      constructor() {
        super(0);
      }

      override async connect() {
        this.stream = dial();
        return this.stream;
      }
    }
    const own = { Connector, connectTimeout: 0, retryStrategy: () => null };
    const redis = new Redis({ ...own, ...options } as typeof own);
    this.closers.unshift(() => redis.disconnect());
    return redis;
  }

  /** Sends one command on a new connection. Rejects if the reply is an error. */
  async command(...words: readonly (string | number)[]): Promise<Value> {
    const client = await this.connect();
    try {
      return await client.call(...words);
    } finally {
      client.close();
    }
  }

  /** Returns the fields of a section of INFO. */
  async info(section: string): Promise<ReadonlyMap<string, string>> {
    return parseInfo(String(await this.command('INFO', section)));
  }

  /** Sends an HTTP request. `path` is sent as it is given. */
  http(method: string, path: string, options: Sent = {}): Promise<Answer> {
    return exchange({ agent: this.agent, port: this.httpPort, method, path, ...options });
  }

  /** Returns an agent for node:http. By default each request has a connection of its own. */
  newAgent(options: http.AgentOptions = {}): http.Agent {
    const createConnection = ({ localAddress }: { readonly localAddress?: string }) =>
      this.dial({ port: this.httpPort, ...(localAddress === undefined ? {} : { localAddress }) });
    return Object.assign(new http.Agent(options), { createConnection });
  }

  /** Closes the connections that the test has opened. */
  closeClients(): void {
    for (const close of this.closers.splice(0)) close();
  }

  /** Returns a logger that writes to `log`. */
  protected newLogger(onLine: (line: LogLine) => void): Logger {
    const at = (level: string) => (first: string | LogLine['fields'], second?: string) => {
      const [fields, text] = typeof first === 'string' ? [{}, first] : [first, second ?? ''];
      this.log.push({ level, text, fields });
      onLine(this.log.at(-1)!);
    };
    const levels = ['trace', 'debug', 'info', 'warn', 'error'];
    const methods = Object.fromEntries(levels.map((level) => [level, at(level)]));
    return { ...methods, child: () => methods } as unknown as Logger;
  }
}

/** The texts with which a node logs an exception that it survives. They fail the test. */
export const faultTexts: readonly string[] = [faultLogText, 'HTTP port', 'client port'];

export function asFlags(given: Given) {
  return Object.entries(given).map(([name, value]) => ({
    name,
    value: String(value),
    from: 'the test',
  }));
}
