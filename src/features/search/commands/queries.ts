/** What FT.SEARCH and FT.AGGREGATE do in the same way. */

import { checkPath, Locator } from '../documents.js';
import { noSuchIndex } from '../index/indexes.js';
import type { SearchIndex } from '../index/search-index.js';
import { TimeIsOver } from '../search-error.js';
import type { Steps } from '../steps.js';
import { Arguments } from '../syntax/arguments.js';
import { CommonOptions } from '../syntax/common-options.js';
import type { Answer, Call } from './call.js';
import { type Results, replyResults } from './results-reply.js';

/** Reads the arguments, of which the query is the first, and returns the work. */
export type Prepare = (
  index: SearchIndex,
  args: Arguments,
  common: CommonOptions,
) => Steps<Results>;

export async function runQuery(call: Call, prepare: Prepare): Promise<Answer> {
  const { client, parts } = call;
  const named = call.open(noSuchIndex(call.name));
  const common = new CommonOptions();
  const steps = prepare(named.index, new Arguments(call.words), common);
  // The rights may change while the search waits. Then not even its error is shown.
  const results = await parts.indexes
    .run(named, call, steps, common.timeoutMs)
    .catch((error: unknown) => {
      if (error instanceof TimeIsOver) parts.indexes.timeouts++;
      throw error;
    })
    .finally(() => {
      call.checkRights('read', named.index.definition);
      call.checkShard(named.index.definition);
    });
  return (reply) => replyResults(results, reply, client.protocol);
}

/** Finds a field of the schema, another field of a hash, or a path. Null if it is none of these. */
export function locate({ definition, rows }: SearchIndex, source: string): Locator | null {
  const field = definition.fields.get(source);
  if (field !== undefined) return rows.locators.get(field)!;
  if (definition.keyType === 'JSON') {
    if (!source.startsWith('$')) return null;
    checkPath(source);
  }
  return new Locator(source);
}
