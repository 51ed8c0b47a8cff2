/** Keeps a relay from clearing a prefix whose keys may be something other than cached rows. */
import { CommandError } from '../admin/command-error.js';
import type { Reply } from '../client/driver/driver.js';
import type { Keyspace } from '../client/keyspace.js';
import { sourceKeys } from '../client/library-keys.js';
import type { Database } from './database.js';
import { firstRecords } from './deadline-keeper.js';

const shownKeysMax = 5;
const shownCharactersMax = 100;

/** Throws unless the prefix is empty, or this database's relays have cleared it before. */
export async function checkConsent(
  keyspace: Keyspace,
  database: Pick<Database, 'findClaim'>,
  databaseNumber: number,
): Promise<void> {
  const claim = await database.findClaim(keyspace.prefix, databaseNumber);
  // A Node.js application's claim has no database number, but its relay leaves records.
  if (claim === 'here' || (claim === 'somewhere' && (await hasRecord(keyspace)))) return;
  const keys = await findSomeKeys(keyspace);
  if (keys.length === 0) return;
  const lines = [
    `'${keyspace.prefix}' already has keys in database ${databaseNumber}, such as:`,
    ...keys.map((key) => `  ${JSON.stringify(key.toString().slice(0, shownCharactersMax))}`),
    'A relay deletes all keys under its prefix, now and whenever it may have missed a change. If ' +
      'they can all be loaded again, run this command once with --clear.',
  ];
  throw new CommandError(lines.join('\n'), 3);
}

async function hasRecord(keyspace: Keyspace): Promise<boolean> {
  const { key } = firstRecords(keyspace)[0]!;
  return (await keyspace.read(['GET', keyspace.fullKey(key)])) !== null;
}

async function findSomeKeys(keyspace: Keyspace): Promise<Buffer[]> {
  const pattern = `${keyspace.prefix.replace(/[\\*?[\]]/g, '\\$&')}*`;
  const found: Buffer[] = [];
  let cursor = '0';
  do {
    const reply = await keyspace.read(['SCAN', cursor, 'MATCH', pattern, 'COUNT', '1000']);
    const [next, keys] = reply as readonly [Reply, readonly Buffer[]];
    found.push(...keys.filter((key) => !key.includes(sourceKeys)));
    cursor = String(next);
  } while (cursor !== '0' && found.length < shownKeysMax);
  return found.slice(0, shownKeysMax);
}
