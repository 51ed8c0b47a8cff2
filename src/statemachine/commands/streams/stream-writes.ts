/** The commands that change the entries of streams. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import {
  HALF_BITS,
  HALF_MAX,
  ID_MAX,
  type StreamId,
  textOfId,
} from '../../keyspace/trees/stream-ids.js';
import type { StreamItems } from '../../keyspace/trees/stream-items.js';
import { nameOfFields } from '../../keyspace/trees/stream-producers.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import { levelIf } from '../../specs/newer-options.js';
import {
  integerAt,
  notAnInteger,
  oneKey,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { duplicateOf, remember } from './producers.js';
import { deleteEntry, groupSteps, type References, referencesAt } from './references.js';
import { idAt, idsFrom, invalidId, type NewId, newIdAt } from './stream-id-arguments.js';
import { changeStream, fieldsFrom, growing, shrinking, wallMs } from './stream-values.js';
import { type TrimOptions, trim, trimOptionsIn } from './trim-options.js';

const described = { group: 'stream', level: Level.streams } as const;

// XADD

const zeroId = 'ERR The ID specified in XADD must be greater than 0-0';
const exhausted = 'ERR The stream has exhausted the last possible ID, unable to add more items';
const notNewer = 'ERR The ID specified in XADD is equal or smaller than the target stream top item';

/** Returns true if an XADD has IDMP or IDMPAUTO, which need a newer level. */
function hasProducer(args: Args): boolean {
  // Most calls have no options, so skip parsing them again.
  const options = args.is(2, '*') ? '' : trimOptionsIn(args, 'xadd');
  return typeof options !== 'string' && options.producerAt > 0;
}

/** Returns the producer and its idempotent ID for the entry, or null without IDMP or IDMPAUTO. */
function messageIn(args: Args, { producerAt, end }: TrimOptions) {
  if (producerAt === 0) return null;
  const isNamed = args.is(producerAt, 'IDMP');
  const views = () =>
    fieldsFrom(args, end + 1).map((each) => args.bytes.subarray(each.start, each.end));
  const name = isNamed ? args.view(producerAt + 2) : nameOfFields(views());
  return { producer: args.view(producerAt + 1), name };
}

function checkAdd(args: Args, level: number): string | null {
  const options = trimOptionsIn(args, 'xadd', level);
  if (typeof options === 'string') return options;
  const strings = args.count - options.end - 1;
  if (strings < 2 || strings % 2 !== 0) return "ERR wrong number of arguments for 'xadd' command";
  const { id, isPartial } = newIdAt(args, options.end)!;
  return id === 0n && !isPartial ? zeroId : null;
}

function xadd(context: ApplyContext, args: Args, reply: ReplySink): void {
  const options = trimOptionsIn(args, 'xadd') as TrimOptions;
  if (options.noMakeStream && context.peek(args, 1) === ABSENT) return reply.nil();
  changeStream(context, args, reply, growing, (stream) => {
    const message = messageIn(args, options);
    const duplicateId = message && duplicateOf(context, stream, message);
    if (duplicateId !== null) {
      reply.text(textOfId(duplicateId));
      // The duplicate count has changed, so save the stream, but don't report any event.
      return [];
    }
    const { lastId } = stream;
    const id = newIdFor(lastId, newIdAt(args, options.end)!, BigInt(wallMs(context)));
    if (id === null || id <= lastId) {
      reply.error(lastId === ID_MAX ? exhausted : notNewer);
      return null;
    }
    stream.add(id, fieldsFrom(args, options.end + 1));
    if (message !== null) remember(context, stream, { ...message, id });
    reply.text(textOfId(id));
    return trim(context, stream, options) > 0 ? ['xadd', 'xtrim'] : 'xadd';
  });
}

