/** A state machine in this process, for figures that the network and the disk would hide. */
import { newestLevel } from '../../../src/levels.js';
import { Args } from '../../../src/resp/args.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import { specByName } from '../../../src/statemachine/commands/client-commands.js';
import { BatchWriter } from '../../../src/statemachine/entries/batch-format.js';
import { classBytes } from '../../../src/statemachine/keyspace/memory/size-classes.js';
import { PAGE_META_WORDS, PageMeta } from '../../../src/statemachine/keyspace/memory/slab.js';
import { RECORD_WORDS } from '../../../src/statemachine/keyspace/records/record-pages.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';

export type Command = readonly string[];

export class Machine {
  private readonly machine: StateMachine;
  private readonly writer = new BatchWriter();
  private readonly replies = new ReplyBuffer((error) => {
    throw new Error(error);
  });
  private readonly repliesOrErrors = new ReplyBuffer();

  constructor(settings: readonly (readonly [string, string])[] = []) {
    this.machine = new StateMachine(undefined, 0, [['level', String(newestLevel())], ...settings]);
  }

  /** Applies the commands as one entry. Returns the microseconds that this took. */
  apply(commands: readonly Command[]): number {
    const micros = this.run(commands);
    this.replies.take();
    return micros;
  }

  /** Returns the reply to a command in RESP2. */
  ask(command: Command): string {
    this.run([command]);
    return this.replies.take()!.toString('latin1');
  }

  /** Like ask(), but returns an error reply instead of throwing. */
  attempt(command: Command): string {
    this.run([command], this.repliesOrErrors);
    return this.repliesOrErrors.take()!.toString('latin1');
  }

  private run(commands: readonly Command[], replies = this.replies): number {
    const { machine, writer } = this;
    writer.begin();
    for (const words of commands) {
      const args = new Args();
      args.reset(Buffer.from(words.join('')));
      for (const word of words) args.push(args.byteLength, args.byteLength + word.length);
      writer.append(specByName(words[0]!)!.opcode, args, 0);
    }
    const entry = writer.finish(1_700_000_000_000, 1);
    const began = performance.now();
    const count = machine.beginEntry(machine.appliedIndex + 1, entry);
    for (let nth = 0; nth < count; nth++) machine.applyNext(replies);
    machine.endEntry();
    return 1000 * (performance.now() - began);
  }

  /** The size of the blocks in use, and of the records and buckets of the keys. */
  get memory(): number {
    const { size, nodes } = this.machine.keyspace;
    const { own, pages, pageMeta } = nodes.blocks;
    let bytes = 4 * (RECORD_WORDS + 1) * size;
    for (const buffer of own.bytes) bytes += buffer.length;
    for (let page = 0; page < pages.pageCount; page++) {
      const meta = (word: number) => pageMeta.get(page * PAGE_META_WORDS + word);
      const sizeClass = meta(PageMeta.sizeClass);
      if (sizeClass > 0) bytes += meta(PageMeta.used) * classBytes(sizeClass - 1);
    }
    return bytes;
  }
}
