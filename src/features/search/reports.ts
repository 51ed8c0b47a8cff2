/** Reports this node's indexes over HTTP, through GET /v1/indexes and the metrics. */
import { type Exchange, sendJson } from '../http/exchange.js';
import { counter, gauge, type Metric } from '../http/metric.js';
import { encodePart } from '../http/percent.js';
import type { Route } from '../http/route.js';
import type { Indexes, NamedIndex } from './index/indexes.js';
import type { IndexList, IndexRow } from './shapes/indexes.js';

interface Parts {
  readonly indexes: Indexes;
}

const encoded = (text: string) => encodePart(Buffer.from(text, 'latin1'));

function rowOf({ name, index }: NamedIndex): IndexRow {
  const { keyType, prefixes, fields } = index.definition;
  return {
    name: encoded(name),
    keyType,
    prefixes: prefixes.map(encoded),
    fields: [...fields.values()].map((field) => ({ name: encoded(field.name), type: field.type })),
    keys: index.rows.count,
    failures: index.failures,
    pending: index.records.markedCount,
    bytes: index.meter.bytes,
    progress: index.progress,
  };
}

export const indexesRoute: Route<Parts> = {
  method: 'GET',
  path: '/v1/indexes',
  operation: 'listIndexes',
  gives: { shape: 'IndexList' },
  about: 'The search indexes, with their size and progress at this node.',
  access: 'user',
  rights: ['ft.info'],
  parameters: [],
  answers: { 200: 'The indexes whose keys the user may read, ordered by name.' },
  handle({ caller, response, server, parts }) {
    const spec = server.table.named('ft.info')!;
    const mayRead = (prefix: string) => caller.client.user.mayUsePrefix(spec, prefix, 'read');
    const allowed = parts.indexes.all.filter(({ index }) =>
      index.definition.prefixes.every(mayRead),
    );
    sendJson(response, 200, { indexes: allowed.map(rowOf) } satisfies IndexList);
  },
};

/** Only reports totals, because whoever reads metrics may not be allowed to see each index. */
export function searchMetrics({ parts: { indexes } }: Exchange<Parts>): readonly Metric[] {
  const building = indexes.sum(({ isWalking }) => Number(isWalking));
  const pending = indexes.sum(({ records }) => records.markedCount);
  const failed = indexes.sum(({ failures }) => failures);
  return [
    gauge('search_indexes', 'Search indexes.', indexes.count),
    gauge('search_building_indexes', 'Search indexes that this node is building.', building),
    gauge('search_memory_bytes', 'Memory used by search indexes.', indexes.bytes),
    gauge('search_pending_keys', 'Changed keys waiting to be indexed.', pending),
    gauge('search_failed_keys', 'Keys not indexed because of an invalid value.', failed),
    counter('search_timeouts', 'Searches that timed out.', indexes.timeouts),
    counter(
      'search_work_seconds',
      'Time spent on indexing and searching.',
      indexes.workedMs / 1000,
    ),
  ];
}
