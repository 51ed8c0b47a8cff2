/** FT.INFO and FT._LIST. Libraries reconstruct the schema from the reply, so it matches Redis's. */

import { MiB } from '../../../limits.js';
import {
  doubleOf,
  type FieldValue,
  fieldsOf,
  setOf,
  writeFields,
} from '../../../resp/reply-fields.js';
import type { Field } from '../fields/field.js';
import type { SearchIndex } from '../index/search-index.js';
import { searchLimits } from '../limits.js';
import { TimeIsOver } from '../search-error.js';
import type { Steps } from '../steps.js';
import { defaultStopWords } from '../syntax/words.js';
import type { Answer, Call, SearchCommand } from './call.js';

/** How long FT.INFO waits for an index's first build before it reports progress instead. */
const buildMsMax = 100;

export const ftList: SearchCommand = {
  name: 'ft._list',
  arity: 1,
  access: 'read',
  syntax: '',
  summary: 'Returns the names of the indexes whose keys the user may read.',
  run(call) {
    const allowed = call.parts.indexes.all.filter(({ index }) =>
      call.may('read', index.definition),
    );
    return setOf(allowed.map(({ name }) => name));
  },
};

export const ftInfo: SearchCommand = {
  name: 'ft.info',
  arity: 2,
  access: 'read',
  syntax: 'index',
  summary: "Describes an index's definition, size and indexing progress on this node.",
  async run(call) {
    const open = () => call.open('Unknown index name');
    const named = open();
    function* whenCurrent(): Steps<Answer> {
      yield* named.index.catchUp();
      return describe(call, open().index);
    }
    // Libraries derive new key names from `num_docs`, so a count that is too low would make them
    // overwrite documents.
    for (;;) {
      const { isFirstBuild } = named.index;
      const waitMs = isFirstBuild ? buildMsMax : searchLimits.searchTimeoutMs;
      try {
        return await call.parts.indexes.run(named, call, { steps: whenCurrent() }, waitMs);
      } catch (error) {
        const { index } = open();
        if (!(error instanceof TimeIsOver)) throw error;
        if (index.isFirstBuild || index.isCurrent) return describe(call, index);
        if (!isFirstBuild) throw error;
      }
    }
  },
};

/**
 * node-redis 4 reads this reply by position, so the order matters. The fields up to
 * `stopwords_list` stay where earlier releases had them, and each later field goes where that
 * client expects the corresponding statistic.
 */
function describe({ name, client, parts }: Call, index: SearchIndex): Answer {
  const { keyType, prefixes, fields, stopWords } = index.definition;
  const { count, postings, tableMeter } = index.rows;
  const cursors = parts.indexes.cursors.size;
  const all = {
    index_name: name,
    index_options: [],
    index_definition: fieldsOf({ key_type: keyType, prefixes, default_score: doubleOf(1) }),
    attributes: [...fields.values()].map((field) => describeField(field, client.protocol)),
    num_docs: count,
    num_terms: postings.dictionary.size,
    num_records: postings.size,
    total_index_memory_sz_mb: doubleOf(index.meter.bytes / MiB),
    hash_indexing_failures: index.failures,
    indexing: Number(index.isBehind),
    percent_indexed: doubleOf(index.progress),
    ...(stopWords === defaultStopWords
      ? { offset_vectors_sz_mb: doubleOf(0) }
      : { stopwords_list: [...stopWords] }),
    doc_table_size_mb: doubleOf(tableMeter.bytes / MiB),
    // We don't store extra copies of sortable values or the positions of words, and deletions leave
    // no garbage to collect. So this field, the `offset*` fields and `gc_stats` are 0.
    sortable_values_size_mb: doubleOf(0),
    key_table_size_mb: doubleOf(index.records.meter.bytes / MiB),
    records_per_doc_avg: doubleOf(count && postings.size / count),
    bytes_per_record_avg: doubleOf(postings.size && postings.meter.bytes / postings.size),
    offsets_per_term_avg: doubleOf(0),
    offset_bits_per_record_avg: doubleOf(0),
    failed_keys: index.failures,
    is_behind: Number(index.isBehind),
    build_progress: doubleOf(index.progress),
    gc_stats: fieldsOf({ bytes_collected: 0, total_ms_run: 0, total_cycles: 0 }),
    cursor_stats: fieldsOf({ global_idle: cursors, global_total: cursors }),
  };
  return (reply) => writeFields(reply, all);
}

function describeField(field: Field, protocol: 2 | 3): FieldValue {
  const { name, type, flags, settings } = field;
  const all = { identifier: settings.path, attribute: name, type, ...field.describe() };
  return protocol === 3 ? fieldsOf({ ...all, flags }) : [...Object.entries(all).flat(), ...flags];
}
