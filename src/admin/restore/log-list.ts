/**
 * Implements `log list`, which lists the commands in a stopped node's log without applying them.
 */
import { matchesGlob } from '../../group/glob-names.js';
import type { Entry, LogIndex } from '../../raft/types.js';
import { type LoggedCommand, listCommands } from '../../statemachine/api/entries.js';
import { type History, openCurrent, readKeptEntries, type TimedEntry } from './history.js';

export interface LogFilter {
  /** Glob patterns. */
  readonly command?: string;
  readonly key?: string;
  readonly from?: LogIndex;
}

export interface LogRow extends LoggedCommand {
  readonly index: LogIndex;
  readonly time: string | null;
  /** False if the node did not know whether the entry is committed. */
  readonly knownCommitted: boolean;
}

/** Yields the matching rows, one entry at a time. Gaps in the log are reported through `say`. */
export async function* listLog(
  history: History,
  filter: LogFilter,
  say: (line: string) => void,
): AsyncGenerator<LogRow[]> {
  const { entries, commit } = await openCurrent(history);
  const isWanted = makeFilter(filter);
  let next = filter.from ?? 1;
  const spans = (await history.undo.list()).filter(({ through }) => through.index >= next);
  const kept = spans.map((span) => readKeptEntries(history.undo, span));
  for await (const { entry, unixMs } of joinEntries([...kept, entries])) {
    const { index } = entry;
    if (index < next) continue;
    if (index > next) say(`Entries ${next} to ${index - 1} are no longer in the log`);
    next = index + 1;
    const wanted = commandsIn(entry).filter(isWanted);
    if (wanted.length === 0) continue;
    const time = unixMs === null ? null : new Date(unixMs).toISOString();
    const about = { index, time, knownCommitted: index <= commit };
    yield wanted.map((each) => ({ ...about, ...each, keys: each.keys.map(escapeKey) }));
  }
}

async function* joinEntries(parts: readonly AsyncIterable<TimedEntry>[]) {
  for (const part of parts) yield* part;
}

function commandsIn({ kind, data }: Entry): LoggedCommand[] {
  if (kind === 'command') return listCommands(data);
  return [{ command: kind === 'noop' ? 'new-leader' : 'members', database: null, keys: [] }];
}

function makeFilter({ command = '*', key }: LogFilter): (logged: LoggedCommand) => boolean {
  const name = command.toLowerCase().replace(' ', '|');
  const pattern = key === undefined ? null : Buffer.from(key).toString('latin1');
  return (logged) =>
    [name, `${name}|*`].some((each) => matchesGlob(each, logged.command.toLowerCase())) &&
    (pattern === null || logged.keys.some((each) => matchesGlob(pattern, each)));
}

/**
 * Escapes all but visible ASCII as `\xNN`, so that a key can't look like two keys or a new line.
 */
function escapeKey(key: string): string {
  const hex = (byte: string) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return key.replace(/[^!-~]|["\\]/g, hex);
}

export function formatRow({
  index,
  time,
  database,
  command,
  keys,
  knownCommitted,
}: LogRow): string {
  const databaseText = database === null ? '-' : `db${database}`;
  const words = [command, ...keys.map((key) => key || '""')].join(' ');
  const doubt = knownCommitted ? '' : '  (not known to be committed)';
  return `${index}  ${(time ?? '-').padEnd(24)}  ${databaseText.padEnd(4)}  ${words}${doubt}`;
}
