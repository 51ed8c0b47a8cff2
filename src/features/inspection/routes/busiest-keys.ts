/** Lists the keys that clients use most, with the estimates of all nodes added. */

import { ReadableKeys } from '../../../server/acl/readable-keys.js';
import { collect } from '../../http/all-nodes.js';
import { type Exchange, sendJson } from '../../http/exchange.js';
import { encodePart } from '../../http/percent.js';
import { countParameter, type Route } from '../../http/route.js';
import { databaseParameter, leaderErrors, select } from '../../http/routes/keys.js';
import type { BusiestKeys, UseRates } from '../key-uses.js';
import { inspectionLimits } from '../limits.js';
import type { BusiestKeyPage } from '../shapes/busiest-keys.js';

const countDefault = 100;

const isRates = ({ reads, writes }: Partial<UseRates>) =>
  typeof reads === 'number' && typeof writes === 'number';

/** Returns null if the answer of the node is invalid. */
function keysIn(answer: unknown): BusiestKeys | null {
  const report = Object(answer) as BusiestKeys;
  if (!isRates(report) || !Array.isArray(report.keys)) return null;
  const isRow = (row: Partial<BusiestKeys['keys'][number]> | null) =>
    typeof row?.key === 'string' && isRates(row);
  return { ...report, keys: report.keys.filter(isRow) };
}

const sum = (one: UseRates, other: UseRates): UseRates => ({
  reads: one.reads + other.reads,
  writes: one.writes + other.writes,
});
const none: UseRates = { reads: 0, writes: 0 };

/** Adds the rates of each key at all nodes. The busiest key comes first. */
function merge(reports: readonly BusiestKeys[]): readonly (readonly [key: string, UseRates])[] {
  const merged = new Map<string, UseRates>();
  for (const { key, ...rates } of reports.flatMap(({ keys }) => keys)) {
    merged.set(key, sum(merged.get(key) ?? none, rates));
  }
  return [...merged].sort(
    ([, one], [, other]) => other.reads + other.writes - one.reads - one.writes,
  );
}

/** Rounds to three significant digits, which is already more precise than the estimate. */
const rounded = (value: number) => Number(value.toPrecision(3));

async function giveBusiestKeys(exchange: Exchange): Promise<void> {
  const { caller, query, response, server } = exchange;
  const count = query.number('count') ?? countDefault;
  await select(exchange);
  const { database } = caller.client;
  const { byNode, silent } = await collect(server, 'busiest-keys', database, keysIn);
  const reports = [...byNode.values()];
  const total = reports.reduce<UseRates>(sum, none);
  const all = total.reads + total.writes;
  const readable = new ReadableKeys(caller.client.session.user, server.table.named('type')!);
  const merged = merge(reports).map(
    ([text, rates]) => [Buffer.from(text, 'latin1'), rates] as const,
  );
  const shown = merged.filter(([key]) => readable.has(key, 0, key.length));
  const page: BusiestKeyPage = {
    keys: shown.slice(0, count).map(([key, { reads, writes }]) => ({
      key: encodePart(key),
      readsPerSecond: rounded(reads),
      writesPerSecond: rounded(writes),
      share: rounded((reads + writes) / all),
    })),
    readsPerSecond: rounded(total.reads),
    writesPerSecond: rounded(total.writes),
    hidden: merged.length - shown.length,
    silent,
  };
  sendJson(response, 200, page);
}

export const busiestKeyRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/busiest-keys',
    operation: 'listBusiestKeys',
    gives: { shape: 'BusiestKeyPage' },
    about:
      'The keys that clients read and write most, at all nodes: estimates from a sample of the ' +
      'commands of the last minutes. Reads of the web console do not count.',
    access: 'user',
    rights: ['type'],
    parameters: [
      countParameter('keys', inspectionLimits.keyUsesReportedMax, countDefault),
      databaseParameter,
    ],
    answers: {
      200:
        'The keys, the busiest first. `hidden` counts keys that the user may not read, and ' +
        '`silent` names members that did not answer.',
      ...leaderErrors,
    },
    handle: giveBusiestKeys,
  },
];
