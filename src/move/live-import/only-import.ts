/**
 * Prevents two imports from copying the same keys into a cluster at the same time. A pub/sub
 * subscription serves as an advisory lock: each import subscribes to a channel named after its
 * keys, and PUBSUB CHANNELS lists the channels on all nodes.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeFinder } from '../../admin/client/nodes.js';
import type { OnceWriter } from '../../admin/client/once-writer.js';
import { RespSession } from '../../admin/client/resp-session.js';
import { followersFirst, rankedNodes } from '../../admin/client/status.js';
import { CommandError } from '../../admin/command-error.js';
import type { Reply } from '../../resp/reply.js';

const channelPrefix = 'tgcache:import:';
/** The timeout for connecting and for each reply. */
const answerMs = 5000;
/** Retry for a while, because a killed import's subscription may linger briefly. */
const triesMax = 10;
const pauseMs = 300;

export class OnlyImport {
  private session: RespSession | null = null;
  private readonly channel: string;

  /** `keys` identifies the sources and the selection of keys that this import copies. */
  constructor(
    private readonly nodes: NodeFinder,
    keys: string,
  ) {
    this.channel = channelPrefix + keys;
  }

  /** Throws CommandError if another import copies the same keys. */
  async begin(writer: OnceWriter): Promise<void> {
    for (let tries = 1; await this.isTaken(writer); tries++) {
      if (tries === triesMax) {
        throw new CommandError(
          'another import is copying the same keys into this cluster: stop it first',
        );
      }
      await sleep(pauseMs);
    }
    await this.keep();
  }

  private async isTaken(writer: OnceWriter): Promise<boolean> {
    const names = await writer
      .ask(['PUBSUB', 'CHANNELS', `${channelPrefix}*`])
      .catch((error: Error) => {
        // A user without pub/sub permissions can't take part in the lock, and proceeds without it.
        if (/no permissions/i.test(error.message)) return [];
        throw error;
      });
    return (names as readonly Reply[]).map(String).includes(this.channel);
  }

  /** Subscribes again if the connection was lost. Call it regularly. */
  async keep(): Promise<void> {
    try {
      if (this.session === null) await this.subscribe();
      else await this.session.ask(['PING'], answerMs);
    } catch {
      this.close();
    }
  }

  private async subscribe(): Promise<void> {
    const { addresses, ...login } = this.nodes.find();
    const [address] = await rankedNodes(addresses, login, followersFirst);
    this.session = await RespSession.open(address!, login, answerMs);
    await this.session.ask(['SUBSCRIBE', this.channel], answerMs);
  }

  close(): void {
    this.session?.close();
    this.session = null;
  }
}
