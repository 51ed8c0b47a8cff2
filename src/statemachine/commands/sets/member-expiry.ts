/** Implements SADDEX, and adapts the expiry commands of hash fields to set members. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { SetItems } from '../../keyspace/trees/set-items.js';
import type { ApplyContext, KeyspaceSpec } from '../../specs/command-spec.js';
import { oneKey, withKeyUses, writeSpec } from '../../specs/spec-helpers.js';
import { dueOf, unitAt } from '../../values/expire-time.js';
import type { ExpiringType } from '../hashes/expiring-type.js';
import {
  expireField,
  type OptionForm,
  timeError,
  withOptionsFirst,
} from '../hashes/field-arguments.js';
import { expiryCommandsOf } from '../hashes/field-expiry.js';
import { type ChangedFields, changeFields, finds } from '../hashes/hash-values.js';
import { optionsError } from '../hashes/option-errors.js';
import { addUntil, allowDeadlines, growing, shrinking } from './set-values.js';

const setMembers: ExpiringType<SetItems> = {
  group: 'set',
  noun: 'member',
  keyword: 'MEMBERS',
  level: Level.memberTtls,
  since: '8.12.0',
  firstOpcode: 494,
  flags: ['fast'],
  items: SetItems,
  growing,
  shrinking,
  removal: 'srem',
  allowDeadlines,
};

const form: OptionForm = {
  type: setMembers,
  first: 2,
  words: ['EX', 'PX', 'EXAT', 'PXAT', 'KEEPTTL', 'MNX', 'MXX'],
  step: 1,
};

interface AddOptions {
  /** Whether all members must exist (MXX) or none may (MNX), or null without a condition. */
  mustExist: boolean | null;
  keepsDeadlines: boolean;
  deadline: number | null;
  /** The position of the first member. */
  first: number;
}

/** Parses options that have passed the check and precede the members, or returns an error text. */
function addOptions(context: ApplyContext, args: Args): AddOptions | string {
  const found: AddOptions = { mustExist: null, keepsDeadlines: false, deadline: null, first: 0 };
  let at = form.first;
  for (; !args.is(at, 'MEMBERS'); at++) {
    const unit = unitAt(args, at);
    if (unit !== null) {
      const error = timeError(args, ++at, unit, 'saddex', context);
      if (error !== null) return error;
      found.deadline = dueOf(context, args, at, unit);
    } else if (args.is(at, 'KEEPTTL')) found.keepsDeadlines = true;
    else found.mustExist = args.is(at, 'MXX');
  }
  found.first = at + 2;
  return found;
}

function isMet(set: SetItems, args: Args, { mustExist, first }: AddOptions): boolean {
  for (let at = first; mustExist !== null && at < args.count; at++) {
    if (finds(set, args, at) !== mustExist) return false;
  }
  return true;
}

/** Adds or updates the member in argument `at`. Returns false if that changes nothing. */
function add(set: SetItems, args: Args, at: number, options: AddOptions): boolean {
  const deadline = options.deadline ?? 0;
  const from = args.start(at);
  const to = args.end(at);
  if (set.hasDeadlines && set.find(args.bytes, from, to)) {
    if (options.keepsDeadlines || Math.ceil(set.deadline) === Math.ceil(deadline)) return false;
    set.setDeadline(args.bytes, from, to, deadline);
    return true;
  }
  return addUntil(set, args.bytes, from, to, deadline) || deadline !== 0;
}

function saddex(context: ApplyContext, given: Args, reply: ReplySink): void {
  const args = withOptionsFirst(given, form, context.level);
  const options = addOptions(context, args);
  if (typeof options === 'string') return reply.error(options);
  const { deadline, first } = options;
  const isPast = deadline !== null && deadline <= context.nowMs;
  const change = (set: SetItems, changed: ChangedFields) => {
    let isChanged = false;
    const end = isMet(set, args, options) ? args.count : first;
    for (let at = first; at < end; at++) {
      if (!(isPast ? finds(set, args, at) : add(set, args, at, options))) continue;
      if (isPast) expireField(setMembers, context, args, at, deadline);
      isChanged = true;
      changed?.push(at);
    }
    reply.integer(Number(isChanged));
    if (!isChanged) return null;
    if (isPast) return 'srem';
    return deadline === null ? 'sadd' : ['sadd', 'sexpire'];
  };
  changeFields(context, args, reply, growing, context.keyspace.collection(SetItems), change);
}

export const memberExpiry: readonly KeyspaceSpec[] = [
  ...expiryCommandsOf(setMembers),
  writeSpec(
    503,
    'saddex',
    -5,
    {
      group: 'set',
      level: Level.memberTtls,
      since: '8.12.0',
      complexity: 'O(N)',
      flags: ['denyoom', 'fast'],
      keys: withKeyUses(oneKey, 'RW update'),
      summary: 'Adds members to a set, with an optional condition and a shared TTL.',
      syntax:
        'key [MNX | MXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | ' +
        'PXAT unix-time-milliseconds | KEEPTTL] MEMBERS nummembers member [member ...]',
    },
    (args) => optionsError(args, form, 'saddex'),
    saddex,
  ),
];
