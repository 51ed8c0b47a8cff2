/** Has a OnceWriter for each shard of a destination, and gives each write to the right ones. */
import { OnceWriter, type WriterOptions } from '../../admin/client/once-writer.js';
import type { Reply } from '../../resp/reply.js';
import type { Word } from '../../resp/words.js';
import { tagOfSlot } from '../../statemachine/api/slots.js';
import type { Destination } from './destination.js';

export class ClusterWriter {
  private constructor(
    readonly destination: Destination,
    /** In the order of the destination. A cluster without shards has one. */
    readonly shards: readonly OnceWriter[],
  ) {}

  /** Throws CommandError unless each shard lets the user write. */
  static async open(destination: Destination, options: WriterOptions = {}): Promise<ClusterWriter> {
    const shards: OnceWriter[] = [];
    const own = { ...options, onMoved: destination.checkUnchanged };
    try {
      for (const { nodes } of destination.shards) {
        const { addresses, ...login } = nodes.find();
        shards.push(await OnceWriter.open(addresses, login, own));
      }
    } catch (error) {
      for (const shard of shards) shard.close();
      throw error;
    }
    return new ClusterWriter(destination, shards);
  }

  /** Returns the reply, which may be an error. A command must have its key first, or be EVAL. */
  write(words: readonly Word[]): Promise<Reply> {
    const [name] = words;
    if (name === 'FLUSHDB' || name === 'FUNCTION') return this.atAll((shard) => shard.write(words));
    return this.shards[this.destination.ownerOf(words[name === 'EVAL' ? 3 : 1]!)]!.write(words);
  }

  /** Like write(), but SELECT selects the database of later writes. */
  run(words: readonly Word[]): Promise<Reply> {
    return words[0] === 'SELECT' ? this.select(String(words[1])) : this.write(words);
  }

  /** Selects the database of later writes. Call it when all others are answered. */
  select(database: string): Promise<Reply> {
    return this.atAll((shard) => shard.select(database));
  }

  /** Returns a text that only these shards know. */
  async newSessions(): Promise<string> {
    return (await Promise.all(this.shards.map((shard) => shard.newSession()))).join(' ');
  }

  /** Returns whether these shards have created the sessions, and none was replaced since. */
  async knows(text: string): Promise<boolean> {
    const { destination, shards } = this;
    const sessions = text.split(' ');
    if (sessions.length !== shards.length) return false;
    const answers = destination.shards.map(({ slots: [range] }, at) => {
      if (range === undefined) return true;
      const tag = destination.isSharded ? tagOfSlot(range[0]) : '';
      return shards[at]!.knows(sessions[at]!, `tgcache:import${tag}`);
    });
    return (await Promise.all(answers)).every(Boolean);
  }

  close(): void {
    for (const shard of this.shards) shard.close();
  }

  private async atAll(send: (shard: OnceWriter) => Promise<Reply>): Promise<Reply> {
    const replies = await Promise.all(this.shards.map(send));
    return replies.find((reply) => reply instanceof Error) ?? replies[0]!;
  }
}
