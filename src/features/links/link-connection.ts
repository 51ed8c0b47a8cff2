/**
 * A connection to a node of another cluster. It sends commands like any Redis client and returns
 * the replies in order.
 */
import type { Socket } from 'node:net';
import { formatHostPort, type HostPort } from '../../net/host-port.js';
import { dial } from '../../net/sockets.js';
import { serverProblem } from '../../net/tls/causes.js';
import { type Connect, connectWithTls } from '../../net/tls/client-tls.js';
import type { Credentials } from '../../net/tls/credentials.js';
import type { Clock } from '../../ports.js';
import { isBroken, type Reply, ReplyReader } from '../../resp/reply.js';
import { bytesOf, type Word } from '../../resp/words.js';

/** How to log in to the other cluster. Empty texts mean the default user, or no password. */
export interface LinkLogin {
  readonly user: string;
  readonly password: string;
}

export interface LinkConnectionParts {
  readonly clock: Pick<Clock, 'after'>;
  /** Opens connections without TLS. If absent, the network of the machine is used. */
  readonly connect?: Connect;
}

/**
 * The other node sends something every second while it works. A new connection may take longer, as
 * the node first asks its leader for the newest users.
 */
const silenceMsMax = 10_000;

const lineEnd = Buffer.from('\r\n');

function encode(words: readonly Word[]): Buffer {
  const parts = words.flatMap((word) => {
    const bytes = bytesOf(word);
    return [Buffer.from(`$${bytes.length}\r\n`), bytes, lineEnd];
  });
  return Buffer.concat([Buffer.from(`*${words.length}\r\n`), ...parts]);
}

export class LinkConnection {
  private readonly socket: Socket;
  private readonly waiting: ((reply: Reply) => void)[] = [];
  private readonly reader = new ReplyReader((reply) => this.replied(reply));
  /** True while a command may take any time. The system still notices a dead connection. */
  private isPatient = false;
  private cancelSilence: () => void = () => {};
  private closedBy: Error | null = null;
  /** Number of bytes received. */
  bytes = 0;

  private constructor(
    readonly address: HostPort,
    private readonly clock: Pick<Clock, 'after'>,
    open: Connect | undefined,
  ) {
    this.socket = dial(address, null, open);
    this.socket.on('data', (chunk: Buffer) => this.received(chunk));
    this.socket.on('error', (error) => this.fail(error));
    this.socket.on('close', () => this.fail(new Error('the connection was closed')));
    this.watchSilence();
  }

  /**
   * Starts to connect. Commands can be sent at once. Without credentials the connection is not
   * encrypted.
   */
  static open(
    address: HostPort,
    credentials: Credentials | null,
    { clock, connect }: LinkConnectionParts,
  ): LinkConnection {
    if (credentials === null) return new LinkConnection(address, clock, connect);
    return new LinkConnection(address, clock, connectWithTls(credentials.outgoing, credentials));
  }

  /**
   * Logs in. Rejects if the other node refuses the login or does not answer. Without this round
   * trip, a node that was paused would run later what nobody waits for any more.
   */
  async login({ user, password }: LinkLogin): Promise<void> {
    const isDefault = user === '' && password === '';
    const words = isDefault ? ['HELLO'] : ['AUTH', ...(user === '' ? [] : [user]), password];
    const reply = await this.ask(...words);
    if (!(reply instanceof Error)) return;
    if (this.isClosed) throw reply;
    const isRefused = /^(WRONGPASS|NOAUTH|NOPERM) /.test(reply.message);
    const hint = isRefused ? ': add the link again with the right user and password' : '';
    throw new Error(`${formatHostPort(this.address)}: ${reply.message.replace(/\.$/, '')}${hint}`);
  }

  /** Resolves with the reply, or with an Error if the connection is lost. */
  ask(...words: readonly Word[]): Promise<Reply> {
    if (this.closedBy !== null) return Promise.resolve(this.closedBy);
    return new Promise((resolve) => {
      this.waiting.push(resolve);
      this.socket.write(encode(words));
    });
  }

  /** Like ask(), for a command that may take long. `signal` closes the connection. */
  async askPatiently(words: readonly Word[], signal: AbortSignal): Promise<Reply> {
    const close = () => this.close();
    if (signal.aborted) close();
    signal.addEventListener('abort', close, { once: true });
    this.isPatient = true;
    this.watchSilence();
    try {
      return await this.ask(...words);
    } finally {
      signal.removeEventListener('abort', close);
      this.isPatient = false;
      if (!this.isClosed) this.watchSilence();
    }
  }

  get isClosed(): boolean {
    return this.closedBy !== null;
  }

  close(): void {
    this.fail(new Error('the link has closed the connection'));
  }

  private received(chunk: Buffer): void {
    this.bytes += chunk.length;
    this.watchSilence();
    try {
      this.reader.take(chunk);
    } catch (error) {
      // The parser fails if a reply has too many elements or levels.
      this.fail(new Error('a reply cannot be read', { cause: error }));
    }
  }

  private replied(reply: Reply): void {
    if (isBroken(reply)) this.fail(reply);
    else this.waiting.shift()?.(reply);
  }

  private watchSilence(): void {
    this.cancelSilence();
    if (this.isPatient) return;
    const text = `nothing was received for ${silenceMsMax / 1000} s`;
    this.cancelSilence = this.clock.after(silenceMsMax, () => this.fail(new Error(text)));
  }

  private fail(cause: Error): void {
    if (this.closedBy !== null) return;
    const problem = serverProblem(cause);
    const text =
      problem === null ? cause.message : `${problem}: check the settings tls-... of both clusters`;
    const error = new Error(`${formatHostPort(this.address)}: ${text}`, { cause });
    this.closedBy = error;
    this.cancelSilence();
    this.socket.destroy();
    for (const resolve of this.waiting.splice(0)) resolve(error);
  }
}
