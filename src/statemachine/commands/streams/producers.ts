/**
 * Implements idempotent producers, for XADD's IDMP options, XIDMPRECORD and XCFGSET. A stream
 * remembers each producer's recent messages, so that a retried XADD doesn't add a duplicate.
 */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { StreamId } from '../../keyspace/trees/stream-ids.js';
import type { StreamItems } from '../../keyspace/trees/stream-items.js';
import {
  type Message,
  oldestUnexpiredId,
  settingsMax,
  usualSettings,
} from '../../keyspace/trees/stream-producers.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import {
  integerAt,
  notAnInteger,
  oneKey,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { idAt, invalidId } from './stream-id-arguments.js';
import { changeStream, growing, shrinking, wallMs } from './stream-values.js';

/** Identifies a message by its producer and its idempotent ID (`name`), without the entry's ID. */
type Named = Omit<Message, 'id'>;

/** Returns the ID of a message that the stream remembers, or null. */
function knownId(context: ApplyContext, { producers }: StreamItems, named: Named): StreamId | null {
  const id = producers.find(named.producer, named.name);
  // An expired message may still be stored.
  return id !== null && id >= oldestUnexpiredId(producers.settings!, wallMs(context)) ? id : null;
}

/** Like knownId(), but also counts a known message as a duplicate. */
export function duplicateOf(
  context: ApplyContext,
  stream: StreamItems,
  named: Named,
): StreamId | null {
  const id = knownId(context, stream, named);
  if (id === null) return null;
  const settings = stream.producers.settings!;
  stream.producers.saveSettings({ ...settings, duplicates: settings.duplicates + 1n });
  return id;
}

export function remember(context: ApplyContext, stream: StreamItems, message: Message): void {
  const { producers } = stream;
  const settings = producers.settings ?? usualSettings;
  producers.saveSettings({ ...settings, added: settings.added + 1n });
  producers.add(message, settings.messagesMax);
  producers.sweep(oldestUnexpiredId(settings, wallMs(context)));
  stream.reportMessage(message.id);
}

const noKey = 'ERR no such key';

function checkRecord(args: Args): string | null {
  if (idAt(args, 4) === null) return invalidId;
  if (args.length(2) === 0) return 'ERR producer ID must be non-empty';
  return args.length(3) === 0 ? 'ERR idempotent ID must be non-empty' : null;
}

function xidmprecord(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (context.peek(args, 1) === ABSENT) return reply.error(noKey);
  const message = { producer: args.view(2), name: args.view(3), id: idAt(args, 4)! };
  changeStream(context, args, reply, growing, (stream) => {
    const rememberedId = knownId(context, stream, message);
    if (!stream.has(message.id)) reply.error('ERR No such message in stream');
    else if (rememberedId !== null && rememberedId !== message.id) {
      reply.error('ERR IID already exists for this producer with a different stream ID');
    } else {
      if (rememberedId === null) remember(context, stream, message);
      reply.ok();
      return rememberedId === null ? 'xidmprecord' : null;
    }
    return null;
  });
}

const options = [
  { word: 'IDMP-DURATION', setting: 'seconds', unit: 'seconds' },
  { word: 'IDMP-MAXSIZE', setting: 'messagesMax', unit: 'entries' },
] as const;

type Changes = Partial<Record<keyof typeof settingsMax, number>>;

function changesIn(args: Args): Changes | string {
  if (args.count === 2) return 'ERR At least one parameter must be specified';
  const changes: Changes = {};
  for (let at = 2; at < args.count; at += 2) {
    const option = options.find(({ word }) => args.is(at, word));
    if (option === undefined || at + 1 === args.count) return syntaxError;
    const { word, setting, unit } = option;
    if (setting in changes) return `ERR ${word} specified multiple times`;
    const [value, valueMax] = [integerAt(args, at + 1), settingsMax[setting]];
    if (value === null) return notAnInteger;
    if (value < 1 || value > valueMax)
      return `ERR ${word} must be between 1 and ${valueMax} ${unit}`;
    changes[setting] = value;
  }
  return changes;
}

/** As in Redis, changing either setting forgets all remembered messages. */
function xcfgset(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (context.peek(args, 1) === ABSENT) return reply.error(noKey);
  changeStream(context, args, reply, shrinking, ({ producers }) => {
    const before = producers.settings ?? usualSettings;
    const after = { ...before, ...(changesIn(args) as Changes) };
    reply.ok();
    if (options.every(({ setting }) => after[setting] === before[setting])) return null;
    producers.clear((...part) => context.keyspace.dropNodes(...part));
    producers.saveSettings(after);
    return 'xcfgset';
  });
}

const described = {
  group: 'stream',
  level: Level.streamProducers,
  keys: withKeyUses(oneKey, 'RW update'),
} as const;

export const producerCommands: readonly WriteSpec[] = [
  writeSpec(
    461,
    'xcfgset',
    -2,
    {
      ...described,
      since: '8.6.0',
      summary:
        'Sets how many messages per producer a stream deduplicates, and for how many seconds.',
      syntax: 'key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]',
    },
    (args) => {
      const changes = changesIn(args);
      return typeof changes === 'string' ? changes : null;
    },
    xcfgset,
  ),
  writeSpec(
    462,
    'xidmprecord',
    5,
    {
      ...described,
      flags: ['denyoom', 'fast'],
      since: '8.6.2',
      summary:
        "Records which producer's message an existing entry is, so that a retry is deduplicated.",
      syntax: 'key pid iid id',
    },
    checkRecord,
    xidmprecord,
  ),
];