/** Chooses the new entry's ID. Returns null if the possible IDs are exhausted. */
function newIdFor(lastId: StreamId, { id, isPartial }: NewId, nowMs: bigint): StreamId | null {
  if (id !== null && !isPartial) return id;
  const time = id === null ? nowMs : id >> HALF_BITS;
  const lastTime = lastId >> HALF_BITS;
  if (time > lastTime || (id !== null && time < lastTime)) return time << HALF_BITS;
  // An automatic ID may overflow into the next millisecond, but an explicit time can't change.
  if (lastId === ID_MAX || (id !== null && (lastId & HALF_MAX) === HALF_MAX)) return null;
  return lastId + 1n;
}

// XTRIM

function checkTrim(args: Args): string | null {
  const options = trimOptionsIn(args, 'xtrim');
  return typeof options === 'string' ? options : null;
}

function xtrim(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (context.peek(args, 1) === ABSENT) return reply.integer(0);
  changeStream(context, args, reply, shrinking, (stream) => {
    const removed = trim(context, stream, trimOptionsIn(args, 'xtrim') as TrimOptions);
    reply.integer(removed);
    return removed > 0 ? 'xtrim' : null;
  });
}

// XDEL, XDELEX

const checkIds = (args: Args) => (idsFrom(args, 2) === null ? invalidId : null);

function xdel(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (context.peek(args, 1) === ABSENT) return reply.integer(0);
  changeStream(context, args, reply, shrinking, (stream) => {
    // KEEPREF leaves the consumer groups alone, so they needn't be listed.
    const deleted = idsFrom(args, 2)!.filter(
      (id) => deleteEntry(stream, [], id, 'keep') === 'deleted',
    ).length;
    reply.integer(deleted);
    return deleted > 0 ? 'xdel' : null;
  });
}

export interface DeletedIds {
  readonly ids: readonly StreamId[];
  readonly references: References;
}

/** Parses `[KEEPREF | DELREF | ACKED] IDS numids id [id ...]`, or returns an error text. */
export function deletedIdsIn(args: Args, from: number): DeletedIds | string {
  const references = referencesAt(args, from);
  const at = references === null ? from : from + 1;
  if (at + 2 >= args.count || !args.is(at, 'IDS')) return syntaxError;
  const count = integerAt(args, at + 1);
  if (count === null || count <= 0) return 'ERR Number of IDs must be a positive integer';
  if (at + 2 + count !== args.count) {
    return 'ERR The `numids` parameter must match the number of arguments';
  }
  const ids = idsFrom(args, at + 2);
  return ids === null ? invalidId : { ids, references: references ?? 'keep' };
}

/** The replies of XDELEX and XACKDEL for each ID. */
export const Deletion = { none: -1, deleted: 1, referenced: 2 } as const;

function xdelex(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { ids, references } = deletedIdsIn(args, 2) as DeletedIds;
  if (context.peek(args, 1) === ABSENT) {
    reply.array(ids.length);
    for (const _ of ids) reply.integer(Deletion.none);
    return;
  }
  changeStream(context, args, reply, shrinking, (stream) => {
    const all = stream.groups.all();
    context.keyspace.budget.visited(groupSteps * all.length * ids.length);
    const outcomes = ids.map((id) => deleteEntry(stream, all, id, references));
    reply.array(ids.length);
    for (const outcome of outcomes) reply.integer(Deletion[outcome]);
    // DELREF may have removed pending entries without deleting any entry. The stream is then saved
    // without an event.
    return outcomes.includes('deleted') ? 'xdel' : references === 'delete' ? [] : null;
  });
}

// XSETID

interface SetIdOptions {
  readonly id: StreamId;
  readonly added: bigint | null;
  readonly deletedId: StreamId;
}

function setIdOptionsIn(args: Args): SetIdOptions | string {
  const id = idAt(args, 2);
  if (id === null) return invalidId;
  let added: bigint | null = null;
  let deletedId = 0n;
  for (let at = 3; at < args.count; at += 2) {
    const hasValue = at + 1 < args.count;
    if (hasValue && args.is(at, 'ENTRIESADDED')) {
      const value = integerAt(args, at + 1);
      if (value === null) return notAnInteger;
      if (value < 0) return 'ERR entries_added must be positive';
      added = BigInt(args.text(at + 1));
    } else if (hasValue && args.is(at, 'MAXDELETEDID')) {
      const value = idAt(args, at + 1);
      if (value === null) return invalidId;
      if (id < value) {
        return 'ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id';
      }
      deletedId = value;
    } else return syntaxError;
  }
  return { id, added, deletedId };
}

