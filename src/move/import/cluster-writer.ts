/**
 * Routes an import's writes to the right shard. Each shard has a `OnceWriter`, which retries writes
 * without applying them twice.
 */
import { OnceWriter, type WriterOptions } from '../../admin/client/once-writer.js';
import type { Reply } from '../../resp/reply.js';
import type { Word } from '../../resp/words.js';
import { tagOfSlot } from '../../statemachine/api/slots.js';
import type { Destination } from './destination.js';

export class ClusterWriter {
  private constructor(
    readonly destination: Destination,
    /** One writer per entry in `destination.shards`. */
    readonly shards: readonly OnceWriter[],
  ) {}

  /** Throws CommandError unless each shard lets the user write. */
  static async open(destination: Destination, options: WriterOptions = {}): Promise<ClusterWriter> {
    const shards: OnceWriter[] = [];
    const shardOptions = { ...options, onMoved: destination.checkUnchanged };
    try {
      for (const { nodes } of destination.shards) {
        const { addresses, ...login } = nodes.find();
        shards.push(await OnceWriter.open(addresses, login, shardOptions));
      }
    } catch (error) {
      for (const shard of shards) shard.close();
      throw error;
    }
    return new ClusterWriter(destination, shards);
  }

  /**
   * Returns the reply, which may be an error. FLUSHDB and FUNCTION go to all shards. Any other
   * command is routed by its first argument, or by its first key if it is EVAL or BLESS.
   */
  write(words: readonly Word[]): Promise<Reply> {
    const [name] = words;
    if (name === 'FLUSHDB' || name === 'FUNCTION') return this.atAll((shard) => shard.write(words));
    const keyAt = name === 'EVAL' ? 3 : name === 'BLESS' ? 2 : 1;
    return this.shards[this.destination.ownerOf(words[keyAt]!)]!.write(words);
  }

  /** Like `write`, but also accepts SELECT, which sets the database for later writes. */
  run(words: readonly Word[]): Promise<Reply> {
    return words[0] === 'SELECT' ? this.select(String(words[1])) : this.write(words);
  }

  /** Selects the database for later writes. All earlier writes must have been answered. */
  select(database: string): Promise<Reply> {
    return this.atAll((shard) => shard.select(database));
  }

  /**
   * Creates a TGCACHE ONCE session on each shard and returns their names. The result serves as a
   * fingerprint by which `knows` can later recognize these shards.
   */
  async newSessions(): Promise<string> {
    return (await Promise.all(this.shards.map((shard) => shard.newSession()))).join(' ');
  }

  /**
   * Returns true if `text` came from `newSessions` on these shards, and none was replaced since.
   */
  async knows(text: string): Promise<boolean> {
    const { destination, shards } = this;
    const sessions = text.split(' ');
    if (sessions.length !== shards.length) return false;
    const answers = destination.shards.map(({ slots: [range] }, at) => {
      if (range === undefined) return true;
      // knows() tests the session with a harmless write to an unused key. The hash tag puts that
      // key in one of this shard's slots.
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
