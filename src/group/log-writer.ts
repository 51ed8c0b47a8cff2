/**
 * Writes commands of the node itself to the log, in the order of the calls and without a client. At
 * a follower they are forwarded to the leader.
 */
import { limits } from '../limits.js';
import type { Clock } from '../ports.js';
import { type Reply, ReplyReader } from '../resp/reply.js';
import { ReplyBuffer } from '../resp/reply-buffer.js';
import { commandOfAll, type Word } from '../resp/words.js';
import type { KeyspaceSpec } from '../statemachine/command-spec.js';
import type { Group, Origin, Refusal } from './group.js';

const retryMs = 20;
/** The refusals that usually end soon. */
const passing: ReadonlySet<Refusal> = new Set(['overloaded', 'no-leader', 'unknown-member']);

export class LogWriter implements Origin {
  pending = 0;
  lastWrite = 0;
  seenIndex = 0;
  readonly protocol = 2;
  readonly tracker = null;
  readonly stale = false;
  database = 0;
  readonly reply = new ReplyBuffer();
  private readonly waiting: ((reply: Reply) => void)[] = [];
  private readonly reader = new ReplyReader((reply) => this.waiting.shift()?.(reply));
  /** The previous command, until it is accepted or refused for good. */
  private accepted: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly group: Pick<Group, 'write'>,
    private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>,
  ) {}

  /**
   * Resolves with the reply, which may be an Error, or with the reason why the command was not
   * accepted within `withinMs`. Then it was not done. Like the name of a client's command, the
   * first word is not logged.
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
      this.waiting.push(resolve);
      this.database = database;
      const refusal = this.group.write(this, spec, args);
      if (refusal === null) return { reply };
      this.waiting.splice(this.waiting.indexOf(resolve), 1);
      if (!passing.has(refusal)) return refusal;
      if (this.clock.monotonicMs() >= untilMs) return refusal;
      await new Promise<void>((done) => this.clock.after(retryMs, done));
    }
  }

  // Origin

  forwardsToLeader(): boolean {
    return true;
  }

  answered(): void {
    const bytes = this.reply.take();
    if (bytes !== null) this.reader.take(bytes);
  }
}
