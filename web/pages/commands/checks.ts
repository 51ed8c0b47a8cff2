/**
 * Checks a command before it is sent: whether it contains a secret, and whether the user must
 * confirm it.
 */
import type { CommandAnswer } from '../../../src/features/http/shapes/command.js';
import { readJson } from '../../data/api.js';
import { type KeyId, keyOfBytes } from '../../data/bytes.js';
import { chosenShard } from '../../data/chosen-shard.js';
import { count, plural } from '../../data/format.js';
import { shardNames } from '../../data/shards.js';
import type { Docs } from './docs.js';

const startsWith = (names: string) => new RegExp(`^(${names})(?= |$)`);

/** Commands that change nothing, in addition to those that read keys. */
const readOnlyCommands = startsWith(
  [
    'PING|ECHO|TIME|ROLE|LASTSAVE|INFO|LOLWUT|COMMAND|SELECT|PUBSUB|CONFIG GET',
    'CLIENT (LIST|INFO|ID|GETNAME|HELP)|ACL (WHOAMI|LIST|USERS|GETUSER|CAT|DRYRUN|GENPASS|HELP)',
    'SLOWLOG (GET|LEN|HELP)|LATENCY (LATEST|HISTORY|DOCTOR|GRAPH|HISTOGRAM|HELP)',
    'MEMORY (STATS|DOCTOR|HELP)|TGCACHE (APPLIED|MEMBER LIST|TOKEN LIST|HELP)',
    'CLUSTER (INFO|NODES|SLOTS|SHARDS|MYID|KEYSLOT|COUNTKEYSINSLOT|GETKEYSINSLOT|LINKS|HELP)',
  ].join('|'),
);

/** `words` must be in upper case. Returns false if it is not known what the command does. */
export function isReadOnlyCommand(words: readonly string[], docs: Docs | null): boolean {
  const [first = '', second = ''] = words;
  const reads = docs?.reads;
  return (
    reads?.has(first) ||
    reads?.has(`${first} ${second}`) ||
    readOnlyCommands.test(words.slice(0, 3).join(' '))
  );
}

/**
 * Returns the position of the first word that is a secret or may be one. Null if there is none.
 * Secrets are neither stored nor shown.
 */
export function secretFrom(words: readonly string[]): number | null {
  const [first, second] = words;
  if (first === 'AUTH') return 1;
  if (first === 'ACL' && second === 'SETUSER') return 3;
  if (first === 'HELLO' || first === 'MIGRATE') {
    const at = words.findIndex((word, index) => index > 0 && /^AUTH2?$/.test(word));
    return at < 0 ? null : at + 1;
  }
  if (first !== 'CONFIG' || second !== 'SET') return null;
  const at = words.findIndex((word, index) => index > 1 && /PASS|AUTH|SECRET/.test(word));
  return at < 0 ? null : at + 1;
}

export interface Question {
  /** What will happen, with the number of keys if it is known. */
  readonly text: string;
  readonly more?: string;
  /** The keys that are affected, if the command names them. */
  readonly keys?: readonly KeyId[];
  /** Label of the button that confirms. */
  readonly action: string;
}

async function ask(db: number, ...words: string[]): Promise<unknown> {
  try {
    const asked = { method: 'POST', body: JSON.stringify(words) };
    return (await readJson<CommandAnswer>(`v1/command?db=${db}`, asked)).reply;
  } catch {
    // The question is asked even if the number of keys is unknown.
    return null;
  }
}

async function keysIn(db: number): Promise<number | null> {
  const reply = (await ask(db, 'DBSIZE')) as { integer?: string } | null;
  return reply?.integer === undefined ? null : Number(reply.integer);
}

async function keysInAll(): Promise<number | null> {
  const info = await ask(0, 'INFO', 'keyspace');
  if (typeof info !== 'string') return null;
  const sizes = [...info.matchAll(/^db\d+:keys=(\d+)/gm)].map(([, keys]) => Number(keys));
  return sizes.reduce((sum, keys) => sum + keys, 0);
}

function deletion(keys: number | null, where: string): Question {
  const figure =
    keys === null ? 'all keys' : keys === 1 ? 'the only key' : `all ${count(keys)} keys`;
  const action = keys === null ? 'Delete all keys' : `Delete ${plural(keys, 'key')}`;
  const { own } = shardNames.value;
  const scope = own === null ? '' : ` in shard ${chosenShard.value ?? own}`;
  return {
    text: `This deletes ${figure} in ${where}${scope}.`,
    more: 'This cannot be undone.',
    action,
  };
}

/** Returns the keys that the command deletes by their names. */
function deletedKeys(names: readonly string[], words: readonly Uint8Array[]): readonly KeyId[] {
  const [first = '', , ttl] = names;
  const isDelete = /^(DEL|UNLINK|GETDEL)$/.test(first);
  // A key whose TTL is over is deleted immediately.
  const isExpired = /^P?EXPIRE(AT)?$/.test(first) && Number(ttl) <= 0;
  const keys = isDelete ? words.slice(1) : isExpired ? words.slice(1, 2) : [];
  return keys.map(keyOfBytes);
}

function deletionOf(keys: readonly KeyId[]): Question | null {
  if (keys.length === 0) return null;
  const which = keys.length === 1 ? 'this key' : `these ${plural(keys.length, 'key')}`;
  const more = 'This cannot be undone. To delete keys with undo, use the Keys page.';
  return { text: `Delete ${which}?`, more, keys, action: `Delete ${plural(keys.length, 'key')}` };
}

const manyKeys = 10_000;

/**
 * Returns what the user must confirm before the command is sent. Null if nothing. `names` are the
 * words of the command as text in upper case.
 */
export async function questionOf(
  names: readonly string[],
  words: readonly Uint8Array[],
  db: number,
): Promise<Question | null> {
  const [first = '', second = '', third = ''] = names;
  const named = deletionOf(deletedKeys(names, words));
  if (named !== null) return named;
  if (first === 'FLUSHDB') return deletion(await keysIn(db), `database ${db}`);
  if (first === 'FLUSHALL') return deletion(await keysInAll(), 'all databases');
  if (first === 'SHUTDOWN') {
    return { text: "This shuts down the node you're connected to.", action: 'Shut down' };
  }
  if (first === 'DEBUG' && second !== 'HELP') {
    return {
      text: 'DEBUG is meant for testing, and may block the node for a while.',
      action: 'Run',
    };
  }
  if (first === 'CLIENT' && second === 'PAUSE') {
    return { text: 'This pauses all clients on this node.', action: 'Pause clients' };
  }
  if (first === 'TGCACHE' && second === 'MEMBER' && third === 'REMOVE') {
    return {
      text: 'This removes the node from the cluster and discards its copy of the data.',
      action: 'Remove node',
    };
  }
  if (first === 'FUNCTION' && /^(FLUSH|DELETE)$/.test(second)) {
    const which = second === 'FLUSH' ? 'all functions' : 'all functions in this library';
    return { text: `This deletes ${which}.`, action: 'Delete functions' };
  }
  if (first === 'ACL' && second === 'DELUSER') {
    const text = 'This deletes users and closes their connections.';
    return { text, action: 'Delete users' };
  }
  if (first !== 'KEYS') return null;
  const keys = await keysIn(db);
  if (keys !== null && keys < manyKeys) return null;
  const figure = keys === null ? 'all keys' : `all ${count(keys)} keys`;
  const text = `This reads ${figure} at once and blocks other clients. Use SCAN instead.`;
  return { text, action: 'Read all keys' };
}
