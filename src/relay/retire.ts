/** Clears a relayed prefix and removes its deadline. */
import { CommandError } from '../admin/command-error.js';
import { agreedLimits } from '../agreed-limits.js';
import type { RedisClient } from '../client/driver/driver-of.js';
import type { Keyspace } from '../client/keyspace.js';
import { pause } from '../client/waiting.js';
import { clearPrefix, openPrefix } from './prefix.js';
import { isRelayError } from './refusal.js';

/** Returns the number of shards in which the prefix has a deadline. */
async function send(keyspace: Keyspace, step: 'BEGIN' | 'END'): Promise<number> {
  return Number(await keyspace.write(['TGCACHE', 'RELAY-RETIRE', keyspace.prefix, step]));
}

export async function retirePrefix(client: RedisClient, prefix: string): Promise<void> {
  const keyspace = await openPrefix(client, prefix);
  try {
    const shards = await send(keyspace, 'BEGIN').catch(async (error: unknown) => {
      if (!isRelayError(error, 'stillRunning')) throw error;
      // A relay that has just been stopped still counts as running.
      await pause(agreedLimits.relayRunningMs);
      return send(keyspace, 'BEGIN');
    });
    if (shards === 0) {
      const advice = 'check --prefix and --db';
      throw new CommandError(`'${prefix}' has no deadline, so nothing was deleted: ${advice}`);
    }
    await clearPrefix(client, prefix);
    // A slot migration may carry the deadline to a shard that has already removed it.
    while ((await send(keyspace, 'END')) > 0);
  } catch (cause) {
    if (!isRelayError(cause, 'stillRunning')) throw cause;
    throw new CommandError(`a relay is running for '${prefix}': stop it first`, 3, { cause });
  }
}
