/**
 * FT.AGGREGATE. It copies the required values from every match into rows, and then passes the rows
 * through a pipeline of stages (GROUPBY, APPLY, FILTER, SORTBY and LIMIT).
 */

import {
  type Charge,
  type CopiedField,
  type KeyReader,
  type Locator,
  textOfPiece,
} from '../documents.js';
import type { SearchIndex } from '../index/search-index.js';
import { searchLimits } from '../limits.js';
import { type Hit, type Plan, search } from '../run/search.js';
import {
  applyToRows,
  filterRows,
  groupRows,
  type Reducer,
  reducerNames,
  type SortKey,
  type Stage,
  sortRows,
} from '../run/stages.js';
import { Table } from '../run/table.js';
import { SearchError, shown, unknownProperty, unsupported } from '../search-error.js';
import type { Steps } from '../steps.js';
import { type Arguments, badArgument, parseNumber } from '../syntax/arguments.js';
import { type CommonOptions, readWanted, withoutAt } from '../syntax/common-options.js';
import { parseExpression, type Row, type Value } from '../syntax/expression-parser.js';
import { distanceNamed, type Query } from '../syntax/query.js';
import { parseQuery } from '../syntax/query-parser.js';
import { lowerCase } from '../syntax/words.js';
import type { Answer, Call, SearchCommand } from './call.js';
import { type CursorOptions, openCursor, readCursorOptions } from './ft-cursor.js';
import { distanceOf, locate, type Prepared, runQuery } from './queries.js';
import { replyResults, resultsOf } from './results-reply.js';

export const ftAggregate: SearchCommand = {
  name: 'ft.aggregate',
  arity: -3,
  access: 'read',
  syntax: 'index query [argument ...]',
  summary: 'Groups, filters and sorts the values of the keys that match a query.',
  run: (call) => runQuery(call, (index, args, common) => new Pipeline(call, index, args, common)),
};

/** As in Redis, SORTBY keeps this number of rows unless MAX or LIMIT says otherwise. */
const SORTED_ROWS_DEFAULT = 10;
const SORT_KEYS_MAX = 8;
const STAGES_MAX = 16;
/** Limits a value's size, because comparing or sending it can't be split across steps. */
const VALUE_BYTES_MAX = 1024 * 1024;
const SCORE = '__score';

interface Source {
  /** Where a column's value comes from. A number selects a vector distance (`Query.nears`). */
  readonly at: Locator | number | 'key' | 'score' | null;
  readonly isNumeric: boolean;
  /** As in Redis, a sortable text is lowercased unless LOAD explicitly asks for it. */
  readonly isFolded: boolean;
}

class Pipeline implements Prepared<Table> {
  /** The columns to load from each key. Columns that APPLY adds have a null source. */
  private readonly loaded: { readonly source: string | null; readonly name: string }[] = [];
  /** The properties that stages use without LOAD. They must be fields, distances or the score. */
  private readonly implied: string[] = [];
  /** The names of the columns after the last GROUPBY, or null before the first one. */
  private grouped: string[] | null = null;
  private readonly stages: Stage[] = [];
  /** The last stage's sort keys and range, if it has any. SORTBY and LIMIT share a stage. */
  private arranged: { keys: SortKey[]; offset: number; limit: number | null } | null = null;
  /** The number of rows that entered the last stage, before its LIMIT was applied. */
  private total = 0;
  private hasScores = false;
  private cursor: CursorOptions | null = null;
  private readonly text: string;

  constructor(
    private readonly call: Call,
    private readonly index: SearchIndex,
    args: Arguments,
    private readonly common: CommonOptions,
  ) {
    this.text = args.text('FT.AGGREGATE');
    while (args.hasMore) {
      if (args.takes('LOAD')) this.readLoad(args);
      else if (args.takes('GROUPBY')) this.readGroup(args);
      else if (args.takes('APPLY')) this.readApply(args);
      else if (args.takes('ADDSCORES')) this.hasScores = true;
      else if (args.takes('WITHCURSOR')) this.cursor = readCursorOptions(args);
      else if (args.takes('SORTBY')) this.readSort(args);
      else if (args.takes('LIMIT')) {
        Object.assign(this.arrange(), { offset: args.count('LIMIT'), limit: args.count('LIMIT') });
      } else if (args.takes('FILTER')) {
        const test = parseExpression(args.text('FILTER'), (name) => this.columnOf(name));
        this.add((rows) => filterRows(rows, test));
      } else common.read(args, 'FT.AGGREGATE');
    }
  }

