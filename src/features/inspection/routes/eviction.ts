/** Shows which keys would be evicted next, and why. */

import { ReadableKeys } from '../../../server/acl/readable-keys.js';
import { remainingTtlMs } from '../../../server/remaining-ttl.js';
import type { Server } from '../../../server/server.js';
import { mistakeIn } from '../../../settings/prefix-lists.js';
import { settingsTable } from '../../../settings/settings-table.js';
import { startsWith } from '../../../statemachine/api/bytes.js';
import type { NextKey } from '../../../statemachine/api/keys.js';
import { type Exchange, sendJson } from '../../http/exchange.js';
import { busy, HttpError } from '../../http/http-error.js';
import { jsonOfRows, type NamedRow, sendJsonPieces } from '../../http/long-json.js';
import { encodePart } from '../../http/percent.js';
import type { Route } from '../../http/route.js';
import { leaderErrors } from '../../http/routes/keys.js';
import type { ChangeTimes } from '../change-times.js';
import type { KeyScanScheduler, KeyVisitor } from '../key-scans/key-scans.js';
import { keyOf } from '../key-scans/key-stats.js';
import { inspectionLimits } from '../limits.js';
import type { MetricHistory as History } from '../metric-history.js';
import { type MetricColumn, rowMs } from '../metric-history.js';
import type { EvictedJobs } from '../queues/evicted-jobs.js';
import type {
  Eviction,
  EvictionRow,
  UnevictableKeys,
  UnevictablePrefixes,
} from '../shapes/eviction.js';
import { NameSample } from '../unevictable/name-sample.js';
import { endOfPart, findCommonPrefixes } from '../unevictable/prefix-groups.js';
import { evictableUnder } from '../unevictable/proposed-prefixes.js';
import { neededForScan, runKeyScan } from './key-pages.js';

interface Parts {
  readonly keyScans: KeyScanScheduler;
  readonly metricHistory: History;
  readonly changeTimes: ChangeTimes;
  readonly evictedJobs: EvictedJobs;
}

const hourRows = 3_600_000 / rowMs;
/** The number of rows of the metric history in one minute. */
const recentRows = 60_000 / rowMs;

/** The eviction queue that a key leaves from, by the reason for its eviction. */
const fromOf: Readonly<Partial<Record<EvictionRow['why'], Eviction['nextFrom']>>> = {
  unproven: 'probation',
  unpaid: 'main',
  'rounds-given': 'main',
  'ends-first': 'heap',
  'idle-longest': 'main',
  'least-recent': 'main',
};

/** Summarizes the recent evictions: over the last hour, and growth per minute. */
function latelyOf({ metricHistory }: Parts): Eviction['lately'] {
  const { columns } = metricHistory.take(hourRows);
  const known = (column: MetricColumn) => column.filter((value) => value !== null);
  const [evicted, returned] = [known(columns.evicted), known(columns.returned)];
  const sum = (perSecond: readonly number[]) =>
    (perSecond.reduce((total, each) => total + each, 0) * rowMs) / 1000;
  const minutes = (rows: number) => (Math.max(1, rows) * rowMs) / 60_000;
  const growth = (column: MetricColumn) => {
    const held = known(column);
    return ((held.at(-1) ?? 0) - (held[0] ?? 0)) / minutes(held.length - 1);
  };
  const recent = evicted.slice(-recentRows);
  return {
    overMs: evicted.length * rowMs,
    evicted: Math.round(sum(evicted)),
    returned: Math.round(sum(returned)),
    hits: Math.round(sum(known(columns.hits))),
    misses: Math.round(sum(known(columns.misses))),
    evictedPerMinute: Math.round(sum(recent) / minutes(recent.length)),
    bytesPerMinute: Math.round(growth(columns.memoryBytes)),
    keysPerMinute: Math.round(growth(columns.keys)),
    recentBytesPerMinute: Math.round(growth(columns.memoryBytes.slice(-recentRows - 1))),
    recentKeysPerMinute: Math.round(growth(columns.keys.slice(-recentRows - 1))),
  };
}

function changedMsAgo(
  changeTimes: ChangeTimes,
  { clock }: Pick<Server, 'clock'>,
  version: number,
): number | null {
  const changed = changeTimes.of(version);
  return changed && Math.max(0, Math.round(clock.wallMs() - changed.unixMs));
}

