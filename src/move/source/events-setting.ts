/** Makes sure that a source reports which keys change, if it does not let others replicate. */

import { CommandError } from '../../admin/command-error.js';
import type { Operator } from '../../admin/operator.js';
import type { Reply } from '../../resp/reply.js';
import { redisCli, type Source } from './source.js';
import type { SourceReader } from './source-reader.js';

const setting = 'notify-keyspace-events';
/** Events of all types, named by the key. */
const needed = 'KA';
/** What A stands for. */
const allTypes = 'g$lshzxetd';

/** Returns the command that undoes it, or null if nothing was changed at the source. */
export async function enableEvents(
  reader: SourceReader,
  source: Source,
  say: Operator['say'],
): Promise<string | null> {
  say(
    'This server does not let others replicate, so its events say which keys change. There is no ' +
      'event for FLUSHDB, FLUSHALL and SWAPDB. Use --compare when its writes have stopped.',
  );
  const [reply] = await reader.ask(0, [['CONFIG', 'GET', setting]]);
  if (reply instanceof Error) {
    say(`Check there that ${setting} contains ${needed}: it cannot be read (${reply.message})`);
    return null;
  }
  const present = String((reply as readonly Reply[])[1] ?? '');
  const hasTypes = present.includes('A') || [...allTypes].every((type) => present.includes(type));
  if (present.includes('K') && hasTypes) return null;
  const next = [...new Set([...present, ...needed])].join('');
  const [result] = await reader.ask(0, [['CONFIG', 'SET', setting, next]]);
  if (result instanceof Error) {
    throw new CommandError(`set ${setting} of the source to ${next}: ${result.message}`);
  }
  return `${redisCli(source)} config set ${setting} '${present}'`;
}
