/**
 * Lists all that a side has. It shares no code with `import compare`, and reads streams with
 * another command.
 */
import { createHash } from 'node:crypto';
import type { Command } from '../../harness/conformance/resp-pipe.js';
import type { Plain, Side } from './servers.js';

/** A text for each thing, by names such as `key 3 jobs`, `library sums` and `user ann`. */
export type Inventory = ReadonlyMap<string, string>;

type List = readonly Plain[];

const pairsOf = (reply: Plain) =>
  (reply as List).flatMap((first, at, all) => (at % 2 === 0 ? [[first, all[at + 1]!]] : []));
const fieldsOf = (reply: Plain): Record<string, Plain> => Object.fromEntries(pairsOf(reply));

function streamOf(reply: Plain): unknown {
  const stream = fieldsOf(reply);
  const groups = (stream.groups as List)
    .map(fieldsOf)
    .map((group) => [
      group.name,
      group['last-delivered-id'],
      (group.pending as readonly List[]).map(([id, consumer, , count]) => [id, consumer, count]),
      (group.consumers as List).map((consumer) => fieldsOf(consumer).name),
    ]);
  return [stream.entries, stream['last-generated-id'], stream['entries-added'], groups];
}

async function contentOf(master: Side, key: string): Promise<unknown> {
  const ask = async (...command: Command) => (await master.ask([command]))[0]!;
  const type = await ask('TYPE', key);
  if (type === 'string')
    return createHash('sha1')
      .update(String(await ask('GET', key)))
      .digest('hex');
  if (type === 'list') return ask('LRANGE', key, '0', '-1');
  if (type === 'set') return [...(await ask('SMEMBERS', key))].sort();
  if (type === 'stream') return streamOf(await ask('XINFO', 'STREAM', key, 'FULL', 'COUNT', '0'));
  if (type === 'zset') {
    const pairs = pairsOf(await ask('ZRANGE', key, '0', '-1', 'WITHSCORES'));
    return pairs.map(([member, score]) => [member, Number(score)]);
  }
  if (type !== 'hash') return type;
  const pairs = pairsOf(await ask('HGETALL', key)).sort();
  const fields = pairs.map(([field]) => field as string);
  const times = await ask('HPEXPIRETIME', key, 'FIELDS', String(fields.length), ...fields);
  // Redis 7.0 does not know the command.
  return [pairs, Array.isArray(times) ? times : fields.map(() => '-1')];
}

export async function inventoryOf(side: Side): Promise<Inventory> {
  const things = new Map<string, string>();
  for (const master of side.masters) {
    const [info, libraries, users] = await master.run(
      'INFO keyspace',
      'FUNCTION LIST WITHCODE',
      'ACL USERS',
    );
    for (const [, database] of String(info).matchAll(/^db(\d+):/gm)) {
      const [, keys] = await master.run(`SELECT ${database}`, 'KEYS *');
      for (const key of keys as readonly string[]) {
        const head = await master.run(['TYPE', key], ['PEXPIRETIME', key]);
        things.set(`key ${database} ${key}`, JSON.stringify([head, await contentOf(master, key)]));
      }
    }
    await master.run('SELECT 0');
    for (const library of (libraries as List).map(fieldsOf)) {
      things.set(`library ${library.library_name}`, library.library_code as string);
    }
    for (const name of users as readonly string[]) {
      const { passwords, keys, commands } = fieldsOf((await master.run(`ACL GETUSER ${name}`))[0]!);
      things.set(`user ${name}`, JSON.stringify([passwords, keys, commands]));
    }
  }
  return things;
}

/** Returns the names of all things that differ, sorted. */
export function differences(one: Inventory, other: Inventory): string[] {
  const names = new Set([...one.keys(), ...other.keys()]);
  return [...names].filter((name) => one.get(name) !== other.get(name)).sort();
}
