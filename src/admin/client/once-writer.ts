/**
 * Sends many writes to a cluster, such that each takes effect exactly once. Each write carries a
 * session ID and a sequence number (TGCACHE ONCE), which let the cluster discard duplicates. So if
 * the connection or the leader is lost, we can safely resend the unanswered writes to another node.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { HostPort } from '../../net/host-port.js';
import { ErrorReply } from '../../net/resp-client.js';
import type { Reply } from '../../resp/reply.js';
import { encodeCommand, encodeCommands, type Word } from '../../resp/words.js';
import { CommandError } from '../command-error.js';
import type { Login } from './login.js';
import { errorForPeople, isTransient } from './refusals.js';
import { RespSession } from './resp-session.js';
import { isCaughtUp, type NodeStatus, rankedNodes } from './status.js';
import { TlsError } from './tls-options.js';

/** How long to retry a write by default. It is long enough for all nodes to restart. */
const usualRetryMsMax = 60_000;
/** The reply timeout. */
const answerMs = 30_000;
const pauseMs = 200;
/** The limit to assume if we can't read the cluster's `proto-max-bulk-len`. */
const argumentBytesMax = 512 * 1024 * 1024;
/** Errors after which the write should be retried on another node. */
const elsewhere = /^(MOVED|CLUSTERDOWN|LOADING)\b/;

/** The maximum number of writes per batch. */
const writesAtOnce = 500;

/** A write that hasn't been sent yet. */
interface Write {
  readonly words: readonly Word[];
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: unknown) => void;
}

export interface WriterOptions {
  /** How long to keep retrying a write. */
  readonly retryMsMax?: number;
  /** Called with the reason before each retry. */
  readonly onRetry?: (reason: string) => void;
  /** Called after MOVED. It should throw if the key may have moved to another shard. */
  readonly onMoved?: () => Promise<void>;
}

/** Prefers the leader, because other nodes would only forward the writes to it. */
function rank(node: NodeStatus, leader: NodeStatus | null): number {
  if (node === leader) return 0;
  return leader !== null && isCaughtUp(node, leader) ? 1 : 2;
}

export class OnceWriter {
  private connection: Promise<RespSession>;
  private database = '0';
  private session = Promise.resolve('');
  /** The sequence number of the last write. */
  private number = 0;
  private isClosed = false;
  /** The writers that another() has opened. */
  private readonly others: OnceWriter[] = [];
  private writes: Write[] = [];
  /** We reject longer arguments, because a node would disconnect and we'd keep resending them. */
  private argumentBytesMax = argumentBytesMax;

  private constructor(
    private readonly addresses: readonly HostPort[],
    private readonly login: Login,
    private readonly options: WriterOptions,
  ) {
    this.connection = this.connect();
  }

  /** Throws CommandError if no node accepts the connection and the login. */
  static async open(
    addresses: readonly HostPort[],
    login: Login,
    options: WriterOptions = {},
  ): Promise<OnceWriter> {
    const writer = new OnceWriter(addresses, login, options);
    // Later connections are retried, because the nodes may just be restarting. The first one isn't,
    // because nothing has shown yet that there is a cluster at these addresses.
    await writer.connection.catch(({ message }: Error) => {
      throw new CommandError(`couldn't connect to any node: ${errorForPeople(message)}`);
    });
    writer.session = writer.newSession();
    await writer.session;
    const setting = await writer.send(encodeCommand(['CONFIG', 'GET', 'proto-max-bulk-len']));
    // Keep the default if the user isn't allowed to run CONFIG GET.
    if (Array.isArray(setting)) writer.argumentBytesMax = Number(String(setting[1]));
    return writer;
  }

  /**
   * Returns true if the cluster knows this session, which shows that it is the same cluster that
   * issued the session earlier. To find out, this sends a write in that session, and checks for a
   * NOSESSION error. The write is a PERSIST of `unusedKey`, which changes nothing if that key
   * doesn't exist.
   */
  async knows(session: string, unusedKey: string): Promise<boolean> {
    const reply = await this.send(
      encodeCommand(['TGCACHE', 'ONCE', session, '1', 'PERSIST', unusedKey]),
    );
    return !(reply instanceof Error && reply.message.startsWith('NOSESSION '));
  }

  async newSession(): Promise<string> {
    return String(await this.ask(['TGCACHE', 'SESSION']));
  }

  /** Sends a command that is safe to run twice. Throws CommandError if it is refused. */
  async ask(words: readonly Word[]): Promise<Reply> {
    const reply = await this.send(encodeCommand(words));
    if (reply instanceof Error) throw new CommandError(errorForPeople(reply.message));
    return reply;
  }

