/** Clears a relayed prefix and removes its deadline. */
import { CommandError } from '../admin/command-error.js';
import { agreedLimits } from '../agreed-limits.js';
import type { RedisClient } from '../client/driver/driver-of.js';
import type { Keyspace } from '../client/keyspace.js';
import { nearCache } from '../client/near/near-cache.js';
import { pause } from '../client/waiting.js';
import { openPrefix } from './prefix-relay.js';

const isStillRunning = (error: unknown) =>
  error instanceof Error && error.message.startsWith('ERR a relay is still running');

/** Returns the number of shards in which the prefix has a deadline. */
async function send(keyspace: Keyspace, step: 'BEGIN' | 'END'): Promise<number> {
  return Number(await keyspace.write(['TGCACHE', 'RELAY-RETIRE', keyspace.prefix, step]));
}

export async function retirePrefix(client: RedisClient, prefix: string): Promise<void> {
  const keyspace = await openPrefix(client, prefix);
  try {
    const shards = await send(keyspace, 'BEGIN').catch(async (error: unknown) => {
      if (!isStillRunning(error)) throw error;
      // A relay that has just been stopped still counts as running.
      await pause(agreedLimits.relayRunningMs);
      return send(keyspace, 'BEGIN');
    });
    if (shards === 0) {
      const advice = 'check --prefix and --db';
      throw new CommandError(`'${prefix}' has no deadline, so nothing was deleted: ${advice}`);
    }
    const cache = nearCache(client, { prefix });
    await cache.clear().finally(() => cache.close());
    // A slot migration may carry the deadline to a shard that has already removed it.
    while ((await send(keyspace, 'END')) > 0);
  } catch (cause) {
    if (!isStillRunning(cause)) throw cause;
    throw new CommandError(`a relay is running for '${prefix}': stop it first`, 3, { cause });
  }
}
