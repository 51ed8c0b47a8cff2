/** Enables the keyspace events that a live import needs if its source doesn't allow replication. */

import { CommandError } from '../../admin/command-error.js';
import type { Operator } from '../../admin/operator.js';
import type { Reply } from '../../resp/reply.js';
import { redisCli, type Source } from './source.js';
import type { SourceReader } from './source-reader.js';

const setting = 'notify-keyspace-events';
/** K selects the keyspace channels, which are named after the key, and A all event types. */
const needed = 'KA';
/** The event types that the flag A is short for. */
export const allTypes = 'g$lshzxetd';

/**
 * Enables events if necessary. Returns the command that undoes this, or null if nothing changed.
 */
export async function enableEvents(
  reader: SourceReader,
  source: Source,
  say: Operator['say'],
): Promise<string | null> {
  say(
    'This server does not allow replication, so the import uses keyspace events. Changes that do ' +
      'not trigger events, such as consumer group progress, are copied when you press Ctrl-C.',
  );
  const [reply] = await reader.ask(0, [['CONFIG', 'GET', setting]]);
  if (reply instanceof Error) {
    say(
      `Couldn't read ${setting} at the source (${reply.message}), so check that it contains ` +
        `${needed}. To be safe, all keys will be copied again when you press Ctrl-C.`,
    );
    return null;
  }
  const present = valueIn(reply!);
  if (isEnough(present)) return null;
  const next = [...new Set([...present, ...needed])].join('');
  const [result] = await reader.ask(0, [['CONFIG', 'SET', setting, next]]);
  if (result instanceof Error) {
    throw new CommandError(`set the source's ${setting} to ${next}: ${result.message}`);
  }
  return `${redisCli(source)} config set ${setting} '${present}'`;
}

/** Returns whether the source is known to send all events. */
export async function hasEvents(reader: Pick<SourceReader, 'ask'>): Promise<boolean> {
  const [reply] = await reader.ask(0, [['CONFIG', 'GET', setting]]);
  return !(reply instanceof Error) && isEnough(valueIn(reply!));
}

const valueIn = (reply: Reply) => String((reply as readonly Reply[])[1] ?? '');

function isEnough(value: string): boolean {
  const hasTypes = value.includes('A') || [...allTypes].every((type) => value.includes(type));
  return value.includes('K') && hasTypes;
}
