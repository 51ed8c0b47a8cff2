/** The entry point of search. Registers the FT.* commands, metrics and routes with the server. */

import type { Extension } from '../../server/extension.js';
import { slotOfIndex } from '../../statemachine/api/entries.js';
import type { FeatureHost } from '../feature.js';
import type { HttpFeature } from '../http/http-feature.js';
import { isInOneSlot, specOf } from './commands/call.js';
import { ftCreate, ftDropIndex } from './commands/definitions.js';
import { ftAggregate } from './commands/ft-aggregate.js';
import { ftCursor } from './commands/ft-cursor.js';
import { ftInfo, ftList } from './commands/ft-info.js';
import { ftSearch } from './commands/ft-search.js';
import { Indexes } from './index/indexes.js';
import { indexesRoute, searchMetrics } from './reports.js';
import { kernelFailure } from './store/kernel.js';

export interface Search extends Extension {
  readonly indexes: Indexes;
}

export const search: HttpFeature<Search> = {
  create,
  routes: [indexesRoute],
  metrics: searchMetrics,
};

function create({ server, logger }: FeatureHost): Search {
  const { group, sharedSettings, clock, dispatcher } = server;
  const indexes = new Indexes(server);
  const parts = { group, sharedSettings, clock, dispatcher, indexes };
  const commands = [ftCreate, ftDropIndex, ftSearch, ftAggregate, ftCursor, ftInfo, ftList];
  const fields = () =>
    [
      ['search_number_of_indexes', indexes.count],
      ['search_used_memory_indexes', indexes.bytes],
      ['search_cursors', indexes.cursors.size],
      ['search_used_memory_cursors', indexes.cursors.bytes],
    ] as const;
  let hasWarned = false;
  const warnOfSlowVectors = () => {
    const cause = kernelFailure();
    if (hasWarned || cause === null) return;
    hasWarned = true;
    logger.warn(
      { cause },
      'failed to load WebAssembly, so vector searches will be several times slower: remove ' +
        'any address space limit (ulimit -v, LimitAS)',
    );
  };
  return {
    indexes,
    module: 'search',
    commands: commands.map((command) => specOf(parts, command)),
    info: [{ section: 'Modules', fields }],
    usedBytes: () => indexes.bytes,
    slotBytes: () =>
      indexes.all.map(({ name, index }) => ({
        slot: slotOfIndex(name),
        bytes: index.meter.bytes,
        isComplete: !index.isWalking,
      })),
    indexesAcrossSlots: () =>
      indexes.all
        .filter(({ name, index }) => !isInOneSlot(name, index.definition))
        .map(({ name }) => name),
    checks: [() => indexes.check(), warnOfSlowVectors],
    start: () => indexes.followDefinitions(),
    stop: () => indexes.stop(),
  };
}
