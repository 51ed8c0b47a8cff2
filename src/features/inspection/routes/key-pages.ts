/**
 * Lists pages of keys, optionally sorted, and the folders that their names form. Requests that have
 * to look at every key use a key scan (see key-scans/).
 */

import { limits } from '../../../limits.js';
import { invalidCursor, parseCursor } from '../../../statemachine/api/values.js';
import { ask } from '../../http/ask.js';
import type { Caller } from '../../http/caller.js';
import { type Exchange, sendJson } from '../../http/exchange.js';
import { atIssuer, ownLabel, withoutLabel } from '../../http/forwarding/positions.js';
import { busy, HttpError } from '../../http/http-error.js';
import { jsonOfRows, sendJsonPieces } from '../../http/long-json.js';
import { decodePart, encodePart } from '../../http/percent.js';
import type { Route } from '../../http/route.js';
import { databaseParameter, leaderErrors, select } from '../../http/routes/keys.js';
import type { Folders, KeyPage, OrderedKeyPage } from '../../http/shapes/keys.js';
import { isStillAt, orders, type Ranked, TopKeys } from '../key-scans/first-keys.js';
import { FolderCount } from '../key-scans/folder-count.js';
import { KeyRows } from '../key-scans/key-rows.js';
import type { KeyScan, KeyScanScheduler, KeyVisitor } from '../key-scans/key-scans.js';

export interface ScanParts {
  readonly keyScans: KeyScanScheduler;
}

/** An unsorted page visits at most this many records per requested key. */
const recordsPerKey = 10;

async function listKeys(exchange: Exchange<ScanParts>): Promise<void> {
  const { query, response, server } = exchange;
  const count = query.number('count') ?? 100;
  const given = query.text('cursor');
  if (await atIssuer(exchange, given, 400)) return;
  const cursor = given && withoutLabel(given);
  await select(exchange);
  if (query.has('order')) return listInOrder(exchange, count, cursor);
  const from = parseCursor(cursor ?? '0');
  if (from === null) throw new HttpError(400, invalidCursor);
  const rows = new KeyRows(exchange);
  const visit: KeyVisitor = (keyspace, record) => {
    rows.add(keyspace, record);
    if (rows.all.length === count || rows.isFull) scan.rest();
  };
  const scan = await keyScanFor(exchange, visit, {}, from);
  await server.group.untilKeys();
  const keyspace = server.group.keyspace();
  scan.step(keyspace, count * recordsPerKey);
  const page: Omit<KeyPage, 'keys'> = {
    cursor: scan.isWhole ? null : scan.record + ownLabel(exchange),
  };
  await sendJsonPieces(response, server.clock, jsonOfRows('keys', rows.all, page));
}

/** The commands that a user must be allowed to run for a scan to find any keys. */
export const neededForScan = ['type', 'scan'];

/**
 * Resolves when all writes that were acknowledged before are applied here. Throws HttpError without
 * a leader, or if the user may not run SCAN.
 */
export async function catchUp(caller: Caller): Promise<void> {
  // Like any read, SCAN makes this node catch up with the leader first. The empty pattern keeps
  // long names from being copied to the reply, which we ignore.
  await ask(caller, 'SCAN', '0', 'COUNT', '1', 'MATCH', '');
}

interface ScanOptions {
  /** The scan only visits keys on which the user may run this command. The default is TYPE. */
  readonly permittedCommand?: string;
  readonly inAllDatabases?: boolean;
}

/** Creates a scan of the keys that the query selects, starting at record `from`. */
async function keyScanFor(
  { caller, query, parts }: Exchange<ScanParts>,
  visit: KeyVisitor,
  { permittedCommand = 'type', inAllDatabases = false }: ScanOptions,
  from: number,
): Promise<KeyScan> {
  await catchUp(caller);
  const { user } = caller.client;
  const database = inAllDatabases ? null : caller.client.database;
  const wanted = { user, database, match: query.bytes('match'), type: query.text('type') };
  return parts.keyScans.begin(wanted, visit, permittedCommand, from);
}

/**
 * Creates a scan of all keys that the query selects. Throws HttpError if too many scans are already
 * running.
 */
export async function startKeyScan(
  exchange: Exchange<ScanParts>,
  visit: KeyVisitor,
  options: ScanOptions = {},
): Promise<KeyScan> {
  const scan = await keyScanFor(exchange, visit, options, 0);
  if (exchange.parts.keyScans.isFull) throw busy('too many key scans are running');
  return scan;
}

/**
 * Runs a scan to its end. Returns null if the client has disconnected. Throws the same errors as
 * startKeyScan().
 */
export async function runKeyScan(
  exchange: Exchange<ScanParts>,
  visit: KeyVisitor,
  options: ScanOptions = {},
): Promise<KeyScan | null> {
  const { request, parts } = exchange;
  const begun = await startKeyScan(exchange, visit, options);
  return (await parts.keyScans.schedule(begun, () => request.socket.destroyed)) ? begun : null;
}

