/** SORT and SORT_RO, for lists, sets and other values with members. */
import { agreedLimits } from '../../agreed-limits.js';
import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { comparedBytesPerStep } from '../bytes/budget.js';
import { ABSENT, type StreamedView } from '../keyspace/keyspace-view.js';
import { ListItems } from '../keyspace/trees/list-items.js';
import type {
  ApplyContext,
  KeyspaceSpec,
  ReadContext,
  ReadSpec,
  WriteSpec,
} from '../specs/command-spec.js';
import { wrongType } from '../specs/key-access.js';
import { levelOfRead } from '../specs/newer-options.js';
import { oneKey, readSpec, writeSpec } from '../specs/spec-helpers.js';
import { sendStreamed } from '../values/streamed-replies.js';
import { handleOf, storeTree } from '../values/tree-access.js';
import type { Members } from '../values/value-type.js';
import { chooseEncoding, growing } from './lists/list-values.js';
import { patternAt, type SortOptions, sortOptions, storedAt } from './sorting/sort-options.js';
import { limited, readsAll, Sorting, SortReply } from './sorting/sort-reply.js';
import { sortingBytes, tooLarge } from './sorting/sorted-elements.js';
import { typeOfValue } from './value-types.js';

function membersAt(keyspace: StreamedView, record: number): Members | undefined {
  const type = typeOfValue(keyspace, record);
  return type.isUnsortable ? undefined : type.openMembers?.(keyspace, record);
}

/**
 * Opens the value in argument 1. Returns null if the key doesn't exist. If the value can't be
 * sorted, sends an error reply and returns undefined.
 */
function openMembers(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
  options: SortOptions,
): Members | null | undefined {
  const record = context.find(args, 1);
  if (record === ABSENT) return null;
  const members = membersAt(context.keyspace, record);
  if (members === undefined) {
    reply.error(wrongType);
    return undefined;
  }
  const { count, tree } = members.collection;
  const copied = readsAll(options, members) ? count : limited(options, count).count;
  const bytes = (tree.charge / count) * copied;
  if (bytes > agreedLimits.sortedBytesMax) {
    reply.error(context.keyspace.budget.noteLimit(tooLarge));
    return undefined;
  }
  // The bit length approximates log2, and unlike Math.log2 it is the same in every V8 version.
  const comparisons = options.isSorted || !members.isOrdered ? 32 - Math.clz32(copied) : 0;
  const steps =
    copied * (2 + comparisons) +
    bytes / comparedBytesPerStep +
    lookUpSteps * lookUps(options, count);
  return context.keyspace.budget.admits(steps, copied * sortingBytes, reply) ? members : undefined;
}

const lookUpSteps = 10;
const noBytes = new Uint8Array(0);

/**
 * The maximum number of keys that BY and GET patterns may look up in a read. The lookups happen in
 * one go, so more of them could block a leader long enough to cause an election. A SORT that goes
 * through the log is exempt, because the other nodes apply it at the same time, and a node that has
 * just been busy waits longer for the leader before it starts an election.
 */
const lookUpsMax = 20_000;

/** Returns the number of key lookups that BY and GET need for a value with `count` members. */
function lookUps(options: SortOptions, count: number): number {
  const weighed = options.isSorted && options.by > 0 ? count : 0;
  return weighed + options.gets.length * limited(options, count).count;
}

/** As in Redis, scripts and STORE get an unsorted set in lexicographic order, for determinism. */
function withFixedOrder(options: SortOptions, members: Members): SortOptions {
  const isArbitrary = !options.isSorted && !members.isOrdered;
  return isArbitrary ? { ...options, by: 0, isSorted: true, isAlpha: true } : options;
}

function sort(context: ReadContext, args: Args, reply: ReplySink, options: SortOptions): void {
  const members = openMembers(context, args, reply, options);
  if (members === undefined) return;
  if (members === null) return reply.array(0);
  const wanted = options.patternAt === 0 ? 0 : lookUps(options, members.collection.count);
  if (wanted > lookUpsMax && !context.isApplied) {
    return reply.error(
      context.keyspace.budget.noteLimit(
        `ERR the patterns of BY and GET name ${wanted} keys, and SORT_RO reads at most ` +
          `${lookUpsMax}: use SORT, or fewer elements with LIMIT`,
      ),
    );
  }
  const isLong = members.collection.tree.charge > agreedLimits.streamedPieceBytes;
  const isFixed = context.scripts.isRunning && levelOfRead(context) >= Level.redis8Replies;
  const used = isFixed ? withFixedOrder(options, members) : options;
  sendStreamed(new SortReply(new Sorting(context, args, used, members)), isLong, reply);
}

