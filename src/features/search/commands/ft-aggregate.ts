/** FT.AGGREGATE: it copies the needed values of all matches, and passes them through stages. */

import {
  type Charge,
  type CopiedField,
  type KeyReader,
  type Locator,
  textOfPiece,
} from '../documents.js';
import type { SearchIndex } from '../index/search-index.js';
import { type Hit, search } from '../run/search.js';
import {
  filterRows,
  groupRows,
  type Reducer,
  reducerNames,
  type SortKey,
  type Stage,
  sortRows,
} from '../run/stages.js';
import { SearchError, shown, unknownProperty, unsupported } from '../search-error.js';
import type { Steps } from '../steps.js';
import { type Arguments, badArgument, parseNumber } from '../syntax/arguments.js';
import {
  type CommonOptions,
  readWanted,
  type Wanted,
  withoutAt,
} from '../syntax/common-options.js';
import { sortsInLowerCase } from '../syntax/definition.js';
import { parseFilter, type Row, type Value } from '../syntax/filter-parser.js';
import type { Query } from '../syntax/query.js';
import { parseQuery } from '../syntax/query-parser.js';
import { lowerCase } from '../syntax/words.js';
import type { SearchCommand } from './call.js';
import { locate, runQuery } from './queries.js';
import { type Entry, numberText, type Results } from './results-reply.js';

export const ftAggregate: SearchCommand = {
  name: 'ft.aggregate',
  arity: -3,
  access: 'read',
  syntax: 'index query [argument ...]',
  summary: 'Groups, filters and sorts the values of the keys that match a query.',
  run: (call) => runQuery(call, (index, args, common) => new Pipeline(index, args, common).run()),
};

/** As in Redis, SORTBY keeps this number of rows unless MAX or LIMIT says otherwise. */
const SORTED_ROWS_DEFAULT = 10;
const SORT_KEYS_MAX = 8;
const STAGES_MAX = 16;
/** A value is compared and sent in one step. */
const VALUE_BYTES_MAX = 1024 * 1024;

interface Source {
  readonly source: string;
  readonly at: Locator | null;
  readonly isNumeric: boolean;
  /** As in Redis, a sortable text is in lower case unless LOAD names it. */
  readonly isFolded: boolean;
}

class Pipeline {
  /** What is read of each key. */
  private readonly loaded: Wanted[] = [];
  /** The properties that stages use without LOAD. They must be in the schema, or the distance. */
  private readonly implied: string[] = [];
  /** The names of the columns after the last GROUPBY, or null before the first one. */
  private grouped: string[] | null = null;
  private readonly stages: Stage[] = [];
  /** The order and the range of the last stage, if it has them. SORTBY and LIMIT share a stage. */
  private arranged: { keys: SortKey[]; offset: number; limit: number | null } | null = null;
  /** Number of rows before the last stage that cuts them. */
  private total = 0;
  private readonly text: string;

  constructor(
    private readonly index: SearchIndex,
    args: Arguments,
    private readonly common: CommonOptions,
  ) {
    this.text = args.text('FT.AGGREGATE');
    while (args.hasMore) {
      if (args.takes('LOAD')) this.readLoad(args);
      else if (args.takes('GROUPBY')) this.readGroup(args);
      else if (args.takes('SORTBY')) this.readSort(args);
      else if (args.takes('LIMIT')) {
        Object.assign(this.arrange(), { offset: args.count('LIMIT'), limit: args.count('LIMIT') });
      } else if (args.takes('FILTER')) {
        const test = parseFilter(args.text('FILTER'), (name) => this.columnOf(name));
        this.add((rows) => filterRows(rows, test));
      } else common.read(args, 'FT.AGGREGATE');
    }
  }

  *run(): Steps<Results> {
    const { index, loaded } = this;
    const query = parseQuery(this.text, index.definition, this.common);
    const alias = query.near?.alias ?? null;
    const unknown = this.implied.find(
      (name) => name !== alias && !index.definition.fields.has(name),
    );
    if (unknown !== undefined) throw unknownProperty(unknown);
    if (alias !== null && !loaded.some(({ name }) => name === alias)) {
      loaded.push({ source: alias, name: alias });
    }
    const { hits, bytes } = yield* search(index, {
      ...{ query, sortBy: 'distance', isDescending: false, needsScores: false },
      ...{ offset: 0, limit: Number.POSITIVE_INFINITY, load: yield* this.loaderOf(query) },
    });
    let rows: readonly Row[] = hits.map((hit) => hit.loaded!);
    for (const stage of this.stages) {
      yield;
      this.total = rows.length;
      rows = yield* stage(rows);
    }
    const names = this.grouped ?? loaded.map(({ name }) => name);
    return {
      total: this.arranged === null ? rows.length : this.total,
      count: rows.length,
      entryAt: entriesOf(rows, names, this.grouped !== null),
      bytes: bytes + rows.length * names.join().length,
    };
  }