function checkSetId(args: Args): string | null {
  const options = setIdOptionsIn(args);
  return typeof options === 'string' ? options : null;
}

function xsetid(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (context.peek(args, 1) === ABSENT) return reply.error('ERR no such key');
  changeStream(context, args, reply, shrinking, (stream) => {
    const { id, added, deletedId } = setIdOptionsIn(args) as SetIdOptions;
    const fault = setIdFault(stream, id, added);
    if (fault !== null) {
      reply.error(fault);
      return null;
    }
    stream.lastId = id;
    if (added !== null) stream.added = added;
    if (deletedId > 0n) stream.deletedId = deletedId;
    reply.ok();
    return 'xsetid';
  });
}

function setIdFault(stream: StreamItems, id: StreamId, added: bigint | null): string | null {
  if (id < stream.deletedId) {
    return 'ERR The ID specified in XSETID is smaller than current max_deleted_entry_id';
  }
  if (id < stream.newestId) {
    return 'ERR The ID specified in XSETID is smaller than the target stream top item';
  }
  if (added === null || added >= stream.count) return null;
  return 'ERR The entries_added specified in XSETID is smaller than the target stream length';
}

const trimSyntax = '<MAXLEN | MINID> [= | ~] threshold [LIMIT count]';
const referencesSyntax = '[KEEPREF | DELREF | ACKED]';

export const streamWrites: readonly WriteSpec[] = [
  writeSpec(
    370,
    'xadd',
    -5,
    {
      ...described,
      flags: ['denyoom', 'fast'],
      keys: withKeyUses(oneKey, 'RW update'),
      since: '5.0.0',
      complexity: 'O(1), and O(N) with N removed entries.',
      summary: 'Adds an entry to a stream, which is created if it does not exist.',
      syntax:
        `key [NOMKSTREAM] ${referencesSyntax} [IDMPAUTO pid | IDMP pid iid] [${trimSyntax}] ` +
        '<* | id> field value [field value ...]',
      levelOf: levelIf(hasProducer),
    },
    checkAdd,
    xadd,
  ),
  writeSpec(
    371,
    'xtrim',
    -4,
    {
      ...described,
      flags: [],
      keys: withKeyUses(oneKey, 'RW delete'),
      since: '5.0.0',
      complexity: 'O(N) with N removed entries.',
      summary: 'Removes the oldest entries of a stream.',
      isQuick: (args) => {
        const options = trimOptionsIn(args, 'xtrim');
        return typeof options === 'string' || options.most < Number.POSITIVE_INFINITY;
      },
      syntax: `key ${trimSyntax} ${referencesSyntax}`,
    },
    checkTrim,
    xtrim,
  ),
  writeSpec(
    372,
    'xdel',
    -3,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW delete'),
      since: '5.0.0',
      complexity: 'O(N) with N IDs.',
      summary: 'Deletes stream entries by ID, but leaves them pending in consumer groups.',
      syntax: 'key id [id ...]',
    },
    checkIds,
    xdel,
  ),
  writeSpec(
    373,
    'xdelex',
    -5,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW delete'),
      since: '8.2.0',
      complexity: 'O(N) with N IDs, for each consumer group.',
      summary: 'Like XDEL, but can also clear pending entries, or delete only acknowledged ones.',
      syntax: `key ${referencesSyntax} IDS numids id [id ...]`,
    },
    (args) => {
      const ids = deletedIdsIn(args, 2);
      return typeof ids === 'string' ? ids : null;
    },
    xdelex,
  ),
  writeSpec(
    374,
    'xsetid',
    -3,
    {
      ...described,
      flags: ['denyoom', 'fast'],
      keys: withKeyUses(oneKey, 'RW update'),
      since: '5.0.0',
      summary: 'Sets the last ID of a stream.',
      syntax: 'key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]',
    },
    checkSetId,
    xsetid,
  ),
];
