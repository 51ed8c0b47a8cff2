/** Runs cluster-wide commands, such as DBSIZE or SCAN, on every shard and combines the replies. */
import type { Command } from '../driver/driver.js';

type SendToShard = (command: Command) => Promise<unknown>;
type Combine = (replies: readonly unknown[]) => unknown;

const first: Combine = ([reply]) => reply;
const total: Combine = (counts) => counts.reduce((sum: number, count) => sum + Number(count), 0);
const combiners: ReadonlyMap<string, Combine> = new Map<string, Combine>([
  ['dbsize', total],
  ['tgcache relay-retire', total],
  ['keys', (lists) => lists.flat()],
  ['script exists', inAll],
  ...[
    'flushall',
    'flushdb',
    'script load',
    'script flush',
    'tgcache fence',
    'function load',
    'function delete',
    'function flush',
    'function restore',
  ].map((name) => [name, first] as const),
]);

/** Combines SCRIPT EXISTS replies. A script only counts as existing if every shard has it. */
function inAll(replies: readonly unknown[]): number[] {
  const lists = replies as readonly (readonly number[])[];
  return lists[0]!.map((_, at) => Math.min(...lists.map((list) => list[at]!)));
}

/** Returns a function that runs the command on all shards, or null if it only needs one shard. */
export function forAllShards(
  command: Command,
): ((shards: readonly SendToShard[]) => Promise<unknown>) | null {
  const name = String(command[0]).toLowerCase();
  const cursorAt = name === 'bless' ? 2 : 1;
  const isScan = /^scan$/i.test(String(command[cursorAt - 1]));
  if (isScan && /^\d+$/.test(String(command[cursorAt])))
    return (shards) => scan(command, cursorAt, shards);
  const hasVerb = name === 'script' || name === 'function' || name === 'tgcache';
  const combine = combiners.get(hasVerb ? `${name} ${String(command[1]).toLowerCase()}` : name);
  if (combine === undefined) return null;
  return (shards) => Promise.all(shards.map((send) => send(command))).then(combine);
}

/** The last digits of a cursor are the number of the shard that is being scanned. */
const cursorBase = 10_000n;

async function scan(command: Command, cursorAt: number, shards: readonly SendToShard[]) {
  const cursor = BigInt(String(command[cursorAt]));
  const nth = Math.min(Number(cursor % cursorBase), shards.length - 1);
  const reply = await shards[nth]!(
    command.map((word, at) => (at === cursorAt ? String(cursor / cursorBase) : word)),
  );
  const [shardCursor, keys] = reply as readonly unknown[];
  const nextShard = String(shardCursor) === '0' ? (nth + 1) % shards.length : nth;
  const next = String(BigInt(String(shardCursor)) * cursorBase + BigInt(nextShard));
  return [Buffer.isBuffer(shardCursor) ? Buffer.from(next) : next, keys];
}