/**
 * Returns the rows of the keys that the user may read, in one database or in all, fewer if their
 * names are very long.
 */
function rowsOf(
  { caller, server, parts }: Exchange<Parts>,
  next: readonly NextKey[],
  database: number | null,
): readonly NamedRow<Omit<EvictionRow, 'key'>>[] {
  const keyspace = server.group.keyspace();
  const readable = new ReadableKeys(caller.client.session.user, server.table.named('get')!);
  const rows: NamedRow<Omit<EvictionRow, 'key'>>[] = [];
  let [rank, nameBytes] = [0, 0];
  for (const { record, leaves, why, uses, usesForSize, alsoStay } of next) {
    if (leaves) rank++;
    const db = keyspace.databaseOf(record);
    const start = keyspace.keyStart(record);
    const end = start + keyspace.keyLength(record);
    if (database !== null && db !== database) continue;
    if (!readable.has(keyspace.keyBuffer(record), start, end)) continue;
    if (nameBytes >= inspectionLimits.httpPageNameBytesMax) break;
    nameBytes += end - start;
    const fields = {
      db,
      place: leaves ? rank : null,
      why,
      uses,
      usesForSize,
      bytes: keyspace.charge(record),
      ttlMs: remainingTtlMs(server.group, record),
      changedMsAgo: changedMsAgo(parts.changeTimes, server, keyspace.version(record)),
      alsoStay,
    };
    rows.push({ key: keyOf(keyspace, record), fields });
  }
  return rows;
}

async function giveEviction(exchange: Exchange<Parts>): Promise<void> {
  const { query, response, server, parts } = exchange;
  const database = query.number('db');
  const count = query.number('count') ?? 20;
  await server.group.untilKeys();
  const keyspace = server.group.keyspace();
  const { evictionPreview } = keyspace.limits;
  const { maxkeys, policy, usedBytes, size, protectedKeys, protectedBytes } = keyspace;
  const next = evictionPreview.next(count);
  const rows = rowsOf(exchange, next, database);
  const { nextToLeave } = evictionPreview;
  const shape: Omit<Eviction, 'next'> = {
    policy,
    maxmemory: Number(server.sharedSettings.clusterSetting('maxmemory')),
    maxkeys,
    usedBytes: usedBytes + server.extensions.usedBytes,
    keys: size,
    queues: evictionPreview.queues(),
    kept: {
      keys: protectedKeys,
      bytes: protectedBytes,
      prefixes: server.sharedSettings.clusterSetting('keep-prefixes') ?? '',
    },
    unevictable: keyspace.unevictable,
    evictPrefixes: server.sharedSettings.clusterSetting('evict-prefixes') ?? '',
    evictedWithoutTtlMsAgo: parts.evictedJobs.msAgo,
    probationShare: evictionPreview.probationShare,
    nextFrom: nextToLeave && (fromOf[nextToLeave.why] ?? null),
    seesLoop: evictionPreview.seesLoop,
    hidden: next.length - rows.length,
    lately: latelyOf(parts),
  };
  await sendJsonPieces(response, server.clock, jsonOfRows('next', rows, shape));
}

/** Returns false if the client has disconnected. */
async function scanUnevictable(exchange: Exchange<Parts>, visit: KeyVisitor): Promise<boolean> {
  const filter: KeyVisitor = (keyspace, record) => {
    if (!keyspace.eviction.mayEvict(record)) visit(keyspace, record);
  };
  return (await runKeyScan(exchange, filter, { inAllDatabases: true })) !== null;
}

/** Chooses the prefixes from a sample, and then counts their keys exactly. */
async function listUnevictable(exchange: Exchange<Parts>): Promise<void> {
  const sample = new NameSample('bytes');
  if (!(await scanUnevictable(exchange, (keyspace, record) => sample.add(keyspace, record))))
    return;
  const counts = findCommonPrefixes(sample.names)
    .slice(0, inspectionLimits.unevictablePrefixesMax)
    .map(({ prefix }) => ({ prefix: Buffer.from(prefix, 'latin1'), keys: 0, bytes: 0 }));
  const add: KeyVisitor = (keyspace, record) => {
    const start = keyspace.keyStart(record);
    const key = keyspace.keyBuffer(record).subarray(start, start + keyspace.keyLength(record));
    const count = counts.find(({ prefix }) =>
      prefix.length === 0 ? endOfPart(key, 0) === 0 : startsWith(key, 0, key.length, prefix),
    );
    if (count === undefined) return;
    count.keys++;
    count.bytes += keyspace.charge(record);
  };
  if (!(await scanUnevictable(exchange, add))) return;
  const shape: UnevictablePrefixes = {
    prefixes: counts
      .filter(({ keys }) => keys > 0)
      .sort((a, b) => b.bytes - a.bytes)
      .map((each) => ({ ...each, prefix: encodePart(each.prefix) })),
  };
  sendJson(exchange.response, 200, shape);
}

