/**
 * A relay in front of a node that loses its answers, like a network that breaks at a bad moment.
 */
import net from 'node:net';
import { freePorts } from '../system/harness.js';

export class Cut {
  /** True while the answers of the node are lost. */
  private isDeaf = false;
  private readonly sockets = new Set<net.Socket>();

  private constructor(
    private readonly server: net.Server,
    readonly address: string,
  ) {}

  static async before(url: string, givenPort?: number): Promise<Cut> {
    const port = givenPort ?? (await freePorts(1))[0];
    const server = net.createServer((client) => cut.join(client, Number(new URL(url).port)));
    const cut = new Cut(server, `127.0.0.1:${port}`);
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    return cut;
  }

  private join(client: net.Socket, port: number): void {
    const node = net.connect(port, '127.0.0.1');
    client.on('data', (bytes) => node.write(bytes));
    node.on('data', (bytes) => {
      if (!this.isDeaf) client.write(bytes);
    });
    const end = () => {
      client.destroy();
      node.destroy();
    };
    for (const socket of [client, node]) {
      this.sockets.add(socket);
      socket.on('error', end).on('close', () => {
        this.sockets.delete(socket);
        end();
      });
    }
  }

  loseAnswers(): void {
    this.isDeaf = true;
  }

  /** Ends all connections. New ones work again. */
  end(): void {
    this.isDeaf = false;
    for (const socket of this.sockets) socket.destroy();
  }

  close(): void {
    this.end();
    this.server.close();
  }
}