  private *loaderOf({ near }: Query) {
    const sources: Source[] = [];
    for (const { source, name } of this.loaded) {
      const field = this.index.definition.fields.get(source);
      const isNumeric = field?.type === 'NUMERIC';
      const isFolded =
        field !== undefined && sortsInLowerCase(field) && this.implied.includes(name);
      sources.push({ source, at: locate(this.index, source), isNumeric, isFolded });
      yield;
    }
    return function* (key: KeyReader, hit: Hit<unknown>, charge: Charge): Steps<Row> {
      const row: Value[] = [];
      for (const { source, at, isNumeric, isFolded } of sources) {
        charge(0);
        if (source === near?.alias) row.push(Math.fround(hit.distance));
        else if (source === '__key') row.push(hit.key);
        else if (at !== null && isNumeric) {
          row.push(key.values(at, 'NUMERIC').map(parseNumber)[0] ?? null);
        } else row.push(valueIn(at && (yield* key.copy(at, charge)), isFolded));
        yield;
      }
      return row;
    };
  }

  private columnOf(property: string): number {
    const name = withoutAt(property);
    const column =
      this.grouped?.indexOf(name) ?? this.loaded.findIndex((each) => each.name === name);
    if (column >= 0) return column;
    if (this.grouped !== null) throw unknownProperty(name);
    // All of these but the distance must be fields, so a longer list has an unknown one.
    if (this.implied.filter((each) => !this.index.definition.fields.has(each)).length > 1) {
      throw unknownProperty(name);
    }
    this.implied.push(name);
    return this.loaded.push({ source: name, name }) - 1;
  }

  private add(stage: Stage): void {
    if (this.stages.push(stage) > STAGES_MAX) throw unsupported(`more than ${STAGES_MAX} stages`);
    this.arranged = null;
  }

  private arrange() {
    if (this.arranged !== null) return this.arranged;
    const arranged = { keys: [] as SortKey[], offset: 0, limit: null as number | null };
    this.add(function* (rows) {
      const { keys, offset, limit } = arranged;
      return (yield* sortRows(rows, keys, offset + (limit ?? SORTED_ROWS_DEFAULT))).slice(offset);
    });
    this.arranged = arranged;
    return arranged;
  }

  private readLoad(args: Arguments): void {
    if (args.takes('*')) throw unsupported('LOAD *');
    if (this.grouped !== null) throw unsupported('LOAD after GROUPBY');
    const known = new Set(this.loaded.map(({ name }) => name));
    for (const wanted of readWanted(args.list('LOAD'), withoutAt)) {
      if (!known.has(wanted.name)) this.loaded.push(wanted);
      known.add(wanted.name);
    }
  }

  private readSort(outer: Arguments): void {
    const arranged = this.arrange();
    if (arranged.keys.length > 0) throw badArgument('SORTBY', 'name all fields in one SORTBY');
    for (const args = outer.list('SORTBY'); args.hasMore; ) {
      const column = this.columnOf(args.text('SORTBY'));
      arranged.keys.push({ column, isDescending: !args.takes('ASC') && args.takes('DESC') });
      if (arranged.keys.length > SORT_KEYS_MAX) throw badArgument('SORTBY', 'too many fields');
    }
    if (outer.takes('MAX')) arranged.limit = outer.count('MAX') || null;
  }

  private readGroup(args: Arguments): void {
    const names = args.list('GROUPBY').all.map(withoutAt);
    const columns = names.map((name) => this.columnOf(name));
    const reducers: Reducer[] = [];
    while (args.takes('REDUCE')) {
      const name = args.choice('REDUCE', reducerNames);
      const given = args.list(name).all.map(withoutAt);
      if (given.length !== Number(name !== 'COUNT')) throw badArgument(name, 'wrong count');
      reducers.push({ name, column: name === 'COUNT' ? 0 : this.columnOf(given[0]!) });
      const generated = `__generated_alias${lowerCase(name + given.join())}`;
      const alias = args.takes('AS') ? args.text('AS') : generated;
      if (names.includes(alias)) {
        throw new SearchError(`Property \`${shown(alias)}\` specified more than once`);
      }
      names.push(alias);
    }
    this.add((rows) => groupRows(rows, columns, reducers));
    this.grouped = names;
  }
}

function valueIn(field: CopiedField | null, isFolded: boolean): Value {
  if (field === null || field.text === null) return null;
  const length = field.text.reduce((sum, piece) => sum + piece.length, 0);
  if (length > VALUE_BYTES_MAX) throw unsupported('values above 1 MiB in FT.AGGREGATE');
  const text = field.text.map(textOfPiece).join('');
  if (field.isNumber) return Number(text);
  return isFolded ? lowerCase(text) : text;
}

/** A group shows a missing value as null, and a key leaves it out. */
function entriesOf(rows: readonly Row[], names: readonly string[], showsNull: boolean) {
  return (nth: number): Entry => {
    const all = rows[nth]!.map((value, column) => {
      const text = typeof value === 'number' ? numberText(value) : value;
      return [[names[column]!], text === null ? null : [text]] as const;
    });
    return { key: null, score: null, content: all.filter(([, value]) => showsNull || value) };
  };
}