  *plan(): Steps<Plan<Row>> {
    const { loaded, hasScores } = this;
    const { definition } = this.index;
    const query = parseQuery(this.text, definition, this.common);
    const computed = query.nears.flatMap(({ alias }) => alias ?? []).concat(hasScores ? SCORE : []);
    const unknown = this.implied.find(
      (name) => !computed.includes(name) && !definition.fields.has(name),
    );
    if (unknown !== undefined) throw unknownProperty(unknown);
    for (const name of computed) {
      if (!loaded.some((each) => each.name === name)) loaded.push({ source: name, name });
    }
    const sources = yield* this.sourcesOf(query);
    return {
      query,
      sortBy: 0,
      isDescending: false,
      needsScores: hasScores,
      offset: 0,
      limit: Number.POSITIVE_INFINITY,
      load: (key, hit, charge) => copyRow(query, sources, key, hit, charge),
    };
  }

  *run(): Steps<Table> {
    const { hits } = yield* search(this.index, yield* this.plan());
    let rows: readonly Row[] = hits.map((hit) => hit.loaded!);
    for (const stage of this.stages) {
      yield;
      this.total = rows.length;
      rows = yield* stage(rows);
    }
    const total = this.arranged === null ? rows.length : this.total;
    return yield* new Table(rows, this.names, total, this.grouped !== null).measure();
  }

  answer(table: Table): Answer {
    const { call, index, cursor } = this;
    if (cursor !== null) return openCursor(call, index, table, cursor);
    return (reply) => replyResults(resultsOf(table), reply, call.client.protocol);
  }

  private get names(): readonly string[] {
    return this.grouped ?? this.loaded.map(({ name }) => name);
  }

  private *sourcesOf(query: Query): Steps<Source[]> {
    const sources: Source[] = [];
    for (const { source, name } of this.loaded) {
      const field = source === null ? undefined : this.index.definition.fields.get(source);
      sources.push({
        at: source === null ? null : this.find(query, source),
        isNumeric: field?.sortsAs === 'number',
        isFolded: field?.sortsInLowerCase === true && this.implied.includes(name),
      });
      yield;
    }
    return sources;
  }

  private find(query: Query, source: string): Source['at'] {
    const distance = distanceNamed(query, source);
    if (distance >= 0) return distance;
    if (source === SCORE && this.hasScores) return 'score';
    return source === '__key' ? 'key' : locate(this.index, source);
  }

  private columnOf(property: string): number {
    const name = withoutAt(property);
    const column =
      this.grouped?.indexOf(name) ?? this.loaded.findIndex((each) => each.name === name);
    if (column >= 0) return column;
    if (this.grouped !== null) throw unknownProperty(name);
    // plan() checks the names once the query is parsed, but we can fail early if there are too
    // many. Apart from schema fields, the only valid names are the score and one distance per
    // vector clause.
    const others = this.implied.filter((each) => !this.index.definition.fields.has(each));
    if (others.length > searchLimits.searchVectorRangesMax + 1) throw unknownProperty(name);
    this.implied.push(name);
    return this.loaded.push({ source: name, name }) - 1;
  }

  private add(stage: Stage): void {
    if (this.stages.push(stage) > STAGES_MAX) throw unsupported(`more than ${STAGES_MAX} stages`);
    this.arranged = null;
  }

  /** Returns the settings of the final SORTBY and LIMIT stage, and adds that stage if necessary. */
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

  private readApply(args: Arguments): void {
    const text = args.text('APPLY');
    const compute = parseExpression(text, (name) => this.columnOf(name));
    const name = args.takes('AS') ? args.text('AS') : text;
    if (!this.names.includes(name)) {
      if (this.grouped === null) this.loaded.push({ source: null, name });
      else this.grouped.push(name);
    }
    const column = this.names.indexOf(name);
    this.add((rows) => applyToRows(rows, column, compute));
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

function* copyRow(
  query: Query,
  sources: readonly Source[],
  key: KeyReader,
  hit: Hit<unknown>,
  charge: Charge,
): Steps<Row> {
  const row: Row = [];
  for (const { at, isNumeric, isFolded } of sources) {
    // Each call adds a fixed overhead, so this counts the column itself even if nothing is copied.
    charge(0);
    if (typeof at === 'number') row.push(distanceOf(query, hit, at));
    else if (typeof at === 'string') row.push(hit[at]);
    else if (at === null) row.push(null);
    else if (isNumeric) row.push(key.values(at, 'numbers').map(parseNumber)[0] ?? null);
    else row.push(valueIn(yield* key.copy(at, charge), isFolded));
    yield;
  }
  // Copy the array to drop the spare capacity that push() leaves.
  return row.slice();
}

function valueIn(field: CopiedField | null, isFolded: boolean): Value {
  if (field === null || field.text === null) return null;
  const length = field.text.reduce((sum, piece) => sum + piece.length, 0);
  if (length > VALUE_BYTES_MAX) throw unsupported('values above 1 MiB in FT.AGGREGATE');
  const text = field.text.map(textOfPiece).join('');
  if (field.isNumber) return Number(text);
  return isFolded ? lowerCase(text) : text;
}
