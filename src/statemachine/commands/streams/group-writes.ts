/** Implements XGROUP, which manages consumer groups, and the acknowledgements XACK and XACKDEL. */
import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { capacityText } from '../../bytes/capacity-error.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { Group } from '../../keyspace/trees/stream-groups.js';
import { ID_MAX, type StreamId } from '../../keyspace/trees/stream-ids.js';
import type { StreamItems } from '../../keyspace/trees/stream-items.js';
import type { ApplyContext, KeySpec, KeyUse, WriteSpec } from '../../specs/command-spec.js';
import {
  integerAt,
  noCheck,
  notAnInteger,
  oneKey,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { capEntriesRead, changeGroup, findOrAddConsumer } from './group-values.js';
import { acknowledge, deleteEntry, groupSteps } from './references.js';
import { idAt, idsFrom, invalidId } from './stream-id-arguments.js';
import { changeStream, growing, shrinking } from './stream-values.js';
import { type DeletedIds, Deletion, deletedIdsIn } from './stream-writes.js';

/** XGROUP's key follows the subcommand. */
const groupKeyAt = 2;
const described = { group: 'stream', level: Level.streams, since: '5.0.0' } as const;

// XGROUP

interface GroupOptions {
  /** Null for `$`, the last ID of the stream. */
  readonly id: StreamId | null;
  readonly makesStream: boolean;
  /** The value of ENTRIESREAD, or null if it is unknown. */
  readonly read: bigint | null;
}

function groupOptionsIn(args: Args, isCreate: boolean): GroupOptions | string {
  let [makesStream, read] = [false, null as bigint | null];
  for (let at = 5; at < args.count; at++) {
    if (isCreate && args.is(at, 'MKSTREAM')) makesStream = true;
    else if (args.is(at, 'ENTRIESREAD') && at + 1 < args.count) {
      const value = integerAt(args, ++at);
      if (value === null) return notAnInteger;
      if (value < -1) return 'ERR value for ENTRIESREAD must be positive or -1';
      read = value < 0 ? null : BigInt(args.text(at));
    } else {
      return (
        `ERR unknown subcommand or wrong number of arguments for '${args.printed(1)}'. ` +
        'Try XGROUP HELP.'
      );
    }
  }
  if (args.is(4, '$')) return { id: null, makesStream, read };
  // Redis accepts `-` and `+` as the lowest and highest IDs in SETID, but not in CREATE.
  const id =
    !isCreate && args.is(4, '-') ? 0n : !isCreate && args.is(4, '+') ? ID_MAX : idAt(args, 4);
  return id === null ? invalidId : { id, makesStream, read };
}

const checkGroup = (isCreate: boolean) => (args: Args) => {
  const options = groupOptionsIn(args, isCreate);
  return typeof options === 'string' ? options : null;
};

const noKey =
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use ' +
  'the MKSTREAM option to create an empty stream automatically.';

function create(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { id, makesStream, read } = groupOptionsIn(args, true) as GroupOptions;
  if (!makesStream && context.peek(args, 2) === ABSENT) return reply.error(noKey);
  const add = (stream: StreamItems) => {
    if (stream.groups.find(args.view(3)) !== null) {
      reply.error('BUSYGROUP Consumer Group name already exists');
      return null;
    }
    const groupsMax = agreedLimits.streamNumberMax;
    if (context.level >= Level.nodeCapacities && stream.groups.next > groupsMax) {
      const refusal = capacityText(`at most ${groupsMax} groups are ever created in one stream`);
      reply.error(context.keyspace.budget.noteLimit(refusal));
      return null;
    }
    stream.groups.add(args.view(3), id ?? stream.lastId, capEntriesRead(context, stream, read));
    reply.ok();
    return 'xgroup-create';
  };
  changeStream(context, args, reply, growing, add, groupKeyAt);
}

/** Changes the group in argument 3 of the key in argument 2. */
function changeNamed(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  change: Parameters<typeof changeGroup>[3],
  absent = () =>
    reply.error(
      `NOGROUP No such consumer group '${args.printed(3)}' for key name '${args.printed(2)}'`,
    ),
): void {
  if (context.peek(args, 2) === ABSENT) reply.error(noKey);
  else changeGroup(context, args, reply, change, absent, 2);
}

function setId(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { id, read } = groupOptionsIn(args, false) as GroupOptions;
  changeNamed(context, args, reply, (stream, group) => {
    group.lastId = id ?? stream.lastId;
    group.read = capEntriesRead(context, stream, read);
    reply.ok();
    return ['xgroup-setid'];
  });
}

function destroy(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (context.peek(args, 2) === ABSENT) return reply.error(noKey);
  const remove = ({ groups }: StreamItems) => {
    const group = groups.find(args.view(3));
    if (group !== null) groups.remove(group, (...part) => context.keyspace.dropNodes(...part));
    reply.integer(group === null ? 0 : 1);
    return group === null ? null : 'xgroup-destroy';
  };
  changeStream(context, args, reply, shrinking, remove, groupKeyAt);
}

function createConsumer(context: ApplyContext, args: Args, reply: ReplySink): void {
  changeNamed(context, args, reply, (stream, group) => {
    const events: string[] = [];
    const isHeld = stream.groups.findConsumer(group, args.view(4)) !== null;
    if (!isHeld) findOrAddConsumer(context, stream, group, args.view(4), events);
    reply.integer(isHeld ? 0 : 1);
    return isHeld ? null : events;
  });
}

function deleteConsumer(context: ApplyContext, args: Args, reply: ReplySink): void {
  changeNamed(context, args, reply, ({ groups }, group) => {
    const consumer = groups.findConsumer(group, args.view(4));
    reply.integer(consumer?.pending ?? 0);
    if (consumer === null) return null;
    groups.removeConsumer(group, consumer, (...part) => context.keyspace.dropNodes(...part));
    return ['xgroup-delconsumer'];
  });
}

// XACK, XACKDEL

function xack(context: ApplyContext, args: Args, reply: ReplySink): void {
  const acknowledgeAll = (stream: StreamItems, group: Group) => {
    const found = idsFrom(args, 3)!.filter((id) => acknowledge(stream, group, id)).length;
    reply.integer(found);
    return found > 0 ? [] : null;
  };
  changeGroup(context, args, reply, acknowledgeAll, () => reply.integer(0));
}

function xackdel(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { ids, references } = deletedIdsIn(args, 3) as DeletedIds;
  const absent = () => {
    reply.array(ids.length);
    for (const _ of ids) reply.integer(Deletion.none);
  };
  const remove = (stream: StreamItems, group: Group) => {
    const all = stream.groups.all().map((each) => (each.number === group.number ? group : each));
    context.keyspace.budget.visited(groupSteps * all.length * ids.length);
    let [acknowledged, deleted] = [0, 0];
    reply.array(ids.length);
    for (const id of ids) {
      const wasPending = acknowledge(stream, group, id);
      const outcome = wasPending && deleteEntry(stream, all, id, references);
      if (wasPending) acknowledged++;
      if (outcome === 'deleted') deleted++;
      if (!wasPending) reply.integer(Deletion.none);
      else reply.integer(outcome === 'referenced' ? Deletion.referenced : Deletion.deleted);
    }
    return acknowledged === 0 ? null : deleted > 0 ? ['xdel'] : [];
  };
  changeGroup(context, args, reply, remove, absent);
}

const groupKey: KeySpec = { first: 2, last: 2, step: 1 };

const useOf: Readonly<Record<string, KeyUse>> = {
  create: 'RW insert',
  createconsumer: 'RW insert',
  destroy: 'RW delete',
  delconsumer: 'RW delete',
};

function ofGroup(
  opcode: number,
  name: string,
  arity: number,
  about: Pick<Parameters<typeof writeSpec>[3], 'summary' | 'syntax' | 'flags' | 'since'>,
  check: WriteSpec['check'],
  apply: WriteSpec['apply'],
): WriteSpec {
  const keys = withKeyUses(groupKey, useOf[name] ?? 'RW update');
  const isQuick = () => name !== 'delconsumer';
  const more = { ...described, flags: [], keys, complexity: 'O(1)', isQuick, ...about };
  return { ...writeSpec(opcode, name, arity, more, check, apply), container: 'xgroup' };
}

export const groupWrites: readonly WriteSpec[] = [
  ofGroup(
    391,
    'create',
    -5,
    {
      flags: ['denyoom'],
      summary: 'Adds a consumer group to a stream.',
      syntax: 'key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]',
    },
    checkGroup(true),
    create,
  ),
  ofGroup(
    392,
    'setid',
    -5,
    {
      summary: 'Sets the last ID that a group has delivered.',
      syntax: 'key group <id | $> [ENTRIESREAD entries-read]',
    },
    checkGroup(false),
    setId,
  ),
  ofGroup(
    393,
    'destroy',
    4,
    { summary: 'Removes a consumer group.', syntax: 'key group' },
    noCheck,
    destroy,
  ),
  ofGroup(
    394,
    'createconsumer',
    5,
    {
      flags: ['denyoom'],
      since: '6.2.0',
      summary: 'Creates a consumer in a group.',
      syntax: 'key group consumer',
    },
    noCheck,
    createConsumer,
  ),
  ofGroup(
    395,
    'delconsumer',
    5,
    { summary: 'Removes a consumer from a group.', syntax: 'key group consumer' },
    noCheck,
    deleteConsumer,
  ),
  writeSpec(
    396,
    'xack',
    -4,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW update'),
      complexity: 'O(N) with N IDs.',
      summary: 'Acknowledges entries that were delivered to a consumer of a group.',
      syntax: 'key group id [id ...]',
    },
    (args) => (idsFrom(args, 3) === null ? invalidId : null),
    xack,
  ),
  writeSpec(
    397,
    'xackdel',
    -6,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW delete'),
      since: '8.2.0',
      complexity: 'O(N) with N IDs, for each consumer group.',
      summary: 'Acknowledges entries and deletes them.',
      syntax: 'key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]',
    },
    (args) => {
      const ids = deletedIdsIn(args, 3);
      return typeof ids === 'string' ? ids : null;
    },
    xackdel,
  ),
];
