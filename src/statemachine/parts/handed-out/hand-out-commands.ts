/**
 * The internal log commands that serve blocked clients, so that a popped element isn't lost if its
 * client or node disappears. features/waiting/ writes them, and clients can't send them.
 *
 * HAND-OUT runs a command such as BLPOP on behalf of a client. Its arguments are the ID of the node
 * process that has the client, the number of the wait within that process, the stage of the wait
 * (`Wait`), the TGCACHE ONCE session and number, and the command. All nodes apply it, and the one
 * with the client replies. If the command finds nothing, the client keeps waiting.
 *
 * Without TGCACHE ONCE, the session is empty, and the popped elements stay in the table of
 * handed-out elements (handed-out.ts) until their client has them. With it, the reply is stored in
 * the session instead, and a client that missed it can ask any node for it again.
 *
 * SETTLE updates that table. Its arguments are an action, a process and the numbers of its waits.
 * If there are no numbers, the process has been lost, and the action applies to all its waits.
 *
 * - `done` removes the entries.
 * - `return` removes them and puts their elements back.
 * - `restore` re-adds an entry that was removed too early, so that its elements can be returned. It
 *   takes the entry's fields instead: the process, the wait, the database, the command that puts
 *   the elements back, their key's deadline, and the reply.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { nullSink, type ReplySink } from '../../../resp/reply-sink.js';
import { slotOf, tagOfSlot } from '../../bytes/hash-slot.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import { specByName } from '../../commands/client-commands.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { KEY_BYTES_MAX } from '../../keyspace/records/record-table.js';
import { ScriptArgs } from '../../scripts/script-args.js';
import { applyWrite } from '../../specs/apply-write.js';
import { waitedPositions } from '../../specs/blocking.js';
import {
  type ApplyContext,
  neededLevel,
  type Undo,
  type WriteSpec,
} from '../../specs/command-spec.js';
import { keyPositions, withKeysOfLevel } from '../../specs/key-arguments.js';
import { refusalOfSlot, slotRefusal } from '../../specs/slot-guard.js';
import { noCheck, noKeys, writeSpec } from '../../specs/spec-helpers.js';
import { LinkState } from '../links/link-state.js';
import { AnswerRecorder, isNil } from '../once/answers.js';
import { heldDatabase, isHeld, noSpaceToWait } from '../once/held-answers.js';
import { Sessions } from '../once/sessions.js';
import type { HandOutListener } from './hand-out-listener.js';
import { type Handed, HandedOut } from './handed-out.js';

/** The stage that a client's wait has reached. */
export const Wait = {
  /** The first try. The command always runs, so a key of the wrong type is an error. */
  new: '0',
  /** The client is blocked. The command only runs if one of its keys has elements. */
  waits: '1',
  /** The wait has timed out. If there is still no element, the session stores nil as the reply. */
  ends: '2',
} as const;

/** The positions of the session and the command among HAND-OUT's arguments. */
const attemptAt = 4;
const commandAt = 6;
/** The session and number to log for a client that doesn't use TGCACHE ONCE. */
export const noAttempt = ['', '0'] as const;
/** The stored reply of a command that found nothing. */
export const nilAnswer = '*-1\r\n';
/** The parts of the command description that HAND-OUT and SETTLE share. */
const described = {
  keys: noKeys,
  group: 'server',
  flags: ['noscript', 'no_multi', 'skip_slowlog'],
  since: '7.2.4',
  level: Level.blockingCommands,
} as const;

export function isError(answer: string): boolean {
  return answer.startsWith('-');
}

function listenerOf({ keyspace }: ApplyContext): HandOutListener | null {
  return keyspace.listener;
}

function handOut(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { database } = context;
  const handedOut = context.parts.get(HandedOut);
  const [owner, wait] = [args.text(1), Number(args.text(2))];
  const spec = specByName(args.text(commandAt)) as WriteSpec;
  reply.ok();
  if (args.length(attemptAt) > 0) {
    const answer = answerOnce(context, args, spec);
    const attempt = attemptName(args.text(attemptAt), args.text(attemptAt + 1));
    return listenerOf(context)?.handedOut?.(owner, wait, answer, attempt);
  }
  // A new leader may log this again, not knowing that the previous leader already served the
  // client.
  const earlier = handedOut.find(owner, wait);
  const dues = earlier === null ? deadlinesOf(context, spec, args.from(commandAt)) : null;
  const found = () => (handedOut.isFull ? null : answerOf(context, args, spec));
  const answer = earlier === null ? found() : earlier.answer;
  if (dues !== null && answer !== null && !isError(answer)) {
    const undo = spec.waiting!.undoneBy(args.from(commandAt));
    const key = undo === null || dues.size === 0 ? '' : scalarsIn(answer)[0]!;
    handedOut.add({ owner, wait, database, undo, due: dues.get(key) ?? 0, answer });
  }
  listenerOf(context)?.handedOut?.(owner, wait, answer);
}

