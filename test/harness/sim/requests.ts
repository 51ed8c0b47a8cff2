/**
 * The commands that simulated clients send, each with its meaning for the histories. A request
 * records its operations with unknown results, and its reply, if one arrives, completes them.
 */

import { SimFailure } from './failure.js';
import type { Kind, Operation, Value } from './operations.js';
import { type Command, ErrorReply, type Reply } from './resp.js';

export interface Request {
  /** One command, or a transaction from MULTI to EXEC. */
  readonly commands: readonly Command[];
  readonly operations: readonly Operation[];
  /** Sets the results of the operations from a reply that is not an error. */
  readonly settle: (reply: Reply) => void;
}

export interface Recorder {
  readonly now: number;
  readonly process: number;
  add(operation: Operation): Operation;
  drop(operation: Operation): void;
}

export function record(
  recorder: Recorder,
  kind: Kind,
  key: string,
  value = '',
  expected = '',
): Operation {
  return recorder.add({
    process: recorder.process,
    key,
    kind,
    call: recorder.now,
    return: null,
    value,
    expected,
    result: null,
  });
}

const sendWords = 'return redis.call(unpack(ARGV))';

/** Chooses some writes to be sent as a script, which must have the same effect. */
function goesAsScript({ kind, call }: Operation): boolean {
  return kind !== 'read' && Math.floor(call) % 8 === 0;
}

/** Creates a request with one command for one key. `read` converts its reply to the result. */
export function single(
  operation: Operation,
  words: readonly string[],
  read: (reply: Reply) => Value,
): Request {
  const settle = (reply: Reply) => {
    operation.result = read(reply);
  };
  const sent = goesAsScript(operation) ? ['eval', sendWords, '0', ...words] : words;
  return { commands: [sent], operations: [operation], settle };
}

export function plain(reply: Reply): Value {
  if (reply === null || typeof reply === 'string') return reply;
  throw new SimFailure('replies', `an unexpected reply: ${JSON.stringify(reply)}`);
}

/** Lists, and members of sorted sets that count. Their names begin with these letters. */
export const lists = ['l0'];
export const scores = ['z0'];

/** Reads a key with the command for its type. */
export function readKey(recorder: Recorder, key: string): Request {
  const operation = record(recorder, 'read', key);
  if (lists.includes(key)) return single(operation, ['lrange', key, '0', '-1'], joined);
  if (scores.includes(key)) return single(operation, ['zscore', key, 'count'], plain);
  return single(operation, ['get', key], plain);
}

/** The state of a list, as the operation `rpush` has it. */
function joined(reply: Reply): Value {
  if (!Array.isArray(reply)) throw new SimFailure('replies', 'LRANGE answered no array');
  return reply.length === 0 ? null : reply.map((element) => `${plain(element)};`).join('');
}

export function okay(reply: Reply): Value {
  if (reply !== 'OK') throw new SimFailure('replies', `not OK: ${JSON.stringify(reply)}`);
  return '1';
}

/** Converts the reply of SET NX, which is OK or nil. */
export function okOrNil(reply: Reply): Value {
  return reply === null ? '0' : okay(reply);
}

/** Creates a request that is answered with OK and means nothing for the histories. */
export function unrecorded(...command: Command): Request {
  return { commands: [command], operations: [], settle: (reply) => void okay(reply) };
}

export function transaction(...commands: readonly Command[]): Command[] {
  return [['multi'], ...commands, ['exec']];
}

export interface Watched {
  readonly key: string;
  /** Set by the read after the WATCH. */
  value: Value;
  /** True if WATCH and the read have succeeded. */
  ready: boolean;
}

/** WATCH key, then GET key. */
export function watch(recorder: Recorder, watched: Watched): Request[] {
  const { key } = watched;
  const operation = record(recorder, 'read', key);
  let isWatched = false;
  return [
    {
      ...unrecorded('watch', key),
      settle: (reply) => {
        isWatched = okay(reply) === '1';
      },
    },
    {
      ...single(operation, ['get', key], plain),
      settle: (reply) => {
        operation.result = plain(reply);
        watched.value = operation.result;
        watched.ready = isWatched;
      },
    },
  ];
}

/** EXEC of SET key value, if the key has not changed since its WATCH. */
export function execSet(recorder: Recorder, watched: Watched, value: string): Request {
  const { key } = watched;
  const operation =
    watched.value === null
      ? record(recorder, 'setnx', key, value)
      : record(recorder, 'cas', key, value, watched.value);
  const settle = (reply: Reply) => {
    operation.result = '1';
    // Nothing was executed. The value may still be the same, so there is nothing to check.
    if (reply === null) recorder.drop(operation);
    else if (JSON.stringify(reply) !== '["OK"]') throw new SimFailure('replies', 'EXEC of a SET');
  };
  return { commands: transaction(['set', key, value]), operations: [operation], settle };
}

/** Transfers an amount from one account to another in a transaction. */
export function transfer(recorder: Recorder, from: string, to: string, amount: number): Request {
  const moves = [
    record(recorder, 'incr', from, String(-amount)),
    record(recorder, 'incr', to, String(amount)),
  ];
  return {
    commands: transaction(...moves.map(({ key, value }) => ['incrby', key, value])),
    operations: moves,
    settle: (reply) => settleEach(moves, reply),
  };
}

/** Reads all accounts in a transaction. Their sum never changes. */
export function audit(recorder: Recorder, accounts: readonly string[]): Request {
  const reads = accounts.map((key) => record(recorder, 'read', key));
  const settle = (reply: Reply) => {
    settleEach(reads, reply);
    const sum = reads.reduce((total, { result }) => total + Number(result ?? 0), 0);
    if (sum !== 0) throw new SimFailure('transactions', `the accounts sum up to ${sum}`);
  };
  return {
    commands: transaction(...accounts.map((key) => ['get', key])),
    operations: reads,
    settle,
  };
}

const endless = "while true do redis.call('INCRBY', KEYS[1], 5) redis.call('DEL', KEYS[2]) end";

/** Does the same as audit() after a script that is ended, whose changes must have been undone. */
export function auditAfterScript(recorder: Recorder, accounts: readonly string[]): Request {
  const { operations, settle } = audit(recorder, accounts);
  const reads = accounts.map((key) => ['get', key]);
  const commands = transaction(['eval', endless, '2', ...accounts], ...reads);
  const settleRest = (reply: Reply) => {
    const [ended, ...values] = [reply].flat();
    const isEnded = ended instanceof ErrorReply && /nothing was changed|'os'/.test(ended.text);
    if (!isEnded) throw new SimFailure('replies', `a script answered ${JSON.stringify(ended)}`);
    settle(values);
  };
  return { commands, operations, settle: settleRest };
}

function settleEach(operations: readonly Operation[], reply: Reply): void {
  if (!Array.isArray(reply) || reply.length !== operations.length) {
    throw new SimFailure('replies', `EXEC answered ${JSON.stringify(reply)}`);
  }
  operations.forEach((operation, at) => {
    operation.result = plain((reply as readonly Reply[])[at]!);
  });
}
