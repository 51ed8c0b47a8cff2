/**
 * The network of clients in virtual time, in place of TCP. What was sent arrives in order. During a
 * cut it waits, and arrives after it. When a process ends, the other side learns that its
 * connections are closed.
 */
import { EventEmitter } from 'node:events';
import type { Server, ServerOpts, Socket, TcpNetConnectOpts } from 'node:net';
import type { Network } from '../../../src/net/sockets.js';
import type { Scheduler } from './scheduler.js';
import { type Endpoint, SimSocket, systemError } from './sim-socket.js';

export type { Endpoint };

interface Listener {
  readonly endpoint: Endpoint;
  readonly options: ServerOpts;
  readonly accept: (socket: Socket) => void;
}

/** One direction of a connection. */
class Path {
  private readonly sent: (() => void)[] = [];
  private lastDue = 0;
  private late = 0;

  constructor(
    private readonly wires: Wires,
    readonly name: string,
  ) {}

  push(arrive: () => void, bytes = 0): void {
    const { scheduler, bytesPerMs } = this.wires;
    if (bytesPerMs !== null) {
      this.lastDue = Math.max(this.lastDue, scheduler.now) + bytes / bytesPerMs;
    }
    this.sent.push(arrive);
    this.travel();
  }

  private travel(): void {
    const { scheduler } = this.wires;
    this.lastDue = Math.max(this.lastDue, scheduler.now + this.wires.delayMs(this.name));
    scheduler.at(this.lastDue, () => {
      if (this.wires.isCut(this.name)) this.wait();
      else this.sent.shift()!();
    });
  }

  private wait(): void {
    this.late++;
    this.wires.late.add(this);
  }

  healed(): void {
    for (; this.late > 0; this.late--) this.travel();
  }
}

/** The parts of a server of node:net that this program uses. */
class SimServer extends EventEmitter {
  private bound: { readonly address: string; readonly port: number } | null = null;

  constructor(
    private readonly bindings: Map<string, Listener>,
    private readonly listener: Listener,
  ) {
    super();
  }

  listen(port: number, address: string, done: () => void): void {
    if (this.bindings.has(`${address}:${port}`)) {
      this.emit('error', systemError('listen', 'EADDRINUSE'));
      return;
    }
    this.bound = { address, port };
    this.bindings.set(`${address}:${port}`, this.listener);
    done();
  }

  address() {
    return this.bound;
  }

  close(done: () => void): void {
    const key = `${this.bound?.address}:${this.bound?.port}`;
    if (this.bindings.get(key) === this.listener) this.bindings.delete(key);
    this.bound = null;
    done();
  }
}

export class Wires {
  readonly sockets = new Set<SimSocket>();
  /** The directions of connections in which something waits for the end of a cut. */
  readonly late = new Set<Path>();
  /** Called for each write. The bytes do not change afterwards. */
  onSent: (socket: SimSocket, bytes: Buffer) => void = () => {};
  /** The bandwidth of each connection in each direction. Null means no limit. */
  bytesPerMs: number | null = null;
  /** Listeners and regions by HOST:PORT. */
  private readonly listeners = new Map<string, Listener>();
  private readonly regions = new Map<string, string>();
  private readonly cuts = new Set<string>();
  private lastPort = 40_000;

  constructor(
    readonly scheduler: Scheduler,
    /** Returns the delay in ms from one region to another. */
    private readonly delayBetween: (from: string, to: string) => number,
  ) {}

  delayMs(path: string): number {
    const [from, to] = path.split('>') as [string, string];
    return this.delayBetween(from, to);
  }

  isCut(path: string): boolean {
    return this.cuts.has(path);
  }

  /** Sets the region of HOST:PORT. Other addresses are in the region of the caller. */
  locate(address: string, region: string): void {
    this.regions.set(address, region);
  }

  /** Returns the network as a process sees it. */
  networkOf(endpoint: Endpoint): Network {
    return {
      createServer: (options, accept) =>
        new SimServer(this.listeners, { endpoint, options, accept }) as unknown as Server,
      connect: (options) => this.connect(endpoint, options as TcpNetConnectOpts).asSocket(),
    };
  }

  private connect(endpoint: Endpoint, options: TcpNetConnectOpts): SimSocket {
    const { host = '127.0.0.1', localAddress = '127.0.0.1', allowHalfOpen = false } = options;
    const target = { host, port: Number(options.port) };
    const source = { host: localAddress, port: ++this.lastPort };
    const address = `${host}:${target.port}`;
    const region = this.regions.get(address) ?? endpoint.region;
    const there = new Path(this, `${endpoint.region}>${region}`);
    const back = new Path(this, `${region}>${endpoint.region}`);
    const near = new SimSocket({
      endpoint,
      allowHalfOpen,
      wires: this,
      path: there,
      local: source,
      remote: target,
    });
    near.connecting = true;
    there.push(() => {
      const listener = this.listeners.get(address);
      if (listener === undefined) {
        return back.push(() => near.breakBy(systemError('connect', 'ECONNREFUSED', address)));
      }
      const far = new SimSocket({
        endpoint: listener.endpoint,
        wires: this,
        path: back,
        local: target,
        remote: source,
        allowHalfOpen: listener.options.allowHalfOpen ?? false,
      });
      [near.peer, far.peer] = [far, near];
      back.push(() => near.connected());
      listener.endpoint.enter(() => listener.accept(far.asSocket()));
      this.scheduler.settled();
    });
    return near;
  }

  /** Called when a process has ended. */
  ended(endpoint: Endpoint): void {
    for (const [address, listener] of this.listeners) {
      if (listener.endpoint === endpoint) this.listeners.delete(address);
    }
    for (const socket of [...this.sockets]) if (socket.endpoint === endpoint) socket.vanish();
  }

  cut(from: string, to: string): void {
    this.cuts.add(`${from}>${to}`);
  }

  heal(from: string, to: string): void {
    const name = `${from}>${to}`;
    if (!this.cuts.delete(name)) return;
    for (const path of [...this.late]) {
      if (path.name !== name) continue;
      this.late.delete(path);
      path.healed();
    }
  }

  /** Breaks all connections between two regions. */
  reset(one: string, other: string): void {
    for (const socket of [...this.sockets]) {
      const regions = [socket.endpoint.region, socket.peer?.endpoint.region];
      if (one !== other && regions.includes(one) && regions.includes(other)) {
        socket.breakBy(systemError('read', 'ECONNRESET'));
      }
    }
  }
}
