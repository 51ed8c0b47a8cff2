/**
 * Pipelines the commands that write imported keys, limits how many are in flight, and counts their
 * outcomes. Both the HTTP API and the command line use it.
 */

import { limits } from '../../limits.js';
import type { Reply } from '../../resp/reply.js';
import type { Word } from '../../resp/words.js';
import { moveLimits } from '../limits.js';
import { blessing, lacksKey } from '../rdb/blessings.js';
import { shownKey } from '../rdb/shown-key.js';

/** Sends a command. Commands must be executed and answered in the order they were sent. */
export type Send = (command: readonly Word[]) => Promise<Reply>;

/** Where in the file a command came from, for use in error messages. */
export interface Source {
  readonly line: number;
  /** Set for RDB files, in which `line` is only the key's ordinal number. */
  readonly key?: Uint8Array;
  /** The database of the key in an RDB file. */
  readonly database?: number;
}

/** A command awaiting its reply, or a key that was refused without being sent. */
interface Sent {
  readonly source: Source;
  readonly reply: Promise<Reply> | Error;
  readonly bytes: number;
}

export interface RefusedKey {
  /** The line in the file, or the number of the key in an RDB file. */
  readonly line: number;
  readonly why: string;
}

/**
 * The number of keys with each outcome, and the first refusals. `set` keys were written, `kept`
 * ones already existed and weren't overwritten, and `expired` ones had expired before the import.
 * `notKnown` ones got UNCERTAIN, so they may or may not have been written.
 */
export interface ImportResult
  extends Readonly<Record<'set' | 'kept' | 'expired' | 'refused' | 'notKnown', number>> {
  /** The first refusal's line and reason, or null if no key was refused. */
  readonly why: string | null;
  readonly refusals: readonly RefusedKey[];
}

export interface SenderOptions {
  /** True to keep existing keys instead of overwriting them. */
  readonly keepsKnown: boolean;
  /** The maximum number of keys that are set at the same time. */
  readonly keysAtOnce: number;
  /** Receives each refusal. The result contains only the first ones. */
  readonly onRefusal?: (refusal: RefusedKey, source: Source) => void;
}

export class KeySender {
  private readonly counts = { set: 0, kept: 0, expired: 0, refused: 0, notKnown: 0 };
  private readonly refusals: RefusedKey[] = [];
  private readonly sent: Sent[] = [];
  private bytes = 0;

  constructor(
    private readonly send: Send,
    private readonly options: SenderOptions,
  ) {}

  get keepsKnown(): boolean {
    return this.options.keepsKnown;
  }

  /** The number of keys that are known to be set or kept. */
  get settled(): number {
    return this.counts.set + this.counts.kept;
  }

  /** Sends the command that sets a key, and resolves when the next one can be sent. */
  set(source: Source, command: readonly Word[], { isBlessed = false } = {}): Promise<void> {
    let bytes = 0;
    for (const word of command) bytes += word.length;
    const reply = isBlessed ? this.setBlessed(command) : this.send(command);
    // `settle` rethrows a failure in order. Until then, avoid an unhandled rejection.
    reply.catch(() => {});
    return this.add({ source, bytes, reply });
  }

  /** Only blesses the key if the command has set it, and hasn't kept an existing one. */
  private async setBlessed(command: readonly Word[]): Promise<Reply> {
    const reply = await this.send(command);
    if (reply === null || reply instanceof Error) return reply;
    const blessed = await this.send(blessing(command[1]!, true));
    return lacksKey(blessed)
      ? new Error('it expired or was evicted before it could be blessed')
      : blessed;
  }

  /** Counts a key that cannot be set. */
  refuse(source: Source, why: string): Promise<void> {
    return this.add({ source, bytes: 0, reply: new Error(why) });
  }

  private async add(sent: Sent): Promise<void> {
    this.sent.push(sent);
    this.bytes += sent.bytes;
    const { keysAtOnce } = this.options;
    // Keep at most about one log entry's worth of bytes in flight.
    while (this.sent.length >= keysAtOnce || this.bytes > limits.batchBytesMax) await this.settle();
  }

  /**
   * Waits for all pending replies, and then runs a command that isn't counted as a key, such as
   * SELECT. Returns its error message, or null if it succeeded.
   */
  async run(...command: readonly Word[]): Promise<string | null> {
    while (this.sent.length > 0) await this.settle();
    const reply = await this.send(command);
    return reply instanceof Error ? reply.message : null;
  }

  /** Counts a key that had expired before it could be imported. */
  expired(): void {
    this.counts.expired++;
  }

  /** Waits for the oldest command. */
  private async settle(): Promise<void> {
    const sent = this.sent.shift()!;
    const reply = await sent.reply;
    this.bytes -= sent.bytes;
    if (!(reply instanceof Error)) this.counts[reply === null ? 'kept' : 'set']++;
    // RESTORE without REPLACE replies with BUSYKEY if the key exists.
    else if (reply.message.startsWith('BUSYKEY ')) this.counts.kept++;
    else if (reply.message.startsWith('UNCERTAIN ')) this.counts.notKnown++;
    else {
      this.counts.refused++;
      this.explain(sent.source, reply.message, reply !== sent.reply);
    }
  }

  private explain(source: Source, text: string, wasSent: boolean): void {
    const { line, key } = source;
    const about = key === undefined ? '' : `'${shownKey(key)}' ${wasSent ? 'was refused: ' : ''}`;
    const refusal = { line, why: about + text };
    if (this.refusals.length < moveLimits.importRefusalsMax) this.refusals.push(refusal);
    this.options.onRefusal?.(refusal, source);
  }

  async end(): Promise<ImportResult> {
    while (this.sent.length > 0) await this.settle();
    const [first] = this.refusals;
    const why = first === undefined ? null : `line ${first.line}: ${first.why}`;
    return { ...this.counts, why, refusals: this.refusals };
  }
}
