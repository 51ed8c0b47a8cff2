/** SLOWLOG, which lists commands that took long at this node. */
import type { Args } from '../../resp/args.js';
import { writeValue } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { User } from '../acl/user.js';
import type { CommandTable } from '../command-table.js';
import { container, type LocalSpec, local } from '../local-spec.js';
import { withoutArguments } from '../metrics/redacted-arguments.js';
import { maySeeWords, type SlowLog } from '../metrics/slow-log.js';

export interface SlowLogCommandParts {
  readonly slowLog: SlowLog;
  readonly table: CommandTable;
}

const shared = {
  group: 'server',
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'loading', 'stale'],
  since: '2.2.12',
} as const;
const defaultCount = 10;

export function slowLogCommands(parts: SlowLogCommandParts): LocalSpec[] {
  const { slowLog } = parts;
  return [
    container('slowlog', { ...shared, summary: "Reads and clears this node's slow log." }, [
      local(
        'get',
        -2,
        {
          ...shared,
          complexity: 'O(N) where N is the number of entries returned',
          summary:
            'Lists recent slow commands, newest first, with their durations in microseconds.',
          syntax: '[count]',
        },
        (client, args, reply) => get(parts, client.user, args, reply),
      ),
      local(
        'len',
        2,
        { ...shared, summary: "Counts the commands in this node's slow log." },
        (_client, _args, reply) => reply.integer(slowLog.length),
      ),
      local(
        'reset',
        2,
        { ...shared, summary: "Empties this node's slow log." },
        (_client, _args, reply) => {
          slowLog.reset();
          reply.ok();
        },
      ),
    ]),
  ];
}

function get(parts: SlowLogCommandParts, user: User, args: Args, reply: ReplySink): void {
  const { slowLog } = parts;
  if (args.count > 3) {
    return reply.error(
      `ERR unknown subcommand or wrong number of arguments for '${args.text(1)}'. ` +
        'Try SLOWLOG HELP.',
    );
  }
  let count = defaultCount;
  if (args.count === 3) {
    const text = args.text(2);
    if (!/^-?\d{1,15}$/.test(text) || Number(text) < -1) {
      return reply.error('ERR count should be greater than or equal to -1');
    }
    count = text === '-1' ? slowLog.length : Number(text);
  }
  const rows = slowLog.newest(count).map((entry) => {
    const { id, atSeconds, microseconds, address, clientName } = entry;
    const isSeen = maySeeWords(parts, user, entry);
    const texts = isSeen ? entry.args : withoutArguments(entry.cause.command, entry.args);
    return [id, atSeconds, microseconds, texts, address, clientName];
  });
  writeValue(reply, rows);
}