  /** Returns the reply, which may be an error. Throws CommandError if no node answers in time. */
  write(words: readonly Word[]): Promise<Reply> {
    if (words.some(({ length }) => length > this.argumentBytesMax)) {
      return Promise.resolve(new Error('ERR the value is longer than proto-max-bulk-len'));
    }
    return new Promise((resolve, reject) => {
      // Batch the writes that are made in the same tick, which is much cheaper per write.
      if (this.writes.length === 0) process.nextTick(() => this.sendWrites());
      this.writes.push({ words, resolve, reject });
      if (this.writes.length === writesAtOnce) this.sendWrites();
    });
  }

  private sendWrites(): void {
    const writes = this.writes;
    this.writes = [];
    if (writes.length === 0) return;
    this.answer(writes).catch((error) => {
      for (const { reject } of writes) reject(error);
    });
  }

  private async answer(writes: readonly Write[]): Promise<void> {
    const { session } = this;
    const name = await session;
    const commands = writes.map(({ words }) => {
      return ['TGCACHE', 'ONCE', name, String(++this.number), ...words];
    });
    const replies = await this.sendAll(encodeCommands(commands), writes.length);
    for (const [at, { words, resolve, reject }] of writes.entries()) {
      const reply = replies[at]!;
      if (reply instanceof Error && reply.message.startsWith('NOSESSION ')) {
        // The cluster evicted our idle session to make space for newer ones.
        if (this.session === session) this.session = this.newSession();
        this.write(words).then(resolve, reject);
      } else resolve(reply);
    }
  }

  /** Selects the database for later writes. Call it only when no writes are pending. */
  async select(database: string): Promise<Reply> {
    const reply = await this.send(encodeCommand(['SELECT', database]));
    if (!(reply instanceof Error)) this.database = database;
    return reply;
  }

  /** Opens a second writer in database 0, which is closed together with this one. */
  async another(): Promise<OnceWriter> {
    const other = new OnceWriter(this.addresses, this.login, this.options);
    this.others.push(other);
    if (this.isClosed) other.close();
    other.session = other.newSession();
    await other.session;
    return other;
  }

  close(): void {
    for (const other of this.others) other.close();
    this.isClosed = true;
    this.disconnect();
  }

  private disconnect(): void {
    this.connection.then(
      (session) => session.close(),
      () => {},
    );
  }

  private async send(command: Buffer): Promise<Reply> {
    const [reply] = await this.sendAll(command, 1);
    return reply!;
  }

  /**
   * Sends `count` encoded commands and returns their replies. If any outcome is unknown, it resends
   * all of them.
   */
  private async sendAll(commands: Buffer, count: number): Promise<readonly Reply[]> {
    const { onMoved, onRetry, retryMsMax = usualRetryMsMax } = this.options;
    const untilMs = performance.now() + retryMsMax;
    for (;;) {
      const { connection } = this;
      try {
        const replies = await (await connection).send(commands, count, answerMs);
        const transientError = replies.find((each) => each instanceof Error && isTransient(each));
        if (transientError === undefined) return replies;
        throw transientError;
      } catch (error) {
        const { message } = error as Error;
        const isReply = error instanceof ErrorReply;
        const isFinal = error instanceof TlsError || error instanceof CommandError;
        if (isFinal || this.isClosed || performance.now() > untilMs) {
          throw new CommandError(errorForPeople(message));
        }
        if (message.startsWith('MOVED ')) await onMoved?.();
        onRetry?.(message);
        await sleep(pauseMs);
        // Only reconnect if another batch hasn't already, so that all share the new connection.
        const canStay = isReply && !elsewhere.test(message);
        if (canStay || this.connection !== connection) continue;
        this.disconnect();
        this.connection = this.connect();
      }
    }
  }

  private async connect(): Promise<RespSession> {
    let failure = new Error('no node responded');
    for (const address of await rankedNodes(this.addresses, this.login, rank)) {
      try {
        const session = await RespSession.open(address, this.login, answerMs);
        // This also shows that the node answers.
        await session.ask(['SELECT', this.database], answerMs).catch((error: Error) => {
          session.close();
          throw error;
        });
        return session;
      } catch (error) {
        failure = error as Error;
        if (error instanceof ErrorReply && !isTransient(error)) break;
      }
    }
    const isRefused = failure instanceof ErrorReply && !isTransient(failure);
    throw isRefused ? new CommandError(failure.message) : failure;
  }
}