/**
 * Returns a cursor that identifies the last row of a page. The next page begins after that row,
 * even if keys have changed in between.
 */
function cursorOf({ rank, head, hash }: Ranked): string {
  return `${rank}/${encodePart(head)}${hash === null ? '' : `/${hash}`}`;
}

function rowAt(cursor: string | null): Ranked | null {
  if (cursor === null) return null;
  const [, rank, head, hash] = /^(\d+|Infinity)\/([^/]*)(?:\/(-?\d{1,10}))?$/.exec(cursor) ?? [];
  if (rank === undefined) throw new HttpError(400, 'invalid cursor for a sorted page');
  return {
    rank: Number(rank),
    head: decodePart(head!),
    hash: hash === undefined ? null : Number(hash),
  };
}

async function listInOrder(
  exchange: Exchange<ScanParts>,
  count: number,
  after: string | null,
): Promise<void> {
  const { caller, query, response, server } = exchange;
  const order = query.choice('order', orders)!;
  const first = new TopKeys(order, count, rowAt(after));
  const begun = await runKeyScan(exchange, (keyspace, record) => first.add(keyspace, record));
  if (begun === null) return;
  await server.group.untilKeys();
  const keyspace = server.group.keyspace();
  const rows = new KeyRows(exchange);
  const found = first.best();
  let shown = 0;
  for (; shown < found.length && !rows.isFull; shown++) {
    const { record } = found[shown]!;
    if (isStillAt(keyspace, found[shown]!, caller.client.database)) rows.add(keyspace, record);
  }
  const page: Omit<OrderedKeyPage, 'keys'> = {
    cursor: first.behind > shown ? cursorOf(found[shown - 1]!) + ownLabel(exchange) : null,
    found: first.found,
    looked: begun.looked,
  };
  await sendJsonPieces(response, server.clock, jsonOfRows('keys', rows.all, page));
}

/** Scans as often as `count` needs it. Returns false if the client has disconnected. */
async function countFolders(exchange: Exchange<ScanParts>, count: FolderCount): Promise<boolean> {
  const visit: KeyVisitor = (keyspace, record) => count.add(keyspace, record);
  if ((await runKeyScan(exchange, visit)) === null) return false;
  if (!count.isRough) return true;
  count.recountShown();
  return (await runKeyScan(exchange, visit)) !== null;
}

async function listFolders(exchange: Exchange<ScanParts>): Promise<void> {
  const { query, response } = exchange;
  const separator = query.bytes('separator') ?? Buffer.from(':');
  await select(exchange);
  const count = new FolderCount(query.bytes('prefix') ?? Buffer.alloc(0), separator);
  if (!(await countFolders(exchange, count))) return;
  const { folders, ...more } = count.result;
  const shape: Folders = {
    ...more,
    folders: folders.map((folder) => ({ ...folder, name: encodePart(folder.name) })),
  };
  sendJson(response, 200, shape);
}

export const keyPageRoutes: readonly Route<ScanParts>[] = [
  {
    method: 'GET',
    path: '/v1/keys',
    beginsWithRead: true,
    operation: 'listKeys',
    gives: { shape: 'ListedKeys' },
    about:
      'A page of keys, each percent-encoded as in a path. Without `order` a page may be empty ' +
      'although more keys follow. With `order` each page needs a scan of all keys.',
    access: 'user',
    rights: ['type'],
    parameters: [
      { name: 'match', type: 'string', about: 'Only keys that match this pattern, as in KEYS.' },
      { name: 'type', type: 'string', about: 'Only values of this type.' },
      {
        name: 'order',
        type: 'string',
        values: orders,
        about: 'Sorts by key, bytes or ttl, or in reverse by -key, -bytes or -ttl.',
      },
      {
        name: 'count',
        type: 'integer',
        least: 1,
        most: limits.httpPageKeysMax,
        about: 'The approximate number of keys. The default is 100.',
      },
      { name: 'cursor', type: 'string', about: 'The cursor that the previous page returned.' },
      databaseParameter,
    ],
    answers: {
      200: 'The page. `cursor` is null on the last one.',
      ...leaderErrors,
    },
    handle: listKeys,
  },
  {
    method: 'GET',
    path: '/v1/folders',
    beginsWithRead: true,
    operation: 'listFolders',
    gives: { shape: 'Folders' },
    about:
      'The folders that the names of keys form below a prefix: the 200 largest ones, and the ' +
      'totals of all others. If there are very many folders, their number is an estimate.',
    access: 'user',
    rights: neededForScan,
    parameters: [
      {
        name: 'prefix',
        type: 'string',
        about: 'The prefix with the separator at its end. The default is all keys.',
      },
      {
        name: 'separator',
        type: 'string',
        fault: (text) => (text === '' ? 'separator cannot be empty' : null),
        about: 'The text that ends the name of a folder. The default is a colon.',
      },
      databaseParameter,
    ],
    answers: {
      200: 'The folders, sorted by name.',
      ...leaderErrors,
    },
    handle: listFolders,
  },
];
