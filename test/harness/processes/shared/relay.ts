/**
 * A relay in front of one port of a node. Each direction follows the rules of its own link
 * (links.ts). At a peer port, the first frame of a connection names the calling node. At a client
 * port, the relay belongs to one caller.
 */

import net from 'node:net';
import { decodeHello } from '../../../../src/codec/hello.js';
import { FrameReader, frameType } from '../../../../src/transport/frame.js';
import type { Links, LinkUser } from './links.js';

/** Maximum number of delayed bytes in one direction. Above it the sender is no longer read. */
const heldBytesMax = 1024 * 1024;
/** The duration of a stall in ms, like a retransmission after packet loss. */
const stallMsMin = 200;
const stallMsMax = 600;

export class Relay {
  private readonly server: net.Server;
  private readonly sockets = new Set<net.Socket>();

  private constructor(
    private readonly links: Links,
    private readonly node: string,
    private readonly targetPort: number,
    private readonly caller: string | null,
  ) {
    this.server = net.createServer({ noDelay: true }, (socket) => this.accept(socket));
  }

  static async start(
    links: Links,
    node: string,
    targetPort: number,
    port: number,
    caller: string | null = null,
  ): Promise<Relay> {
    const relay = new Relay(links, node, targetPort, caller);
    await new Promise<void>((resolve, reject) => {
      relay.server.once('error', reject);
      relay.server.listen(port, '127.0.0.1', resolve);
    });
    return relay;
  }

  async close(): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private accept(caller: net.Socket): void {
    this.watch(caller);
    if (this.caller !== null) return this.join(caller, this.caller, []);
    const early: Buffer[] = [];
    const bounds = { frameBytesMax: heldBytesMax, messageBytesMax: heldBytesMax };
    const reader = new FrameReader({
      ...bounds,
      onFrame: (type, payload) => {
        reader.stop();
        caller.off('data', onData);
        caller.pause();
        if (type !== frameType.hello) caller.destroy();
        else this.join(caller, decodeHello(payload).hello.nodeId, early);
      },
    });
    const onData = (chunk: Buffer) => {
      early.push(chunk);
      try {
        reader.push(chunk);
      } catch {
        // This is not the hello of a peer, so the connection is closed.
        caller.destroy();
      }
    };
    caller.on('data', onData);
  }

  private join(caller: net.Socket, from: string, early: readonly Buffer[]): void {
    const target = net.connect({ host: '127.0.0.1', port: this.targetPort, noDelay: true });
    this.watch(target);
    const there = new Pipe(this.links, from, this.node, caller, target);
    const back = new Pipe(this.links, this.node, from, target, caller);
    for (const chunk of early) there.take(chunk);
    const leave = () => {
      this.links.users.delete(there);
      this.links.users.delete(back);
    };
    for (const pipe of [there, back]) {
      this.links.users.add(pipe);
      pipe.start();
    }
    caller.once('close', () => target.destroyed && leave());
    target.once('close', () => caller.destroyed && leave());
  }

  private watch(socket: net.Socket): void {
    this.sockets.add(socket);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => this.sockets.delete(socket));
  }
}

/** One direction of a connection. */
class Pipe implements LinkUser {
  private readonly held: { readonly chunk: Buffer; readonly dueMs: number }[] = [];
  private heldBytes = 0;
  private timer: NodeJS.Timeout | null = null;
  private ended = false;

  constructor(
    private readonly links: Links,
    readonly from: string,
    readonly to: string,
    private readonly source: net.Socket,
    private readonly target: net.Socket,
  ) {}

  start(): void {
    this.source.on('data', (chunk: Buffer) => this.take(chunk));
    this.source.once('close', () => {
      this.ended = true;
      this.flush();
    });
    this.target.on('drain', () => this.flush());
    this.source.resume();
  }

  take(chunk: Buffer): void {
    const { random } = this.links;
    const { delayMs, stallPermille, resetPermille } = this.links.state(this.from, this.to);
    if (random.next() % 1000 < resetPermille) return this.reset();
    const stalls = random.next() % 1000 < stallPermille;
    const stallMs = stalls ? stallMsMin + (random.next() % (stallMsMax - stallMsMin)) : 0;
    const earliest = this.held.at(-1)?.dueMs ?? 0;
    const dueMs = Math.max(earliest, performance.now() + delayMs + stallMs);
    this.held.push({ chunk, dueMs });
    this.heldBytes += chunk.length;
    if (this.heldBytes > heldBytesMax) this.source.pause();
    this.flush();
  }

  linkChanged(): void {
    this.flush();
  }

  reset(): void {
    this.source.resetAndDestroy();
    this.target.resetAndDestroy();
  }

  /**
   * Forwards the data that is due. The end of the connection is forwarded after all bytes, when the
   * link allows it.
   */
  private flush(): void {
    if (this.links.state(this.from, this.to).cut || this.target.destroyed) return;
    const now = performance.now();
    while (this.held.length > 0 && !this.target.writableNeedDrain) {
      if (this.held[0]!.dueMs > now) return this.flushLater(this.held[0]!.dueMs - now);
      const { chunk } = this.held.shift()!;
      this.heldBytes -= chunk.length;
      this.target.write(chunk);
    }
    if (this.held.length > 0) return;
    if (this.ended) this.target.destroySoon();
    else if (this.source.isPaused()) this.source.resume();
  }

  private flushLater(delayMs: number): void {
    this.timer ??= setTimeout(() => {
      this.timer = null;
      this.flush();
    }, Math.ceil(delayMs));
  }
}
