/**
 * The connections of a load, and the count of what happens to them. Long arguments are not copied,
 * so thousands of clients can send the same value from a small process.
 */
import net from 'node:net';
import { type Reply, ReplyReader } from '../../../src/resp/reply.js';

export type Word = string | number | Buffer;

export class Tally {
  answered = 0;
  errors = 0;
  lastError: string | null = null;
  /** Connections that the server has closed. */
  closed = 0;
  /** Commands that had no reply when their connection ended. */
  unanswered = 0;
}

export class Client {
  readonly socket: net.Socket;
  private readonly waiting: ((reply: Reply) => void)[] = [];
  private isClosed = false;

  constructor(
    port: number,
    private readonly tally: Tally,
  ) {
    const reader = new ReplyReader((reply) => this.receive(reply));
    this.socket = net.connect({ host: '127.0.0.1', port, noDelay: true });
    this.socket.on('data', (bytes) => reader.take(bytes));
    this.socket.on('error', ({ message }) => {
      tally.lastError ??= message;
    });
    this.socket.on('close', () => {
      if (!this.isClosed) tally.closed++;
      this.close();
    });
  }

  get isOpen(): boolean {
    return !this.isClosed;
  }

  /** Resolves with the reply, which is an error also if the connection ends before it. */
  call(...words: readonly Word[]): Promise<Reply> {
    if (this.isClosed) return Promise.resolve(new Error('the connection is closed'));
    const { socket } = this;
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    let text = `*${words.length}\r\n`;
    for (const word of words) {
      if (Buffer.isBuffer(word)) {
        socket.write(`${text}$${word.length}\r\n`);
        socket.write(word);
        text = '\r\n';
      } else text += `$${String(word).length}\r\n${word}\r\n`;
    }
    socket.write(text);
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  /** Like `call`, but throws errors. */
  async demand(...words: readonly Word[]): Promise<Reply> {
    const reply = await this.call(...words);
    if (reply instanceof Error) throw new Error(`${words[0]} failed: ${reply.message}`);
    return reply;
  }

  /** Sends encoded commands whose replies are only counted. Resolves with the last reply. */
  pipeline(commands: Buffer, count: number): Promise<Reply> {
    if (this.isClosed) return Promise.resolve(new Error('the connection is closed'));
    this.socket.write(commands);
    const ignore = () => {};
    for (let nth = 1; nth < count; nth++) this.waiting.push(ignore);
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  /** Resolves when the system has taken all that was written, or the connection has ended. */
  flushed(): Promise<void> {
    return new Promise((resolve) => this.socket.write('', () => resolve()));
  }

  async info(field: string): Promise<number> {
    const text = String(await this.demand('INFO', 'everything'));
    const found = new RegExp(`^${field}:(.*)$`, 'm').exec(text);
    if (found === null) throw new Error(`INFO has no ${field}`);
    return Number(found[1]);
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    // A reset discards the commands that the system has not delivered yet.
    if (this.socket.readyState === 'open') this.socket.resetAndDestroy();
    else this.socket.destroy();
    this.tally.unanswered += this.waiting.length;
    const error = new Error('the connection is closed');
    for (const resolve of this.waiting.splice(0)) resolve(error);
  }

  private receive(reply: Reply): void {
    if (Array.isArray(reply) && String(reply[0]) === 'message') return;
    if (reply instanceof Error) {
      this.tally.errors++;
      this.tally.lastError = reply.message;
    } else this.tally.answered++;
    this.waiting.shift()?.(reply);
  }
}

/** Connections that are counted and closed together. */
export class Clients {
  readonly tally = new Tally();
  private readonly all: Client[] = [];
  private isClosed = false;

  constructor(private readonly port: number) {}

  connect(port = this.port): Client {
    const client = new Client(port, this.tally);
    this.all.push(client);
    if (this.isClosed) client.close();
    return client;
  }

  /** Connects one after the other, so that the backlog of the listener does not overflow. */
  async connectMany(count: number): Promise<readonly Client[]> {
    const clients: Client[] = [];
    while (clients.length < count) {
      clients.push(this.connect());
      await clients.at(-1)!.call('PING');
    }
    return clients;
  }

  close(): void {
    this.isClosed = true;
    for (const client of this.all) client.close();
  }
}
