/** Relays one prefix. It is a near cache that nobody reads, plus the prefix's deadline. */

import { CommandError } from '../admin/command-error.js';
import { monotonicMs } from '../client/clock.js';
import { CommandSender } from '../client/command-sender.js';
import { isTooNew } from '../client/connect/outcome.js';
import { driverOf, type RedisClient } from '../client/driver/driver-of.js';
import { KnownNodes } from '../client/driver/known-nodes.js';
import { Keyspace } from '../client/keyspace.js';
import { NearCache, nearCache } from '../client/near/near-cache.js';
import type { InvalidationSource } from '../client/source/source.js';
import { Level } from '../levels.js';
import { DeadlineKeeper, firstRecords, report } from './deadline-keeper.js';

export interface PrefixRelayParts {
  readonly source: InvalidationSource;
  readonly maxLagMs: number;
  readonly say: (line: string) => void;
  /** Called if the cluster no longer lets a relay serve this prefix. */
  readonly onRefusal: (error: CommandError) => void;
}

/** A failure that keeps happening is logged this often. */
const repeatMs = 60_000;

const oldLevel =
  `relays need a cluster at level ${Level.relayDeadlines}: upgrade all nodes, and send ` +
  'TGCACHE RAISE-LEVEL';

/**
 * Returns the keys under a prefix, or throws if a shard's level is too low for deadlines. It finds
 * that out with a read, because a write would raise the level and so rule out a downgrade.
 */
export async function openPrefix(client: RedisClient, prefix: string): Promise<Keyspace> {
  const driver = driverOf(client, {});
  const keyspace = new Keyspace(new CommandSender(driver, new KnownNodes(driver)), prefix);
  await keyspace.directory.known();
  for (const { key } of firstRecords(keyspace)) {
    const probe = ['TGCACHE', 'UNCHANGED', keyspace.fullKey(key), '0', 'RELOADABLE'];
    await keyspace.read(probe).catch((cause: unknown) => {
      throw isTooNew(cause) ? new CommandError(oldLevel, 1, { cause }) : cause;
    });
  }
  return keyspace;
}

/** Returns the error to exit with if the cluster has refused the prefix itself, or null. */
function refusalIn({ message }: Error, prefix: string): CommandError | null {
  if (!/^ERR .*(relayed prefix|keep-prefixes|can be relayed)/.test(message)) return null;
  return new CommandError(`can't relay '${prefix}': ${message.slice('ERR '.length)}`, 2);
}

export class PrefixRelay {
  readonly cache: NearCache<unknown>;
  private readonly keeper: DeadlineKeeper;
  private logged = { message: '', atMs: 0 };

  /** Gives the prefix its deadline first, because the cluster may refuse to have it cleared. */
  static async start(
    client: RedisClient,
    keyspace: Keyspace,
    parts: PrefixRelayParts,
  ): Promise<PrefixRelay> {
    const reports = firstRecords(keyspace).map(({ key }) => report(keyspace, key, ''));
    await Promise.all(reports).catch((error: Error) => {
      throw refusalIn(error, keyspace.prefix) ?? error;
    });
    return new PrefixRelay(client, keyspace, parts);
  }

  private constructor(
    client: RedisClient,
    private readonly keyspace: Keyspace,
    private readonly parts: PrefixRelayParts,
  ) {
    const { source, maxLagMs, say } = parts;
    const { prefix } = keyspace;
    this.cache = nearCache(client, { prefix, source, maxLag: maxLagMs });
    this.cache.on('error', this.logError).on('proven', () => {
      this.logged = { message: '', atMs: 0 };
      say(`'${prefix}' has caught up with its database`);
    });
    const agreement = NearCache.internalsOf(this.cache).store.agreement!;
    this.keeper = new DeadlineKeeper({ keyspace, agreement, maxLagMs, onError: this.logError });
  }

  /** Lets another relay take over. The deadline stays, and passes unless one does. */
  close(): Promise<void> {
    this.keeper.close();
    return this.cache.close();
  }

  private readonly logError = (error: Error): void => {
    const [{ prefix }, { message }] = [this.keyspace, error];
    const refusal = refusalIn(error, prefix);
    if (refusal !== null) return this.parts.onRefusal(refusal);
    if (message === this.logged.message && monotonicMs() - this.logged.atMs < repeatMs) return;
    this.logged = { message, atMs: monotonicMs() };
    this.parts.say(message.includes(`'${prefix}'`) ? message : `'${prefix}': ${message}`);
  };
}
