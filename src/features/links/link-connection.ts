/**
 * A connection to a node of another cluster. It sends commands like any Redis client and returns
 * the replies in order.
 */

import { formatHostPort, type HostPort } from '../../net/host-port.js';
import { ConnectionClosed, RespClient } from '../../net/resp-client.js';
import { serverProblem } from '../../net/tls/causes.js';
import { type Connect, connectWithTls } from '../../net/tls/client-tls.js';
import type { Credentials } from '../../net/tls/credentials.js';
import type { Clock } from '../../ports.js';
import type { Reply } from '../../resp/reply.js';
import { encodeCommand, type Word } from '../../resp/words.js';

/** How to log in to the other cluster. An empty string means the default user, or no password. */
export interface LinkLogin {
  readonly user: string;
  readonly password: string;
}

export interface LinkConnectionParts {
  readonly clock: Pick<Clock, 'after'>;
  /** Opens connections without TLS. Defaults to the machine's real network. */
  readonly connect?: Connect;
}

/**
 * The idle timeout. A working node sends something every second, but a new connection may take
 * longer, because the node first asks its leader for the latest users.
 */
const silence = { ms: 10_000, text: 'nothing was received for 10 s' };

export class LinkConnection {
  private readonly client: RespClient;

  private constructor(
    readonly address: HostPort,
    clock: Pick<Clock, 'after'>,
    connect: Connect | undefined,
  ) {
    const explain = (cause: Error) =>
      new Error(`${formatHostPort(address)}: ${reasonOf(cause)}`, { cause });
    this.client = new RespClient(address, { clock, connect, explain });
    this.client.limitSilence(silence);
  }

  /**
   * Starts connecting. Commands can be sent immediately. If `credentials` is null, TLS isn't used.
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
   * Logs in, and rejects if the node refuses or doesn't answer. It makes a round trip even without
   * a password, to check that the node is running. The operating system accepts connections for a
   * paused node too, so our next command could otherwise wait in its socket, and run long after we
   * had given up on it.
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
    return this.client.send(encodeCommand(words), 1).then(
      ([reply]) => reply!,
      (error: Error) => error,
    );
  }

  /** Like `ask`, for a slow command. Aborting `signal` closes the connection. */
  async askWithoutTimeout(words: readonly Word[], signal: AbortSignal): Promise<Reply> {
    const close = () => this.close();
    if (signal.aborted) close();
    signal.addEventListener('abort', close, { once: true });
    // The operating system still detects a dead connection.
    this.client.limitSilence(null);
    try {
      return await this.ask(...words);
    } finally {
      signal.removeEventListener('abort', close);
      this.client.limitSilence(silence);
    }
  }

  /** Number of bytes received. */
  get bytes(): number {
    return this.client.receivedBytes;
  }

  get isClosed(): boolean {
    return this.client.isClosed;
  }

  close(): void {
    this.client.close(new Error('the link has closed the connection'));
  }
}

function reasonOf(cause: Error): string {
  if (cause instanceof ConnectionClosed) return 'the connection was closed';
  const problem = serverProblem(cause);
  return problem === null
    ? cause.message
    : `${problem}: check the settings tls-... of both clusters`;
}
