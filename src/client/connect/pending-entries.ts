/**
 * Checks a recovered XREADGROUP reply before it is delivered. Its entries have been pending since
 * the outage, so a consumer may have claimed, processed and acknowledged them in the meantime.
 */
import { codeOf } from '../driver/driver.js';
import type { CommandArguments, Connection } from './connection.js';
import { isPermissionDenied, isUnknownCommand } from './outcome.js';
import { parseGroupRead } from './taken-jobs.js';

/** An entry that was read with CLAIM also has its idle time and its earlier deliveries. */
type Entry = readonly [id: unknown, fields: unknown, idleMs?: unknown, deliveries?: unknown];
type Stream = readonly [key: unknown, entries: readonly Entry[]];
type Pending = readonly [id: unknown, consumer: unknown, idleMs: unknown, deliveries: unknown];

/**
 * Returns the reply without the entries that have since been acknowledged or redelivered, or null
 * if no new entry is left. Other commands' replies, and replies that can't be checked, are returned
 * unchanged.
 */
export async function dropHandledEntries(
  connection: Connection,
  args: CommandArguments,
  reply: unknown,
): Promise<unknown> {
  const read = parseGroupRead(args);
  if (read === null || !read.leavesPending) return reply;
  const check = async ([name, entries]: Stream) => {
    const { key, isNew } = read.streams.find((each) => isSameKey(each.key, name))!;
    const isWaiting = async ([id, , , earlier = 0]: Entry) => {
      const range = [String(id), String(id), '1', read.consumer];
      const found = await connection.send(['XPENDING', key, read.group, ...range]).catch(orNone);
      const [pending] = found as readonly Pending[];
      // Our read counts as one delivery. A higher count means that the entry was delivered again.
      return pending !== undefined && (!isNew || Number(pending[3]) === Number(earlier) + 1);
    };
    const waiting = await Promise.all(entries.map(isWaiting));
    return { name, isNew, entries: entries.filter((_, at) => waiting[at]) };
  };
  try {
    const streams = await Promise.all(streamsIn(reply).map(check));
    if (!streams.some(({ isNew, entries }) => isNew && entries.length > 0)) return null;
    const left = streams.filter(({ isNew, entries }) => !isNew || entries.length > 0);
    return inFormOf(
      reply,
      left.map(({ name, entries }) => [name, entries]),
    );
  } catch (error) {
    // If XPENDING is denied or unsupported, deliver the reply unchecked. Otherwise, the consumer
    // would fail on it forever.
    if (isPermissionDenied(error) || isUnknownCommand(error)) return reply;
    throw error;
  }
}

function isSameKey(key: CommandArguments[number], replied: unknown): boolean {
  return Buffer.isBuffer(replied) ? replied.equals(Buffer.from(key)) : String(key) === replied;
}

/** Nothing is pending in a stream or group that no longer exists. */
function orNone(error: unknown): readonly Pending[] {
  if (codeOf(error) === 'NOGROUP' || codeOf(error) === 'WRONGTYPE') return [];
  throw error;
}

/** RESP2 has a list of pairs. A RESP3 map is an object, a `Map` or a flat array. */
function streamsIn(reply: unknown): readonly Stream[] {
  if (reply instanceof Map) return [...reply];
  if (!Array.isArray(reply)) return Object.entries(reply as Record<string, Entry[]>);
  if (Array.isArray(reply[0])) return reply;
  return reply.flatMap((key, at) => (at % 2 === 0 ? [[key, reply[at + 1]] as const] : []));
}

function inFormOf(reply: unknown, streams: readonly Stream[]): unknown {
  if (reply instanceof Map) return new Map(streams);
  if (Array.isArray(reply)) return Array.isArray(reply[0]) ? streams : streams.flat();
  return Object.setPrototypeOf(Object.fromEntries(streams), Object.getPrototypeOf(reply));
}
