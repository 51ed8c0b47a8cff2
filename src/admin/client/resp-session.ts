/**
 * A RespClient that logs in as the operator, and adds advice to TLS errors. For one-off requests,
 * use ask.ts.
 */

import type { HostPort } from '../../net/host-port.js';
import { RespClient } from '../../net/resp-client.js';
import type { Reply } from '../../resp/reply.js';
import { encodeCommand, type Word } from '../../resp/words.js';
import { authentication, type Login } from './login.js';
import { connectOf, explainTlsError } from './tls-options.js';

export class RespSession extends RespClient {
  /** Does not log in. Without options for TLS, the connection is plain text. */
  constructor(address: HostPort, tls: Login['tls']) {
    super(address, { connect: connectOf(tls), explain: explainTlsError });
  }

  /** Resolves when the login was accepted. */
  static async open(address: HostPort, login: Login, timeoutMs: number): Promise<RespSession> {
    const session = new RespSession(address, login.tls);
    try {
      let refusal: unknown = null;
      for (const command of authentication(login)) {
        refusal = await session.ask(command, timeoutMs).then(
          () => null,
          (error: unknown) => error,
        );
        if (refusal === null) break;
      }
      if (refusal !== null) throw refusal;
      return session;
    } catch (error) {
      session.close();
      throw error;
    }
  }

  /** Sends a command, which may be pipelined behind others. Throws ErrorReply if it is refused. */
  async ask(command: readonly Word[], timeoutMs: number): Promise<Reply> {
    const [reply] = await this.send(encodeCommand(command), 1, timeoutMs);
    if (reply instanceof Error) throw reply;
    return reply!;
  }

  /** Stops sending, and resolves when the connection is closed. The caller must limit the time. */
  async leave(): Promise<void> {
    this.socket.end();
    await this.ended;
  }

  /** Combines the commands that are sent in the same tick into one socket write. */
  override send(bytes: Buffer, count: number, timeoutMs: number | null = null) {
    this.socket.cork();
    process.nextTick(() => this.socket.uncork());
    return super.send(bytes, count, timeoutMs);
  }
}
