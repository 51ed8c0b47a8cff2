/** Relays one prefix. It is a near cache that nobody reads, plus the prefix's deadline. */

import { CommandError } from '../admin/command-error.js';
import { monotonicMs } from '../client/clock.js';
import type { RedisClient } from '../client/driver/driver-of.js';
import { NearCache, nearCache } from '../client/near/near-cache.js';
import type { Claim, InvalidationSource } from '../client/source/source.js';
import { DeadlineKeeper } from './deadline-keeper.js';
import type { Pairing } from './pairing.js';

export interface PrefixRelayParts {
  readonly source: InvalidationSource;
  /** The prefix's database number in the cluster. */
  readonly databaseNumber: number;
  readonly maxLagMs: number;
  readonly say: (line: string) => void;
  /** Called if the cluster no longer lets this relay serve the prefix. */
  readonly onRefusal: (error: CommandError) => void;
}

/** A failure that keeps happening is logged this often. */
const repeatMs = 60_000;

/** Returns a source that calls `prepare` before each claim, and sends the claim that it returns. */
function beforeClaims(
  source: InvalidationSource,
  prepare: (claim: Claim) => Promise<Claim>,
): InvalidationSource {
  return {
    openOutbox(prefix) {
      const outbox = source.openOutbox(prefix);
      return {
        get origin() {
          return outbox.origin;
        },
        check: outbox.check,
        read: (request) => outbox.read(request),
        claim: async (claim) => outbox.claim(await prepare(claim)),
        settle: (before, progress) => outbox.settle(before, progress),
        disconnect: () => outbox.disconnect(),
      };
    },
  };
}

export class PrefixRelay {
  readonly cache: NearCache<unknown>;
  private readonly keeper: DeadlineKeeper;
  private logged = { message: '', atMs: 0 };

  /** `pairing.begin()` must have succeeded, because this may clear the prefix. */
  constructor(
    client: RedisClient,
    private readonly pairing: Pairing,
    private readonly parts: PrefixRelayParts,
  ) {
    const { keyspace } = pairing;
    const { databaseNumber, maxLagMs, say } = parts;
    const { prefix } = keyspace;
    // The library's relay claims the prefix before each clear that the outbox didn't ask for.
    const source = beforeClaims(parts.source, async (claim) => {
      await pairing.confirm().catch((error: Error) => {
        if (error instanceof CommandError) parts.onRefusal(error);
        throw error;
      });
      return { ...claim, holder: `${claim.holder} (relay run, database ${databaseNumber})` };
    });
    this.cache = nearCache(client, { prefix, source, maxLag: maxLagMs });
    this.cache.on('error', this.logError).on('proven', () => {
      this.logged = { message: '', atMs: 0 };
      say(`'${prefix}' has caught up with its database`);
    });
    const agreement = NearCache.internalsOf(this.cache).store.agreement!;
    const onError = this.logError;
    this.keeper = new DeadlineKeeper({ keyspace, agreement, pairing, maxLagMs, onError });
  }

  /** Lets another relay take over. The deadline stays, and passes unless one does. */
  close(): Promise<void> {
    this.keeper.close();
    return this.cache.close();
  }

  private readonly logError = (error: Error): void => {
    const [{ prefix }, { message }] = [this.pairing.keyspace, error];
    if (error instanceof CommandError) return this.parts.onRefusal(error);
    if (message === this.logged.message && monotonicMs() - this.logged.atMs < repeatMs) return;
    this.logged = { message, atMs: monotonicMs() };
    this.parts.say(message.includes(`'${prefix}'`) ? message : `'${prefix}': ${message}`);
  };
}
