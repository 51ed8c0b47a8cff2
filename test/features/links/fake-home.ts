/** The other cluster of a link: it keeps the requests, and sends what a test wants. */
import type { Socket } from 'node:net';
import type { BatchHead, LinkRequest, Opened } from '../../../src/features/links/link-messages.js';
import { type Reply, ReplyReader } from '../../../src/resp/reply.js';
import { scenario } from '../../harness/scenario/index.js';

type Value = string | readonly Value[];

function encoded(value: Value): string {
  return typeof value === 'string'
    ? `$${Buffer.byteLength(value)}\r\n${value}\r\n`
    : `*${value.length}\r\n${value.map(encoded).join('')}`;
}

export class FakeHome {
  opened: Opened = {
    cluster: 'c',
    isLeader: false,
    served: ['k:'],
    homes: {},
    refused: {},
    origins: {},
  };
  /** If false, the test calls answerOpen(). */
  answersOpens = true;
  /** If true, it closes connections without an answer. */
  isDown = false;
  /** The answer to a login. */
  welcome = '+OK';
  /** All commands so far. */
  readonly commands: string[] = [];
  /** The open requests so far. */
  readonly opens: LinkRequest[] = [];
  /** The arguments of the requests for batches on the present connection. */
  nexts: string[][] = [];
  private socket: Socket | null = null;
  private readonly server = scenario().network.createServer({}, (socket) => {
    const reader = new ReplyReader((command) => this.received(socket, command));
    socket.on('data', (chunk) => reader.take(chunk));
    socket.on('error', () => {});
  });

  /** Listens in the scenario that runs. */
  constructor(readonly port: number) {
    this.server.listen(port, '127.0.0.1', () => {});
  }

  stop(): void {
    this.socket?.destroy();
    this.server.close(() => {});
  }

  private received(socket: Socket, command: Reply): void {
    const all = (command as readonly Reply[]).map(String);
    const [, , what, ...words] = all;
    this.commands.push(all.join(' '));
    if (this.isDown) return void socket.destroy();
    if (what === undefined) return void socket.write(`${this.welcome}\r\n`);
    this.socket = socket;
    if (what === 'NEXT') this.nexts.push(words);
    if (what !== 'OPEN') return;
    this.nexts = [];
    this.opens.push(JSON.parse(words[0]!));
    if (this.answersOpens) this.answerOpen();
  }

  answerOpen(): void {
    this.write(encoded(JSON.stringify(this.opened)));
  }

  /** Answers the oldest request. */
  write(text: string): void {
    this.socket!.write(text);
  }

  /** Sends a batch with a form, a key and a value for each key. */
  send(head: Partial<BatchHead>, ...keys: readonly Value[]): void {
    const whole = {
      at: '10',
      copying: [],
      isFirst: false,
      share: 1,
      behind: 0,
      homes: {},
      ...head,
    };
    this.write(encoded([JSON.stringify(whole), ...keys]));
  }

  /** Has the link connect again. */
  reopen(): void {
    this.write('-REOPEN now\r\n');
  }
}
