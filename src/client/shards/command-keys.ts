/**
 * Finds the key that determines a command's shard. It uses built-in tables, so the user doesn't
 * need permission for COMMAND. A wrong guess only costs a round trip, because MOVED gives the right
 * slot.
 */
import type { Argument, Command } from '../driver/driver.js';

const names = (text: string): ReadonlySet<string> => new Set(text.split(' '));

const withoutKeys = names(
  'acl client cluster command config echo flushall flushdb function info keys latency ping ' +
    'publish pubsub scan script select slowlog swapdb wait waitaof',
);
/** Their first key follows a subcommand, an operation, or the number of keys. */
const keyIsSecond = names(
  'bitop bless ft.cursor himport json.debug lmpop memory msetex object sdiffcard sintercard ' +
    'sunioncard tgcache xgroup xinfo zdiff zinter zintercard zmpop zunion',
);
/** Their second argument is the number of keys, and the keys follow it. */
const countIsSecond = names('blmpop bzmpop eval eval_ro evalsha evalsha_ro fcall fcall_ro');

export function firstKeyOf(command: Command): Argument | null {
  const name = String(command[0]).toLowerCase();
  if (withoutKeys.has(name)) return null;
  if (countIsSecond.has(name)) return Number(command[2]) > 0 ? (command[3] ?? null) : null;
  if (name !== 'xread' && name !== 'xreadgroup') {
    return command[keyIsSecond.has(name) ? 2 : 1] ?? null;
  }
  return command[command.findIndex((word) => /^streams$/i.test(String(word))) + 1] ?? null;
}

export function firstKeyIn(commands: readonly Command[]): Argument | null {
  for (const command of commands) {
    const key = firstKeyOf(command);
    if (key !== null) return key;
  }
  return null;
}
