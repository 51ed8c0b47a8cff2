/** What FT.SEARCH and FT.AGGREGATE do in the same way. */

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

/** A command whose arguments were read. */
export interface Prepared<Found> {
  /** Parses the query. An estimate calls it too, so that a waiting search holds no parsed query. */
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
  // The rights may change while the search waits. Then not even its error is shown.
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
      call.checkShard(named.index.definition);
    });
  return prepared.answer(found);
}

function* estimate(index: SearchIndex, prepared: Prepared<unknown>): Steps<number> {
  return yield* estimateWork(index, yield* prepared.plan());
}

/** Returns a distance of a hit as replies have it. */
export function distanceOf({ nears }: Query, { distances }: Hit<unknown>, nth: number): number {
  return nears[nth]!.field.shown(distances[nth]!);
}

/** Finds a field of the schema, another field of a hash, or a path. Null if it is none of these. */
export function locate({ definition }: SearchIndex, source: string): Locator | null {
  const field = definition.fields.get(source);
  if (field !== undefined) return field.at;
  if (definition.keyType === 'JSON') {
    if (!source.startsWith('$')) return null;
    checkPath(source);
  }
  return new Locator(source);
}
