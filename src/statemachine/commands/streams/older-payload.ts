/**
 * Downgrades a stream payload for servers that don't support idempotent producers (IDMP) or entries
 * released by XNACK. The producers are dropped, and the released entries are assigned to a
 * placeholder consumer.
 */

import { latin1Text } from '../../bytes/latin1.js';
import { newerParts, releasedConsumer } from '../../keyspace/trees/stream-groups.js';
import { usualSettings } from '../../keyspace/trees/stream-producers.js';
import { dumpedLength, dumpedString, dumpedTime, dumpOf } from '../../payloads/dump-format.js';
import type { DumpReader } from '../../payloads/dump-reader.js';
import { idBytes, joined, Kind, readHead } from './stream-payload.js';

const timeBytes = 8;

/**
 * `payload` must come from dumpStream(). `onLost` receives a description of each kind of state that
 * is dropped, such as "the state of entries that XNACK has released".
 */
export function olderDump(payload: DumpReader, onLost: (part: string) => void): Uint8Array {
  const parts: Uint8Array[] = [];
  /** Runs `read`, and copies the bytes that it consumes to the output. */
  function copy<Result>(read: () => Result): Result {
    const from = payload.at;
    const result = read();
    const length = payload.at - from;
    payload.at = from;
    parts.push(payload.take(length)!);
    return result;
  }
  const { groups } = copy(() => {
    // Each block of entries is two strings: an ID and a listpack.
    for (let left = 2 * payload.length(); left > 0; left--) payload.string();
    return readHead(payload)!;
  });
  for (let left = groups; left > 0; left--) {
    copy(() => skipToConsumers(payload));
    parts.push(olderConsumers(payload, onLost));
  }
  const [seconds, messagesMax, producers] = [payload.number(), payload.number(), payload.length()];
  if (producers > 0) onLost(newerParts.xidmprecord);
  if (seconds !== usualSettings.seconds || messagesMax !== usualSettings.messagesMax) {
    onLost(newerParts.xcfgset);
  }
  return dumpOf(Kind.counted, parts);
}

/** Moves past the name of a group, its last ID, its read entries and its pending entries. */
function skipToConsumers(payload: DumpReader): void {
  payload.string();
  // The last ID takes two numbers, and `entries-read` is the third.
  for (let numbers = 3; numbers > 0; numbers--) payload.number();
  for (let left = payload.length(); left > 0; left--) {
    payload.take(idBytes + timeBytes);
    payload.number();
  }
}

function olderConsumers(payload: DumpReader, onLost: (part: string) => void): Uint8Array {
  const readIds = () => payload.take(payload.length() * idBytes)!;
  const consumers = Array.from({ length: payload.length() }, () => {
    const [name, seen] = [payload.string()!, payload.take(timeBytes)!];
    // Skip the time at which the consumer was last active, which the older format doesn't have.
    payload.take(timeBytes);
    return { name, seen, ids: readIds() };
  });
  const released = readIds();
  if (released.length > 0) onLost(newerParts.xnack);
  const placeholder = consumers.find(
    ({ name }) => latin1Text(name) === latin1Text(releasedConsumer),
  );
  if (placeholder !== undefined) placeholder.ids = joined([placeholder.ids, released]);
  else if (released.length > 0) {
    consumers.push({ name: releasedConsumer, seen: dumpedTime(0), ids: released });
  }
  const encoded = consumers.flatMap(({ name, seen, ids }) => [
    ...dumpedString(name),
    seen,
    dumpedLength(ids.length / idBytes),
    ids,
  ]);
  return joined([dumpedLength(consumers.length), ...encoded]);
}
