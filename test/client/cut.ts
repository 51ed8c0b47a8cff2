/**
 * A relay in front of a node that loses its answers, like a network that breaks at a bad moment.
 */
import type { Socket } from 'node:net';
import { dial, type ScenarioNode, scenario } from '../harness/scenario/index.js';

export class Cut {
  readonly address: string;
  /** True while the answers of the node are lost. */
  private isDeaf = false;
  private readonly sockets = new Set<Socket>();

  constructor(
    /** The node to which new connections lead. */
    public node: ScenarioNode,
    readonly port = 6001,
  ) {
    this.address = `127.0.0.1:${port}`;
    scenario()
      .network.createServer({}, (client) => this.join(client))
      .listen(port, '127.0.0.1', () => {});
  }

  private join(client: Socket): void {
    const node = dial({ port: this.node.port });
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
}
