/**
 * A TCP proxy that injects faults between applications and one node's client port. It can hold back
 * all traffic while connections stay open, as if the network dropped every packet, and it can break
 * connections.
 */
import net from 'node:net';
import type { HostPort } from '../../src/net/host-port.js';

export class ClientRelay {
  private readonly server: net.Server;
  private readonly sockets = new Set<net.Socket>();
  private isFrozen = false;

  private constructor(private readonly target: HostPort) {
    this.server = net.createServer({ noDelay: true }, (socket) => this.join(socket));
  }

  static async start(target: HostPort): Promise<ClientRelay> {
    const relay = new ClientRelay(target);
    await new Promise<void>((resolve, reject) => {
      relay.server.once('error', reject);
      relay.server.listen(0, '127.0.0.1', resolve);
    });
    return relay;
  }

  get port(): number {
    return (this.server.address() as net.AddressInfo).port;
  }

  freeze(): void {
    this.isFrozen = true;
    for (const socket of this.sockets) socket.pause();
  }

  /** Forwards the delayed bytes. */
  thaw(): void {
    this.isFrozen = false;
    for (const socket of this.sockets) socket.resume();
  }

  cut(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  close(): void {
    this.cut();
    this.server.close();
  }

  private join(caller: net.Socket): void {
    const called = net.connect({ ...this.target, noDelay: true });
    this.pass(caller, called);
    this.pass(called, caller);
  }

  private pass(from: net.Socket, to: net.Socket): void {
    this.sockets.add(from);
    if (this.isFrozen) from.pause();
    from.on('data', (chunk) => {
      if (!to.write(chunk)) from.pause();
    });
    to.on('drain', () => {
      if (!this.isFrozen) from.resume();
    });
    from.on('error', () => from.destroy());
    from.once('close', () => {
      this.sockets.delete(from);
      to.destroy();
    });
  }
}
