/** FT.SEARCH. Parses its options, and selects what to return from each matching key. */
import { type Content, type Locator, textOfPiece } from '../documents.js';
import { AllOf, type Condition } from '../fields/condition.js';
import { readGeoFilter } from '../fields/geo.js';
import type { SearchIndex } from '../index/search-index.js';
import { type Plan, search } from '../run/search.js';
import { unknownProperty, unsupported } from '../search-error.js';
import type { Steps } from '../steps.js';
import type { Arguments } from '../syntax/arguments.js';
import {
  type CommonOptions,
  readWanted,
  type Wanted,
  withoutAt,
} from '../syntax/common-options.js';
import { distanceNamed, type Query } from '../syntax/query.js';
import { parseQuery } from '../syntax/query-parser.js';
import type { SearchCommand } from './call.js';
import { distanceOf, locate, runQuery } from './queries.js';
import { numberText, type Results, replyResults } from './results-reply.js';

export const ftSearch: SearchCommand = {
  name: 'ft.search',
  arity: -3,
  access: 'read',
  syntax:
    'index query [NOCONTENT] [VERBATIM] [WITHSCORES] [RETURN count field [field ...]] ' +
    '[SORTBY field [ASC | DESC]] [LIMIT offset num] [PARAMS nargs name value [name value ...]] ' +
    '[TIMEOUT timeout] [DIALECT dialect]',
  summary: 'Returns the keys of an index that match a query.',
  run: (call) =>
    runQuery(call, (index, args, common) => {
      const text = args.text('FT.SEARCH');
      const options = new SearchOptions(index, args, common);
      const plan = () => planOf(index, parseQuery(text, index.definition, common), options);
      return {
        plan,
        run: () => run(index, plan, options),
        answer: (results: Results) => (reply) => replyResults(results, reply, call.client.protocol),
      };
    }),
};

class SearchOptions {
  /** The fields to return, or null for the whole key. */
  readonly returned: readonly Wanted[] | null = null;
  readonly filters: Condition[] = [];
  readonly hasScores: boolean = false;
  readonly sortBy: string | null = null;
  readonly isDescending: boolean = false;
  readonly offset: number = 0;
  readonly limit: number = 10;

  constructor({ definition }: SearchIndex, args: Arguments, common: CommonOptions) {
    let hasContent = true;
    while (args.hasMore) {
      if (args.takes('NOCONTENT')) hasContent = false;
      else if (args.takes('WITHSCORES')) this.hasScores = true;
      else if (args.takes('RETURN')) this.returned = readWanted(args.list('RETURN'));
      else if (args.takes('GEOFILTER')) this.filters.push(readGeoFilter(args, definition.fields));
      else if (args.takes('LIMIT')) {
        this.offset = args.count('LIMIT');
        this.limit = args.count('LIMIT');
      } else if (args.takes('SORTBY')) {
        if (this.sortBy !== null) throw unsupported('several SORTBY in FT.SEARCH');
        this.sortBy = withoutAt(args.text('SORTBY'));
        this.isDescending = !args.takes('ASC') && args.takes('DESC');
      } else if (!args.takes('WITHCOUNT')) common.read(args, 'FT.SEARCH');
    }
    if (!hasContent) this.returned = [];
  }
}

function* planOf(index: SearchIndex, query: Query, options: SearchOptions): Steps<Plan<Content>> {
  const sortBy = orderOf(index, query, options.sortBy);
  const { filters } = options;
  return {
    query:
      filters.length === 0
        ? query
        : { ...query, condition: new AllOf([query.condition, ...filters]) },
    sortBy,
    isDescending: sortBy === 'score' || options.isDescending,
    needsScores: sortBy === 'score' || options.hasScores,
    offset: options.offset,
    limit: options.limit,
    load: yield* loaderOf(index, query, options),
  };
}

/** Parsing happens inside a step, so that many long queries can't block the event loop together. */
function* run(
  index: SearchIndex,
  plan: () => Steps<Plan<Content>>,
  { returned, hasScores }: SearchOptions,
): Steps<Results> {
  const { total, hits, bytes } = yield* search(index, yield* plan());
  const entryAt = (nth: number) => {
    const { key, score, loaded } = hits[nth]!;
    return {
      key,
      score: hasScores ? score : null,
      content: returned?.length === 0 ? null : loaded,
    };
  };
  return { total, count: hits.length, entryAt, bytes };
}

function orderOf(index: SearchIndex, query: Query, name: string | null): Plan<Content>['sortBy'] {
  if (name === null) return query.nears.length === 0 ? 'score' : 0;
  const distance = distanceNamed(query, name);
  if (distance >= 0) return distance;
  const field = index.definition.fields.get(name);
  if (field === undefined) throw unknownProperty(name);
  if (field.sortsAs === null) throw unsupported(`SORTBY of a ${field.type.toLowerCase()}`);
  return field;
}

function* loaderOf(
  index: SearchIndex,
  query: Query,
  { returned, sortBy }: SearchOptions,
): Steps<Plan<Content>['load']> {
  // As in Redis, the distances and the sort value come before the key's own fields.
  const leading = [...query.nears.map(({ alias }) => alias), sortBy].filter(
    (name) => name !== null,
  );
  const sources = new Map<string, Locator | number | 'key'>();
  for (const { source, name } of returned ?? leading.map((name) => ({ source: name, name }))) {
    const distance = distanceNamed(query, source);
    const at = distance >= 0 ? distance : locate(index, source);
    if (source === '__key') sources.set(name, 'key');
    else if (at !== null) sources.set(name, at);
    yield;
  }
  return (key, hit, charge) => copy(query, sources, returned === null, key, hit, charge);
}

/** Copies one hit's content. A numeric source is an index into `Query.nears`. */
function* copy(
  query: Query,
  sources: ReadonlyMap<string, Locator | number | 'key'>,
  isWhole: boolean,
  ...[key, hit, charge]: Parameters<Plan<Content>['load']>
): Steps<Content> {
  const content: Content = [];
  for (const [name, at] of sources) {
    charge(name.length);
    if (typeof at === 'number') content.push([[name], [numberText(distanceOf(query, hit, at))]]);
    else if (at === 'key') content.push([[name], [hit.key]]);
    else {
      const field = yield* key.copy(at, charge);
      if (field !== null) content.push([[name], field.text]);
    }
    yield;
  }
  if (!isWhole) return content;
  const named = new Set(content.map(([[name]]) => name));
  for (const pair of yield* key.copyAll(charge)) {
    if (!named.has(textOfPiece(pair[0][0]!))) content.push(pair);
    yield;
  }
  return content;
}
