/** FT.SEARCH: its options, and what it returns of each key. */
import { type Content, type Locator, textOfPiece } from '../documents.js';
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
import type { Query } from '../syntax/query.js';
import { parseQuery } from '../syntax/query-parser.js';
import type { SearchCommand } from './call.js';
import { locate, runQuery } from './queries.js';
import { numberText, type Results } from './results-reply.js';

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
      const options = new SearchOptions(args, common);
      return run(index, () => parseQuery(text, index.definition, common), options);
    }),
};

class SearchOptions {
  /** Null stands for the whole key. */
  readonly returned: readonly Wanted[] | null = null;
  readonly hasScores: boolean = false;
  readonly sortBy: string | null = null;
  readonly isDescending: boolean = false;
  readonly offset: number = 0;
  readonly limit: number = 10;

  constructor(args: Arguments, common: CommonOptions) {
    let hasContent = true;
    while (args.hasMore) {
      if (args.takes('NOCONTENT')) hasContent = false;
      else if (args.takes('WITHSCORES')) this.hasScores = true;
      else if (args.takes('RETURN')) this.returned = readWanted(args.list('RETURN'));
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

/** The query is parsed in a step, so that many long ones do not add up in one iteration. */
function* run(index: SearchIndex, parse: () => Query, options: SearchOptions): Steps<Results> {
  const { returned, hasScores, offset, limit } = options;
  const query = parse();
  const sortBy = orderOf(index, query, options.sortBy);
  const { total, hits, bytes } = yield* search(index, {
    ...{ query, sortBy, offset, limit },
    isDescending: sortBy === 'score' || options.isDescending,
    needsScores: sortBy === 'score' || hasScores,
    load: yield* loaderOf(index, query, options),
  });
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
  if (name === null) return query.near === null ? 'score' : 'distance';
  if (name === query.near?.alias) return 'distance';
  const field = index.definition.fields.get(name);
  if (field === undefined) throw unknownProperty(name);
  if (field.type === 'VECTOR') throw unsupported('SORTBY of a vector');
  return field;
}

function* loaderOf(
  index: SearchIndex,
  { near }: Query,
  { returned, sortBy }: SearchOptions,
): Steps<Plan<Content>['load']> {
  // As in Redis, a whole key comes after its distance and the value by which it is sorted.
  const leading = [near?.alias ?? [], sortBy ?? []].flat().map((name) => ({ source: name, name }));
  const sources = new Map<string, Locator | 'distance' | 'key'>();
  for (const { source, name } of returned ?? leading) {
    const at = source === near?.alias ? 'distance' : locate(index, source);
    if (source === '__key') sources.set(name, 'key');
    else if (at !== null) sources.set(name, at);
    yield;
  }
  return function* (key, hit, charge) {
    const content: Content = [];
    for (const [name, at] of sources) {
      charge(name.length);
      if (at === 'distance') content.push([[name], [numberText(Math.fround(hit.distance))]]);
      else if (at === 'key') content.push([[name], [hit.key]]);
      else {
        const field = yield* key.copy(at, charge);
        if (field !== null) content.push([[name], field.text]);
      }
      yield;
    }
    if (returned !== null) return content;
    const named = new Set(content.map(([[name]]) => name));
    for (const pair of yield* key.copyAll(charge)) {
      if (!named.has(textOfPiece(pair[0][0]!))) content.push(pair);
      yield;
    }
    return content;
  };
}
