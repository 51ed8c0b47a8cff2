/**
 * Logs commands for the queue of waiting clients. Unlike a LogWriter it never forwards or repeats
 * one, because what a leader has decided holds only in its own term.
 */

import type { Group, Origin } from '../../group/group.js';
import { ReplyBuffer } from '../../resp/reply-buffer.js';
import { commandOfAll, type Word } from '../../resp/words.js';
import type { WriteSpec } from '../../statemachine/command-spec.js';

const minus = '-'.charCodeAt(0);

export class LogSender implements Origin {
  pending = 0;
  lastWrite = 0;
  seenIndex = 0;
  database = 0;
  readonly protocol = 2;
  readonly tracker = null;
  readonly stale = false;
  readonly reply = new ReplyBuffer();
  /** The callbacks of the accepted commands, in the order of their replies. */
  private readonly callbacks: ((isApplied: boolean) => void)[] = [];

  constructor(private readonly group: Pick<Group, 'write'>) {}

  /** Returns false if the command is not accepted. Otherwise `done` gets its outcome. */
  send(
    spec: WriteSpec,
    words: readonly Word[],
    database: number,
    done: (isApplied: boolean) => void,
  ): boolean {
    this.database = database;
    this.callbacks.push(done);
    const isAccepted = this.group.write(this, spec, commandOfAll([spec.name, ...words])) === null;
    if (!isAccepted) this.callbacks.pop();
    return isAccepted;
  }

  answered(): void {
    const done = this.callbacks.shift()!;
    done(this.reply.take()?.[0] !== minus);
  }
}
