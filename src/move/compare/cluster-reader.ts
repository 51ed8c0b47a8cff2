/**
 * Lets a comparison read a cluster like a single server, even if its keys are spread over shards.
 */
import { rankedNodes } from '../../admin/client/status.js';
import type { Reply } from '../../resp/reply.js';
import type { Word } from '../../resp/words.js';
import type { Destination } from '../import/destination.js';
import { SourceReader } from '../source/source-reader.js';

export class ClusterReader {
  private constructor(
    private readonly destination: Destination,
    readonly shards: readonly SourceReader[],
  ) {}

  static async open(destination: Destination, onWarning: (message: string) => void) {
    const shards = destination.shards.map(async ({ nodes }) => {
      const { addresses, ...login } = nodes.find();
      const [address] = await rankedNodes(addresses, login, (node, leader) =>
        node === leader ? 0 : 1,
      );
      return new SourceReader({ address: address!, login, name: 'the cluster' }, onWarning);
    });
    return new ClusterReader(destination, await Promise.all(shards));
  }

  /**
   * Sends each command to the shard that owns its key, and returns the replies in order. The key
   * must be the first argument, or the second for XINFO and BLESS.
   */
  async ask(database: number, commands: readonly (readonly Word[])[]): Promise<Reply[]> {
    const owners = commands.map((words) =>
      this.destination.ownerOf(words[words[0] === 'XINFO' || words[0] === 'BLESS' ? 2 : 1]!),
    );
    const replies = await Promise.all(
      this.shards.map((shard, nth) =>
        shard.ask(
          database,
          commands.filter((_, at) => owners[at] === nth),
        ),
      ),
    );
    return owners.map((nth) => replies[nth]!.shift()!);
  }

  /** Yields the names of all shards' keys that match the pattern, one page at a time. */
  async *names(database: number, match: string | null): AsyncGenerator<string[], void, void> {
    for (const shard of this.shards) yield* shard.names(database, match);
  }

  close(): void {
    for (const shard of this.shards) shard.close();
  }
}
