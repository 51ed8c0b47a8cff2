/** FT.AGGREGATE's WITHCURSOR option and FT.CURSOR, which return a result page by page. */
import type { Cursor } from '../index/cursors.js';
import { noSuchIndex } from '../index/indexes.js';
import type { SearchIndex } from '../index/search-index.js';
import { searchLimits } from '../limits.js';
import type { Table } from '../run/table.js';
import { SearchError } from '../search-error.js';
import { Arguments } from '../syntax/arguments.js';
import type { Answer, Call, SearchCommand } from './call.js';
import { replyResults, resultsOf } from './results-reply.js';

const COUNT_DEFAULT = 1000;

export type CursorOptions = Pick<Cursor, 'count' | 'idleMsMax'>;

export function readCursorOptions(args: Arguments): CursorOptions {
  const idleLimitMs: number = searchLimits.searchCursorIdleMsMax;
  for (let [count, idleMsMax] = [COUNT_DEFAULT, idleLimitMs]; ; ) {
    if (args.takes('COUNT')) count = args.count('COUNT') || count;
    else if (args.takes('MAXIDLE'))
      idleMsMax = Math.min(idleLimitMs, args.number('MAXIDLE') || idleLimitMs);
    else return { count, idleMsMax };
  }
}

export function openCursor(
  call: Call,
  index: SearchIndex,
  table: Table,
  options: CursorOptions,
): Answer {
  const cursor = { index, table, user: call.client.user, at: 0, ...options };
  const id = table.rows.length > cursor.count ? call.parts.indexes.cursors.add(cursor) : 0;
  return nextRows(call, cursor, id);
}

export const ftCursor: SearchCommand = {
  name: 'ft.cursor',
  arity: -4,
  access: 'read',
  nameAt: 2,
  syntax: '<READ | DEL> index cursor [COUNT count]',
  summary: 'Returns the next rows of FT.AGGREGATE with WITHCURSOR, or deletes the cursor.',
  run(call) {
    const { cursors } = call.parts.indexes;
    const args = new Arguments(call.words);
    const isRead = args.choice('FT.CURSOR', ['READ', 'DEL']) === 'READ';
    const id = args.count('the cursor');
    const count = isRead && args.takes('COUNT') ? args.count('COUNT') : 0;
    if (args.hasMore) throw args.unknown('FT.CURSOR');
    const cursor = cursors.use(id, call.open(noSuchIndex(call.name)).index, call.client.user);
    if (cursor === null)
      throw new SearchError(isRead ? 'Cursor not found' : 'Cursor does not exist');
    if (count > 0) cursor.count = count;
    if (isRead) return nextRows(call, cursor, id);
    cursors.delete(id);
    return (reply) => reply.ok();
  },
};

function nextRows({ parts, client }: Call, cursor: Cursor, id: number): Answer {
  const { table, at } = cursor;
  cursor.at = Math.min(table.rows.length, at + cursor.count);
  const isLast = cursor.at === table.rows.length;
  if (isLast && id !== 0) parts.indexes.cursors.delete(id);
  const results = { ...resultsOf(table, at, cursor.at), cursor: isLast ? 0 : id };
  return (reply) => replyResults(results, reply, client.protocol);
}
