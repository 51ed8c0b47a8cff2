/**
 * Uses keyspace events to learn which of a source's keys change. This is the fallback for servers
 * that don't allow replication, such as managed services. Missed events can't be recovered, so all
 * keys are copied again after every reconnect. unreported-changes.ts finds the changes that trigger
 * no events.
 */

import { authentication } from '../../admin/client/login.js';
import { connectOf } from '../../admin/client/tls-options.js';
import { CommandError } from '../../admin/command-error.js';
import { ConnectionClosed, RespClient } from '../../net/resp-client.js';
import type { Reply } from '../../resp/reply.js';
import { encodeCommand, encodeCommands } from '../../resp/words.js';
import type { Changes, Position } from './changes.js';
import type { Source } from './source.js';
import { isForbidden, isUnknown, withRights } from './source-reader.js';
import type { UnreportedChanges } from './unreported-changes.js';

/** The interval at which the source is pinged and checked for changes that trigger no events. */
const askEveryMs = 3000;
const silenceMs = 60_000;
const channel = /^__keyspace@(\d+)__:(.*)$/s;

export class EventLink {
  /** Unlike a replication link, this one never starts with an RDB file of all keys. */
  readonly isFullCopy = false;
  /** A placeholder, because events have no replication ID or offset to resume from. */
  readonly position: Position = { id: 'events', offset: 0, database: 0 };
  private changes: (() => Changes) | null = null;
  private readonly client: RespClient;
  private timer: NodeJS.Timeout | undefined;
  private asking = Promise.resolve();
  private isClosed = false;

  private constructor(
    { address, login }: Source,
    private readonly unreported: UnreportedChanges,
  ) {
    this.client = new RespClient(address, {
      connect: connectOf(login.tls),
      explain: (cause) =>
        cause instanceof ConnectionClosed ? new Error('the source closed the connection') : cause,
      intercept: (reply) => this.take(reply),
    });
    this.client.limitSilence({ ms: silenceMs, text: `no response for ${silenceMs} ms` });
  }

  /** Throws CommandError if the source refuses the subscription, because retrying wouldn't help. */
  static async open(source: Source, unreported: UnreportedChanges): Promise<EventLink> {
    const link = new EventLink(source, unreported);
    const commands = [...authentication(source.login), ['PSUBSCRIBE', '__keyspace@*__:*']];
    try {
      await link.client.send(encodeCommands(commands), commands.length);
      await unreported.begin();
    } catch (error) {
      link.close();
      throw explainRefusal(error as Error, source);
    }
    return link;
  }

  /** Consumes events and errors. Returns false for a successful reply, which goes to its caller. */
  private take(reply: Reply): boolean {
    if (reply instanceof Error) {
      this.client.close(reply);
      return true;
    }
    const [kind, , name] = Array.isArray(reply) ? (reply as readonly Buffer[]) : [];
    if (String(kind) !== 'pmessage') return false;
    const [, database, key] = channel.exec(name!.toString('latin1')) ?? [];
    if (key !== undefined) this.changes?.().takeKey(Number(database), key);
    return true;
  }

  /** Resolves when all earlier changes are known. Calls `onProgress` if that takes long. */
  async latest(onProgress: () => void): Promise<void> {
    await this.asking;
    clearTimeout(this.timer);
    await this.unreported.findAll(this.changes!, onProgress);
    await this.ping();
  }

  private async ping(): Promise<void> {
    await this.client.send(encodeCommand(['PING']), 1);
  }

  private askLater(): void {
    if (this.isClosed) return;
    this.timer = setTimeout(() => {
      this.asking = this.ping()
        .then(() => this.unreported.findSome(this.changes!))
        .then(
          () => this.askLater(),
          // Closing the connection makes `receive` reject with this error.
          (error: Error) => this.client.close(error),
        );
    }, askEveryMs);
  }

  /** Like ReplicaLink.receive(), but learns of the changes from events. */
  receive(changes: () => Changes): Promise<never> {
    this.changes = changes;
    changes().suspectAll();
    this.askLater();
    return this.client.ended.then((error) => Promise.reject(error));
  }

  close(): void {
    this.isClosed = true;
    clearTimeout(this.timer);
    this.client.close();
  }
}

function explainRefusal(error: Error, { name }: Source): Error {
  const { message } = error;
  if (isUnknown(error)) {
    return new CommandError(
      `can't follow ${name}, because it doesn't support PSUBSCRIBE (${message}). Stop your ` +
        "applications' writes, export its data as an RDB file, and use 'import file'",
    );
  }
  if (!isForbidden(error)) return error;
  return new CommandError(`can't follow ${name}: ${withRights(message)}`);
}
