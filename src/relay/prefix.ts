/** The operations on a prefix's keys that all relay commands share. */
import { CommandSender } from '../client/command-sender.js';
import { codeOf, type Reply } from '../client/driver/driver.js';
import { driverOf, type RedisClient } from '../client/driver/driver-of.js';
import { KnownNodes } from '../client/driver/known-nodes.js';
import { Keyspace } from '../client/keyspace.js';
import { isLibraryKey } from '../client/library-keys.js';
import { nearCache } from '../client/near/near-cache.js';
import { type RecordLocation, recordLocations } from '../client/source/records.js';

const foundKeysMax = 5;

export async function openPrefix(client: RedisClient, prefix: string): Promise<Keyspace> {
  const driver = driverOf(client, {});
  const keyspace = new Keyspace(new CommandSender(driver, new KnownNodes(driver)), prefix);
  await keyspace.directory.known();
  return keyspace;
}

/** Returns one record's location per shard that can have keys under the prefix. */
export function firstRecords(keyspace: Keyspace): RecordLocation[] {
  return recordLocations(keyspace).filter(({ isSecond }) => !isSecond);
}

export async function clearPrefix(client: RedisClient, prefix: string): Promise<void> {
  const cache = nearCache(client, { prefix });
  await cache.clear().finally(() => cache.close());
}

/**
 * Returns whether a relay may delete the key, or null if its shard's level is too low to tell. This
 * is a read, because a write would raise the level and so rule out a downgrade.
 */
export function checkKey(keyspace: Keyspace, fullKey: string | Buffer): Promise<boolean | null> {
  return keyspace.read(['TGCACHE', 'RELAY-CHECK', fullKey]).then(
    (reply) => Number(reply) === 1,
    // Either the node doesn't know the command, or it reports that the level is too low.
    (error: unknown) => (codeOf(error) === 'ERR' ? null : Promise.reject(error)),
  );
}

/** Returns a few of the prefix's keys that may be something other than cached rows. */
export async function findKeysToLose(keyspace: Keyspace): Promise<Buffer[]> {
  const pattern = `${keyspace.prefix.replace(/[\\*?[\]]/g, '\\$&')}*`;
  const found: Buffer[] = [];
  let cursor = '0';
  do {
    const reply = await keyspace.read(['SCAN', cursor, 'MATCH', pattern, 'COUNT', '1000']);
    const [next, scanned] = reply as readonly [Reply, readonly Buffer[]];
    const keys = scanned.filter((key) => !isLibraryKey(keyspace.keyOf(key)));
    const mayDelete = await Promise.all(keys.map((key) => checkKey(keyspace, key)));
    found.push(...keys.filter((_, nth) => mayDelete[nth] !== true));
    cursor = String(next);
  } while (cursor !== '0' && found.length < foundKeysMax);
  return found.slice(0, foundKeysMax);
}
