/** Relays in front of ports, which remember everything that is sent through them. */
import net from 'node:net';
import { freePorts } from './clusters.js';

export class Recorder {
  private chunks: Buffer[] = [];
  private readonly servers: net.Server[] = [];
  private readonly sockets = new Set<net.Socket>();

  readonly relay = async (_: string, port: number): Promise<number> => {
    const [own] = await freePorts(1);
    const server = net.createServer((caller) => {
      const target = net.connect({ host: '127.0.0.1', port, noDelay: true });
      this.pass(caller, target);
      this.pass(target, caller);
    });
    this.servers.push(server);
    await new Promise<void>((resolve) => server.listen(own, '127.0.0.1', resolve));
    return own!;
  };

  /** Returns which of the texts were sent since the last call. */
  seen(texts: readonly string[]): string[] {
    const all = Buffer.concat(this.chunks);
    this.chunks = [];
    return texts.filter((text) => all.includes(text));
  }

  close(): void {
    for (const server of this.servers) server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private pass(from: net.Socket, to: net.Socket): void {
    this.sockets.add(from);
    from.on('data', (chunk) => {
      this.chunks.push(chunk);
      to.write(chunk);
    });
    from.on('error', () => {});
    from.on('close', () => {
      this.sockets.delete(from);
      to.destroy();
    });
  }
}