/** Returns the deadlines of the command's keys, by key name. Keys without a TTL are left out. */
function deadlinesOf(context: ApplyContext, spec: WriteSpec, args: Args): Map<string, number> {
  const { keyspace } = context;
  const dues = new Map<string, number>();
  for (const key of keyPositions(spec, args)) {
    const record = context.peek(args, key);
    const due = record === ABSENT ? 0 : keyspace.deadline(record);
    if (due !== 0) dues.set(args.text(key), due);
  }
  return dues;
}

/**
 * Identifies a TGCACHE ONCE attempt by its session and number. A client may send the number as
 * `number:oldest`, to confirm that it has read the replies below `oldest`. That suffix is dropped.
 */
export function attemptName(session: string, number: string): string {
  return `${session} ${Number.parseInt(number, 10)}`;
}

/**
 * Returns the session's stored reply, or else runs the command and stores its reply if it has one.
 */
function answerOnce(context: ApplyContext, args: Args, spec: WriteSpec): string | null {
  const sessions = context.parts.get(Sessions);
  const storedAnswer = sessions.find(args.from(attemptAt));
  if (storedAnswer !== null) return storedAnswer;
  const holds = isHeld(spec, context.level);
  if (holds && !sessions.makeRoomToHold(context.nowMs)) return `-${noSpaceToWait}\r\n`;
  const found = answerOf(context, args, spec);
  // At older levels, a wait that has timed out gets nil even if its command returned an error.
  const isNothing =
    found === null || (isError(found) && context.level < Level.wholeBlockedCommands);
  const isOver = args.is(3, Wait.ends) && isNothing;
  const answer = isOver ? nilAnswer : found;
  if (answer !== null) sessions.keep(answer);
  if (answer !== null && holds) sessions.hold(answer, context.nowMs, heldDatabase(spec, context));
  return answer;
}

/** A recorder that never lets a reply be streamed. */
class WholeAnswer extends AnswerRecorder {
  override defers(): boolean {
    return false;
  }
}

/**
 * Returns true if the command should run. A key of the wrong type doesn't wake a blocked client,
 * and is only reported as an error on the first try.
 */
function wakesUp(context: ApplyContext, args: Args, spec: WriteSpec): boolean {
  const { type, reads } = spec.waiting!;
  const isOld = context.level < Level.wholeBlockedCommands;
  if (args.is(3, Wait.new) || reads !== undefined || (isOld && args.is(3, Wait.ends))) return true;
  const command = args.from(commandAt);
  return waitedPositions(spec, command).some((key) => {
    const record = context.peek(command, key);
    return record !== ABSENT && context.keyspace.typeOf(record) === type;
  });
}

/** Runs the command for a client, and returns its reply, or null if it found nothing. */
function answerOf(context: ApplyContext, args: Args, spec: WriteSpec): string | null {
  const { keyspace } = context;
  const command = args.from(commandAt);
  const refusal = slotRefusal(keyspace, spec, command);
  if (refusal !== null) return `-${refusal}\r\n`;
  if (!wakesUp(context, args, spec)) return null;
  listenerOf(context)?.handingOut?.(args.text(1), Number(args.text(2)), spec.name);
  const recorder = new WholeAnswer(agreedLimits.handedAnswerBytesMax);
  recorder.begin(nullSink);
  context.answerBytes = agreedLimits.handedAnswerBytes;
  applyWrite(context, spec, command, recorder);
  context.answerBytes = Number.POSITIVE_INFINITY;
  // All members must protect the same keys, whichever release they run.
  const keys = keyPositions(withKeysOfLevel(spec, context.level), command);
  for (const key of keys) keyspace.protections.protectWaitedFor(command.view(key));
  return isNil(recorder.answer) ? null : recorder.answer;
}

/**
 * Returns the strings and doubles in a stored reply as a flat list, ignoring its array structure.
 * A double starts with `,` as in RESP3, or with `;` if it hasn't been formatted yet.
 */
function scalarsIn(answer: string): string[] {
  const found: string[] = [];
  for (let at = 0; at < answer.length; ) {
    const lineEnd = answer.indexOf('\r\n', at);
    const line = answer.slice(at + 1, lineEnd);
    const kind = answer[at]!;
    at = lineEnd + 2;
    if (kind === '$') {
      found.push(answer.slice(at, at + Number(line)));
      at += Number(line) + 2;
    } else if (kind === ',' || kind === ';') found.push(line);
  }
  return found;
}

