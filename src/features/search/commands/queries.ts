/** Queues and runs a query, which works the same way for FT.SEARCH and FT.AGGREGATE. */

import { checkPath, Locator } from '../documents.js';
import { noSuchIndex } from '../index/indexes.js';
import type { SearchIndex } from '../index/search-index.js';
import { estimateWork, type Hit, type Plan } from '../run/search.js';
import { TimeIsOver } from '../search-error.js';
import type { Steps } from '../steps.js';
import { Arguments } from '../syntax/arguments.js';
import { CommonOptions } from '../syntax/common-options.js';
import type { Query } from '../syntax/query.js';
import type { Answer, Call } from './call.js';

/** A query command whose arguments have been parsed. */
export interface Prepared<Found> {
  /**
   * Parses the query and plans the search. The cost estimate calls this separately, so that a
   * queued search doesn't have to hold a parsed query in memory.
   */
  plan(): Steps<Plan<unknown>>;
  run(): Steps<Found>;
  answer(found: Found): Answer;
}

/** `prepare` reads the arguments, of which the query is the first. */
export async function runQuery<Found>(
  call: Call,
  prepare: (index: SearchIndex, args: Arguments, common: CommonOptions) => Prepared<Found>,
): Promise<Answer> {
  const { parts } = call;
  const named = call.open(noSuchIndex(call.name));
  const common = new CommonOptions();
  const prepared = prepare(named.index, new Arguments(call.words), common);
  // Permissions may be revoked while the search is queued, so check them again afterwards. A failed
  // check also replaces any error from the search.
  const found = await parts.indexes
    .run(
      named,
      call,
      { steps: prepared.run(), estimate: estimate(named.index, prepared) },
      common.timeoutMs,
    )
    .catch((error: unknown) => {
      if (error instanceof TimeIsOver) parts.indexes.timeouts++;
      throw error;
    })
    .finally(() => {
      call.checkRights('read', named.index.definition);
      // The slot of the index's name may have migrated during the search.
      call.checkShard(named.index.definition);
    });
  return prepared.answer(found);
}

function* estimate(index: SearchIndex, prepared: Prepared<unknown>): Steps<number> {
  return yield* estimateWork(index, yield* prepared.plan());
}

/** Returns a hit's `nth` vector distance, with the precision that replies use. */
export function distanceOf({ nears }: Query, { distances }: Hit<unknown>, nth: number): number {
  return nears[nth]!.field.shown(distances[nth]!);
}

/** Resolves a name to a schema field, another hash field or a JSON path. Returns null otherwise. */
export function locate({ definition }: SearchIndex, source: string): Locator | null {
  const field = definition.fields.get(source);
  if (field !== undefined) return field.at;
  if (definition.keyType === 'JSON') {
    if (!source.startsWith('$')) return null;
    checkPath(source);
  }
  return new Locator(source);
}
