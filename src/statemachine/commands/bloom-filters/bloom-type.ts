/** Defines the Bloom filter value type: its commands, payloads and JSON form. */

import { Level } from '../../../levels.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { moduleKind } from '../../payloads/module-values.js';
import type { ValueType } from '../../values/value-type.js';
import { elements } from '../lists/list-values.js';
import { BloomFilter, bloomCode } from './bloom-filter.js';
import {
  bloomName,
  dumpFilter,
  filterJson,
  restoredBytes,
  restoreFilter,
} from './bloom-payload.js';
import { bloomReads } from './bloom-reads.js';
import { bloomWrites } from './bloom-writes.js';
import { changedChunks, chunkCommands } from './chunks.js';

function open(keyspace: StreamedView, record: number): BloomFilter {
  const filter = keyspace.collection(BloomFilter);
  keyspace.openTree(record, filter);
  return filter;
}

export const bloomType: ValueType = {
  code: bloomCode,
  name: bloomName,
  module: 'bf',
  level: Level.bloomFilters,
  commands: [...bloomWrites, ...bloomReads, ...chunkCommands],
  isQueue: false,
  openMembers: (keyspace, record) => ({
    collection: open(keyspace, record),
    strings: elements,
    isOrdered: true,
  }),
  isUnsortable: true,
  json: filterJson,
  memberCommands: changedChunks,
  encodingOf: () => 'raw',
  dump: (keyspace, record, reply) => dumpFilter(keyspace, open(keyspace, record), reply),
  dumpKinds: [moduleKind],
  restore: restoreFilter,
  restoredBytes,
};
