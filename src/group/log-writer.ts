/**
 * Writes the node's own commands to the log, without a client. The caller passes a command's spec
 * and its arguments, without the command's name.
 */

import { limits } from '../limits.js';
import type { Clock } from '../ports.js';
import { type Reply, ReplyReader } from '../resp/reply.js';
import { ReplyBuffer } from '../resp/reply-buffer.js';
import { commandOfAll, type Word } from '../resp/words.js';
import type { KeyspaceSpec } from '../statemachine/api/specs.js';
import type { Operations, Refusal } from './group.js';
import type { Origin } from './origin.js';
import { isTransient } from './refusals.js';

const retryMs = 20;
const errorStart = '-'.charCodeAt(0);

/** Stands in for a client. */
export class LogWriter implements Origin {
  pending = 0;
  lastWrite = 0;
  seenIndex = 0;
  readonly protocol = 2;
  readonly tracker = null;
  readonly stale = false;
  database = 0;
  readonly reply = new ReplyBuffer();
  /** The callbacks of the accepted commands, in the order of their replies. */
  private readonly waiting: ((reply: Buffer) => void)[] = [];
  /** Resolves once the previous command has been accepted or finally refused. */
  private accepted: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly group: Pick<Operations, 'write' | 'writeAsLeader'>,
    private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>,
  ) {}

  /**
   * Writes a command from any node, preserving the order of calls. Resolves with the reply, which
   * may be an Error. If the command isn't accepted within `withinMs`, it has no effect, and this
   * resolves with the refusal.
   */
  async write(
    spec: KeyspaceSpec,
    words: readonly Word[],
    withinMs: number = limits.waitMsMax,
    database = 0,
  ): Promise<{ readonly reply: Reply } | { readonly refusal: Refusal }> {
    const before = this.accepted;
    const submitted = before.then(() => this.submit(spec, words, withinMs, database));
    this.accepted = submitted;
    const outcome = await submitted;
    return typeof outcome === 'string' ? { refusal: outcome } : { reply: await outcome.reply };
  }

  /**
   * Submits a command through Operations.writeAsLeader(), without retrying it. Returns false if it
   * is refused, and otherwise calls `done` later.
   */
  writeAsLeader(
    spec: KeyspaceSpec,
    words: readonly Word[],
    database: number,
    done: (isApplied: boolean) => void,
  ): boolean {
    this.database = database;
    this.waiting.push((reply) => done(reply[0] !== errorStart));
    const refusal = this.group.writeAsLeader(this, spec, commandOfAll([spec.name, ...words]));
    if (refusal !== null) this.waiting.pop();
    return refusal === null;
  }

  private async submit(
    spec: KeyspaceSpec,
    words: readonly Word[],
    withinMs: number,
    database: number,
  ): Promise<Refusal | { readonly reply: Promise<Reply> }> {
    const args = commandOfAll([spec.name, ...words]);
    const untilMs = this.clock.monotonicMs() + withinMs;
    for (;;) {
      // The reply may arrive during the call.
      let resolve!: (reply: Reply) => void;
      const reply = new Promise<Reply>((done) => {
        resolve = done;
      });
      const take = (bytes: Buffer) => new ReplyReader(resolve).take(bytes);
      this.waiting.push(take);
      this.database = database;
      const refusal = this.group.write(this, spec, args);
      if (refusal === null) return { reply };
      this.waiting.splice(this.waiting.indexOf(take), 1);
      if (!isTransient(refusal)) return refusal;
      if (this.clock.monotonicMs() >= untilMs) return refusal;
      await new Promise<void>((done) => this.clock.after(retryMs, done));
    }
  }

  forwardsToLeader(): boolean {
    return true;
  }

  answered(): void {
    this.waiting.shift()!(this.reply.take()!);
  }
}
