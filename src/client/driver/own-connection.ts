/**
 * A connection that belongs to the library. It wraps a Redis client that connects only once and is
 * discarded when the connection closes.
 */
import type { ByteCount } from './byte-count.js';
import type { Command, OwnConnection, Reply } from './driver.js';

/**
 * The common interface through which we use a client from `redis` or `ioredis`. It has the settings
 * of the application's client, but sends no commands of its own.
 */
export interface SingleConnectionClient {
  connect(): Promise<unknown>;
  send(command: Command): Promise<Reply>;
  end(): void;
  readonly bytesRead: ByteCount;
}

export class ClientConnection implements OwnConnection {
  private client: SingleConnectionClient | null = null;
  private isClosed = false;
  private readonly connected: Promise<SingleConnectionClient>;
  /**
   * The `reject` function of each unanswered command. close() calls them itself, because a Redis
   * client that is closed before it has connected leaves some of its promises pending forever.
   */
  private readonly waiting = new Set<(error: Error) => void>();

  constructor(make: () => Promise<SingleConnectionClient>) {
    this.connected = this.connect(make);
    this.connected.catch(() => {});
  }

  send(command: Command): Promise<Reply> {
    return new Promise((resolve, reject) => {
      if (this.isClosed) return reject(closedError());
      this.waiting.add(reject);
      const end = () => this.waiting.delete(reject);
      this.connected
        .then((client) => client.send(command))
        .then(resolve, reject)
        .finally(end);
    });
  }

  bytesRead(): number | null {
    return this.client?.bytesRead() ?? null;
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    for (const reject of this.waiting) reject(closedError());
    this.client?.end();
  }

  private async connect(
    make: () => Promise<SingleConnectionClient>,
  ): Promise<SingleConnectionClient> {
    const client = await make();
    this.client = client;
    if (this.isClosed) client.end();
    else await client.connect();
    return client;
  }
}

function closedError(): Error {
  return new Error('the connection was closed');
}