const slotOfName = (name: string) => slotOf(latin1Bytes(name), 0, name.length);

/** Returns the hash slot of the key from which this reply's elements were popped. */
export function slotOfElements(answer: string): number {
  return slotOfName(scalarsIn(answer)[0]!);
}

/**
 * Returns `returned:NAME`. On a shard, a hash tag is added if needed to keep the key in its slot.
 */
function returnedName({ keyspace }: ApplyContext, name: string): string {
  const isApart =
    keyspace.slots.shard !== null && slotOfName(`returned:${name}`) !== slotOfName(name);
  return `returned:${isApart ? tagOfSlot(slotOfName(name)) : ''}${name}`.slice(0, KEY_BYTES_MAX);
}

/**
 * Pushes elements back onto the end that they were popped from. If their key now has another type,
 * or its home is another cluster, they go to the key `returned:NAME` instead. If a key has to be
 * created for them, it gets the original key's deadline.
 */
function putBack(context: ApplyContext, handed: Handed): void {
  const { undo, answer, database, due } = handed;
  if (undo === null) return;
  const spec = specByName(undo) as WriteSpec;
  // Push the elements in reverse, which restores their order. For a sorted set, reversing also puts
  // each score before its member, as ZADD expects.
  const [key, ...elements] = scalarsIn(answer);
  elements.reverse();
  const count = undo === 'zadd' ? elements.length / 2 : elements.length;
  // A member that has been added again in the meantime keeps its new score.
  if (undo === 'zadd') elements.unshift('NX');
  const argsWith = (name: string) => new ScriptArgs().of([undo, name, ...elements]);
  const renamed = (name: string) => returnedName(context, name);
  const keyBytes = latin1Bytes(key!);
  const isElsewhere = context.parts.get(LinkState).homes.isElsewhere(keyBytes, 0, keyBytes.length);
  const recorder = new AnswerRecorder();
  context.database = database;
  context.returnsElements = true;
  for (let name = isElsewhere ? renamed(key!) : key!; ; name = renamed(name)) {
    const args = argsWith(name);
    const isNew = context.peek(args, 1) === ABSENT;
    recorder.begin(nullSink);
    applyWrite(context, spec, args, recorder);
    if (recorder.answer.startsWith('-WRONGTYPE ')) continue;
    const record = context.peek(args, 1);
    if (isNew && due !== 0 && record !== ABSENT) context.keyspace.setDue(record, due);
    if (name !== key) context.keyspace.protections.protectWaitedFor(args.view(1));
    listenerOf(context)?.returned?.(name, database, count);
    break;
  }
  context.returnsElements = false;
}

function settle(context: ApplyContext, args: Args, reply: ReplySink): void {
  const handedOut = context.parts.get(HandedOut);
  reply.ok();
  const owner = args.text(2);
  if (args.is(1, 'RESTORE')) {
    const [wait, database] = [Number(args.text(3)), Number(args.text(4))];
    if (handedOut.find(owner, wait) !== null) return;
    // If this shard no longer serves the elements' hash slot, it can't put them back. Their reply
    // has already been sent, so they count as delivered.
    const { shard } = context.keyspace.slots;
    if (shard !== null && refusalOfSlot(shard, slotOfElements(args.text(7))) !== null) return;
    return handedOut.add({
      owner,
      wait,
      database,
      undo: args.text(5) as Undo,
      due: Number(args.text(6)),
      answer: args.text(7),
    });
  }
  const waits =
    args.count === 3
      ? handedOut.all.filter((handed) => handed.owner === owner).map(({ wait }) => wait)
      : Array.from({ length: args.count - 3 }, (_, nth) => Number(args.text(3 + nth)));
  if (args.count === 3) listenerOf(context)?.processLost?.(owner);
  // Undo the latest pop first, which restores the order of the list.
  for (const wait of waits.reverse()) {
    const handed = handedOut.take(owner, wait);
    if (handed !== null && args.is(1, 'RETURN')) putBack(context, handed);
  }
}

export const handOutSpec: WriteSpec = {
  ...writeSpec(
    170,
    'hand-out',
    -8,
    {
      ...described,
      summary: 'Runs a command for a client that waits for elements.',
      levelOf: (args) => neededLevel(specByName(args.text(commandAt))!, args.from(commandAt)),
    },
    noCheck,
    handOut,
  ),
  container: 'tgcache',
  isQuick: () => true,
  commandAt,
};

export const settleSpec: WriteSpec = {
  ...writeSpec(
    171,
    'settle',
    -3,
    { ...described, summary: 'Settles elements that were handed out to waiting clients.' },
    noCheck,
    settle,
  ),
  container: 'tgcache',
  isQuick: () => true,
};