/** Returns a list of prefixes as CONFIG SET would store it. Throws HttpError if it is invalid. */
function normalizedList(name: string, text: string): string {
  const { data, error } = settingsTable.find((each) => each.name === name)!.schema.safeParse(text);
  const mistake = error?.issues[0]?.message ?? mistakeIn(name, text);
  if (mistake !== null) throw new HttpError(400, `${name} ${mistake}`);
  return data!;
}

async function forecastUnevictable(exchange: Exchange<Parts>): Promise<void> {
  const { query, request, response, server, parts } = exchange;
  const { keyScans } = parts;
  const currentOf = (name: string) => server.sharedSettings.clusterSetting(name) ?? '';
  const proposedOf = (name: string) => {
    const text = query.text(name);
    return text === null ? currentOf(name) : normalizedList(name, text);
  };
  const isEvictable = evictableUnder(
    { evict: proposedOf('evict-prefixes'), keep: proposedOf('keep-prefixes') },
    { evict: currentOf('evict-prefixes'), keep: currentOf('keep-prefixes') },
  );
  const total = { keys: 0, bytes: 0 };
  // CONFIG SET would reveal the same totals, so the user's key patterns don't restrict this scan.
  const scan = keyScans.beginForNode((keyspace, record) => {
    if (isEvictable(keyspace, record)) return;
    total.keys++;
    total.bytes += keyspace.charge(record);
  });
  if (keyScans.isFull) throw busy('too many key scans are running');
  if (!(await keyScans.schedule(scan, () => request.socket.destroyed))) return;
  sendJson(response, 200, total satisfies UnevictableKeys);
}

export const evictionRoutes: readonly Route<Parts>[] = [
  {
    method: 'GET',
    path: '/v1/eviction',
    operation: 'getEviction',
    gives: { shape: 'Eviction' },
    about:
      'Which keys are evicted next when memory is needed, and why: the limits, the queues, and ' +
      'the next keys in their order.',
    access: 'user',
    rights: ['info'],
    parameters: [
      { name: 'db', type: 'integer', most: 15, about: 'Only keys of this database get a row.' },
      {
        name: 'count',
        type: 'integer',
        most: inspectionLimits.previewKeysMax,
        about: 'The number of keys to inspect, up to 100. The default is 20.',
      },
    ],
    answers: {
      200:
        'The eviction order, which is the same on all nodes. `hidden` counts the keys without ' +
        'a row.',
    },
    handle: giveEviction,
  },
  {
    method: 'GET',
    path: '/v1/eviction/unevictable',
    operation: 'listUnevictablePrefixes',
    gives: { shape: 'UnevictablePrefixes' },
    about:
      "The prefixes that use the most memory among the keys that can't be evicted. Each request " +
      'scans all keys.',
    access: 'user',
    rights: neededForScan,
    answers: { 200: 'The ten largest prefixes.', ...leaderErrors },
    handle: listUnevictable,
  },
  {
    method: 'GET',
    path: '/v1/eviction/forecast',
    operation: 'forecastUnevictableKeys',
    gives: { shape: 'UnevictableKeys' },
    about:
      "Estimates how many keys couldn't be evicted with other prefix settings, without changing " +
      'them. Each request scans all keys.',
    access: 'user',
    rights: ['info', 'config|set'],
    parameters: ['evict-prefixes', 'keep-prefixes'].map((name) => ({
      name,
      type: 'string',
      about: 'A value for this setting. The default is its current value.',
    })),
    answers: { 200: 'The number of those keys, and their memory.' },
    handle: forecastUnevictable,
  },
];
