/**
 * The replica side of Redis's replication protocol: the PSYNC handshake, the RDB snapshot of a full
 * resync, and then the stream of commands. It doesn't use `RespClient`, because the snapshot and
 * the commands aren't replies.
 */

import { once } from 'node:events';
import type { Socket } from 'node:net';
import { authentication } from '../../admin/client/login.js';
import { connectOf, explainTlsError } from '../../admin/client/tls-options.js';
import type { HostPort } from '../../net/host-port.js';
import { dial } from '../../net/sockets.js';
import { RequestParser } from '../../resp/request-parser.js';
import { encodeCommand } from '../../resp/words.js';
import type { Changes, Position } from './changes.js';
import type { Source } from './source.js';

/** The source does not let this user follow it, or cannot be followed at all. */
export class NoReplication extends Error {}

/** The read timeout. By default a master sends a ping every ten seconds. */
const silenceMs = 60_000;
const noBytes = Buffer.alloc(0);
/** Matches temporary errors, which are worth retrying. */
const transient = /^-(LOADING|NOMASTERLINK|MASTERDOWN|TRYAGAIN|BUSY)\b/;

export class ReplicaLink {
  private rest: Buffer = noBytes;
  private readonly chunks: AsyncIterator<Buffer>;
  private file: 'none' | 'expected' = 'none';
  /** Where the stream of this connection begins. */
  position: Position = { id: '', offset: 0, database: 0 };

  private constructor(private readonly socket: Socket) {
    // Errors also end the iterator, which reports them.
    socket.on('error', () => {});
    socket.setTimeout(silenceMs, () =>
      socket.destroy(new Error(`no response for ${silenceMs} ms`)),
    );
    this.chunks = socket[Symbol.asyncIterator]();
  }

  /**
   * Requests the changes after `from`, or a full resync if it is null. Given the connection's local
   * address, `announce` returns the address that we advertise as this replica's own. The source
   * connects to it if it is told to hand over to us with Redis's `FAILOVER` command. Throws
   * NoReplication if the source refuses.
   */
  static async open(
    { address, login }: Source,
    from: Position | null,
    announce: (localAddress: string) => Promise<HostPort>,
  ): Promise<ReplicaLink> {
    const socket = dial(address, { open: connectOf(login.tls) });
    try {
      await once(socket, 'connect');
    } catch (error) {
      throw explainTlsError(error as Error);
    }
    const link = new ReplicaLink(socket);
    try {
      const { host, port } = await announce(socket.localAddress ?? '');
      for (const command of authentication(login)) await link.ask(command);
      // Errors are ignored here, because old versions work without the options they don't know.
      await link.say(['REPLCONF', 'listening-port', String(port)]);
      await link.say(['REPLCONF', 'ip-address', host]);
      await link.say(['REPLCONF', 'capa', 'eof', 'capa', 'psync2']);
      // Without this, Valkey 9 uses an older format and fails on hashes with expiring fields.
      await link.say(['REPLCONF', 'version', '9.1.0']);
      await link.begin(from);
      return link;
    } catch (error) {
      socket.destroy();
      throw explainTlsError(error as Error);
    }
  }

  /** Whether the source sends all keys first, because it no longer has the changes. */
  get isFullCopy(): boolean {
    return this.file === 'expected';
  }

  private async begin(from: Position | null): Promise<void> {
    const [id, offset] = from === null ? ['?', '-1'] : [from.id, String(from.offset + 1)];
    const reply = await this.ask(['PSYNC', id, offset]);
    const [word, newId, start] = reply.split(' ');
    if (word === '+CONTINUE' && from !== null) {
      this.position = { ...from, id: newId ?? from.id };
    } else if (word === '+FULLRESYNC' && Number(start) >= 0) {
      this.position = { id: newId!, offset: Number(start), database: 0 };
      this.file = 'expected';
    } else throw new NoReplication(`unexpected reply to PSYNC: ${reply}`);
  }

  /** Sends a command and returns its reply. Before PSYNC a source accepts only one at a time. */
  private async say(command: readonly string[]): Promise<string> {
    this.socket.write(encodeCommand(command));
    return this.line();
  }

  private async ask(command: readonly string[]): Promise<string> {
    const reply = await this.say(command);
    if (!reply.startsWith('-')) return reply;
    throw transient.test(reply) ? new Error(reply.slice(1)) : new NoReplication(reply.slice(1));
  }

  /** Reads the next line, skipping the empty keepalive lines sent while a snapshot is prepared. */
  private async line(): Promise<string> {
    for (;;) {
      const end = this.rest.indexOf('\n');
      if (end < 0) this.rest = Buffer.concat([this.rest, await this.next()]);
      else {
        const text = this.rest.toString('latin1', 0, end).trim();
        this.rest = this.rest.subarray(end + 1);
        if (text !== '') return text;
      }
    }
  }

  private async next(): Promise<Buffer> {
    const { value, done } = await this.chunks.next();
    if (done === true) throw new Error('the source closed the connection');
    return value;
  }

  /** Yields the snapshot's bytes. The changes made since it was taken follow in the stream. */
  async *fileParts(): AsyncGenerator<Buffer, void, void> {
    const head = await this.line();
    const [, length, mark] = /^\$(?:(\d+)|EOF:(.{40}))$/.exec(head) ?? [];
    if (mark !== undefined) yield* this.untilMark(Buffer.from(mark, 'latin1'));
    else if (length !== undefined) yield* this.bytes(Number(length));
    else throw new Error(`the source did not send a copy of its keys: ${head}`);
    this.file = 'none';
  }

  private async *bytes(length: number): AsyncGenerator<Buffer, void, void> {
    for (let left = length; left > 0; ) {
      if (this.rest.length === 0) this.rest = await this.next();
      const part = this.rest.subarray(0, left);
      this.rest = this.rest.subarray(part.length);
      left -= part.length;
      yield part;
    }
  }

  /**
   * Reads a diskless transfer, which ends with a marker because its length isn't known in advance.
   * The source sends nothing after the marker until we acknowledge.
   */
  private async *untilMark(mark: Buffer): AsyncGenerator<Buffer, void, void> {
    for (;;) {
      const end = this.rest.length - mark.length;
      if (end > 0) yield this.rest.subarray(0, end);
      if (end > 0) this.rest = this.rest.subarray(end);
      if (this.rest.equals(mark)) break;
      this.rest = Buffer.concat([this.rest, await this.next()]);
    }
    this.rest = noBytes;
  }

  /** Adds all changes to what `changes` returns. Rejects when the connection is lost. */
  async receive(changes: () => Changes): Promise<never> {
    const parser = new RequestParser();
    for (let received = this.position.offset; ; this.rest = await this.next()) {
      parser.feed(this.rest);
      received += this.rest.length;
      while (parser.next()) changes().take(parser.args, received - parser.buffered);
      // Don't retry, because a new connection would receive the same bytes.
      if (parser.failed) {
        const advice = 'Delete the progress file, and import again with --replace';
        throw new NoReplication(`its replication stream is corrupt: ${parser.error}. ${advice}`);
      }
    }
  }

  /**
   * Acknowledges a replication offset. After a diskless transfer, the first call starts the stream.
   */
  acknowledge(offset: number): void {
    this.socket.write(encodeCommand(['REPLCONF', 'ACK', String(offset)]));
  }

  close(): void {
    this.socket.destroy();
  }
}