/** SORT ... STORE writes the result to a list. */
function sortAndStore(context: ApplyContext, args: Args, reply: ReplySink): void {
  const options = sortOptions(args, 'sort') as SortOptions;
  if (options.storeAt === 0) return sort(context, args, reply, options);
  const members = openMembers(context, args, reply, options);
  if (members === undefined) return;
  const result = context.keyspace.collection(ListItems);
  if (members === null) result.create();
  else {
    const sorting = new Sorting(context, args, withFixedOrder(options, members), members);
    const error = sorting.finish();
    if (error !== null) return reply.error(error);
    // All members have been read by now, so the shared collection object can hold the result.
    result.create();
    for (let nth = 0; nth < sorting.length; nth++) {
      const found = sorting.stringAt(nth);
      // Copy the bytes, because they may be in memory that the insertion changes.
      const bytes = found?.bytes.slice(found.start, found.end) ?? noBytes;
      result.insert(nth, bytes, 0, bytes.length);
      if (result.tree.charge <= agreedLimits.sortedBytesMax) continue;
      context.keyspace.dropTree(handleOf(result));
      return reply.error(context.keyspace.budget.noteLimit(tooLarge));
    }
    context.keyspace.budget.visited(result.tree.charge / comparedBytesPerStep);
    chooseEncoding(result);
  }
  storeTree(context, args, reply, options.storeAt, result, growing, 'sortstore');
}

const syntax =
  'key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]';
/**
 * The group that COMMAND DOCS reports for both commands, as in Redis. The specs are first built
 * with the group `list`, which gives them the ACL category `@list`, and then get this one.
 */
const group = 'generic' as const;
const shared = {
  group: 'list',
  level: Level.lists,
  acl: ['set', 'sortedset', 'dangerous'],
  complexity: 'O(N+M*log(M))',
} as const;

const sortRo: ReadSpec = {
  ...readSpec(
    331,
    'sort_ro',
    -2,
    {
      ...shared,
      flags: ['movablekeys'],
      keys: { ...oneKey, patternAt },
      since: '7.0.0',
      summary: "Like SORT, but can't store the result.",
      syntax,
    },
    (context, args, reply) => {
      const options = sortOptions(args, 'sort_ro');
      if (typeof options === 'string') reply.error(options);
      else sort(context, args, reply, options);
    },
  ),
  group,
};

const sortWrite: WriteSpec = {
  ...writeSpec(
    330,
    'sort',
    -2,
    {
      ...shared,
      flags: ['denyoom', 'movablekeys'],
      keys: { ...oneKey, uses: ['RO access'], patternAt, storedAt },
      summary: "Orders a collection's elements, and returns or stores them.",
      syntax: `${syntax} [STORE destination]`,
    },
    (args) => {
      const options = sortOptions(args, 'sort');
      return typeof options === 'string' ? options : null;
    },
    sortAndStore,
  ),
  group,
};

const { check: _check, apply: _apply, ...sortBase } = sortWrite;
/**
 * SORT without STORE, run as a read. It keeps SORT's description and permissions, but has SORT_RO's
 * opcode, so other nodes execute it as SORT_RO.
 */
const sortWithoutStore: ReadSpec = {
  ...sortBase,
  kind: 'read',
  opcode: sortRo.opcode,
  read: sortRo.read,
};

/** Returns the read to run instead of logging this SORT, or null if it has to be logged. */
const readFor: WriteSpec['readFor'] = (args, keyspace, database) => {
  const options = sortOptions(args, 'sort') as SortOptions;
  if (options.storeAt > 0) return null;
  if (options.patternAt === 0) return sortWithoutStore;
  if (keyspace.isReleased) return null;
  const record = keyspace.find(args.bytes, args.start(1), args.end(1), database);
  if (record === ABSENT) return sortWithoutStore;
  const members = membersAt(keyspace, record);
  const count = members?.collection.count ?? 0;
  return lookUps(options, count) > lookUpsMax ? null : sortWithoutStore;
};

export const sortCommands: readonly KeyspaceSpec[] = [{ ...sortWrite, readFor }, sortRo];
