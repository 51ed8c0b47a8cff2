/**
 * A raw client connection. It sends each command once and waits for the reply, without retries,
 * redirects or reconnects (requirement 68). It closes permanently as soon as a reply is late or
 * unexpected.
 */

import type { HostPort } from '../src/net/host-port.js';
import { RespClient } from '../src/net/resp-client.js';
import { asTextReply, type TextReply as Reply } from '../src/resp/reply.js';
import { encodeCommands } from '../src/resp/words.js';

export type { Reply };

const answerMsMax = 4000;
const connectMsMax = 1000;

export class Connection extends RespClient {
  private constructor(address: HostPort) {
    // This sees each reply first, and returns true to discard it. A reply that no command is
    // waiting for closes the connection, because it could be mistaken for the next command's reply.
    const intercept = () => {
      if (!this.isWaiting) this.close();
      return this.isClosed;
    };
    super(address, { intercept });
  }

  /** Opens a connection. Returns null if the node does not answer. */
  static async open(address: HostPort): Promise<Connection | null> {
    const connection = new Connection(address);
    const cancel = connection.closeAfter(connectMsMax);
    const connected = new Promise((resolve) => connection.socket.once('connect', resolve));
    await Promise.race([connected, connection.ended]);
    cancel();
    return connection.isClosed ? null : connection;
  }

  /**
   * Sends commands and returns one reply for each. Returns null if replies are missing, so that the
   * effects are unknown.
   */
  ask(commands: readonly (readonly string[])[], timeoutMs = answerMsMax): Promise<Reply[] | null> {
    return this.send(encodeCommands(commands), commands.length, timeoutMs).then(
      (replies) => replies.map(asTextReply),
      () => null,
    );
  }
}
