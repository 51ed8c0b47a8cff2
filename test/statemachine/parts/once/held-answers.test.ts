/** Answers that may be the only copy of a job stay until their client has confirmed them. */

import { beforeEach, describe, expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import type { HandOutListener } from '../../../../src/statemachine/api/waiting.js';
import { TransactionBuilder } from '../../../../src/statemachine/commands/transaction.js';
import { execSpec } from '../../../../src/statemachine/machine/logged-commands.js';
import { handOutSpec } from '../../../../src/statemachine/parts/handed-out/hand-out-commands.js';
import { openSessionSpec } from '../../../../src/statemachine/parts/once/open-session.js';
import { useLimits } from '../../../harness/sim/profile.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { argsOf, specOf } from '../../words.js';

const job = 'j'.repeat(1000);
let machine: CommandMachine;
let worker: string;

beforeEach(() => {
  machine = new CommandMachine([['level', '6']]);
  worker = machine.openSession();
  const bytes = { onceBytesMax: 500, onceAnswerBytesMax: 100, onceHeldBytesMax: 3000 };
  return useLimits({ ...bytes, onceSessionsMax: 4 });
});

function once(session: string, number: string, ...words: string[]): string {
  const args = argsOf(...words);
  args.attempt = argsOf(session, number);
  return machine.runArgs(specOf(words[0]!).opcode, args);
}

function exec(...commands: string[][]): string {
  const builder = new TransactionBuilder();
  for (const words of commands) builder.queue(specOf(words[0]!), argsOf(...words));
  const args = builder.build();
  args.attempt = argsOf(worker, '1');
  return machine.runArgs(execSpec.opcode, args);
}

/** Returns what a client gets that waits with BLPOP. */
function blpop(session: string, number: string): string | null {
  let given: string | null = null;
  const listener: HandOutListener = {
    settled: () => {},
    handedOut: (_owner, _wait, answer) => {
      given = answer;
    },
  };
  machine.machine.keyspace.listener = listener;
  const words = ['n1/a', '1', '0', session, number, 'blpop', 'list', '0'];
  machine.runArgs(handOutSpec.opcode, argsOf('hand-out', ...words));
  return given;
}

/** Other clients use up the space for answers and for sessions. */
function crowd(): void {
  for (let client = 0; client < 5; client++) {
    const session = machine.openSession();
    for (let number = 1; number <= 20; number++) machine.once(session, number, 'INCR', 'n');
  }
}

const pop = (...words: string[]) => once(worker, '1', ...words);
const takers: Readonly<Record<string, () => string | null>> = {
  BLPOP: () => blpop(worker, '1'),
  LPOP: () => pop('LPOP', 'list'),
  LMPOP: () => pop('LMPOP', '1', 'list', 'RIGHT'),
  ZPOPMIN: () => pop('ZPOPMIN', 'ranked'),
  SPOP: () => pop('SPOP', 'set'),
  GETDEL: () => pop('GETDEL', 'text'),
  HGETDEL: () => pop('HGETDEL', 'hash', 'FIELDS', '1', 'f'),
  XREADGROUP: () => pop('XREADGROUP', 'GROUP', 'g', 'c', 'NOACK', 'STREAMS', 'stream', '>'),
  'a script': () => pop('EVAL', "return redis.call('lpop', KEYS[1])", '1', 'list'),
  'a transaction': () => exec(['LRANGE', 'list', '0', '-1'], ['DEL', 'list']),
};

it.each(Object.keys(takers))('%s gives its job again when all space was needed', (name) => {
  machine.run('RPUSH', 'list', job);
  machine.run('ZADD', 'ranked', '1', job);
  machine.run('SADD', 'set', job);
  machine.run('SET', 'text', job);
  machine.run('HSET', 'hash', 'f', job);
  machine.run('XGROUP|CREATE', 'CREATE', 'stream', 'g', '0', 'MKSTREAM');
  machine.run('XADD', 'stream', '*', 'f', job);
  const first = takers[name]!();
  expect(first).toContain(job);
  crowd();
  const state = machine.state();
  machine = restored(machine);
  expect(machine.state().equals(state)).toBe(true);
  expect(takers[name]!()).toBe(first);
});

it('no answer is held below level 6', () => {
  machine = new CommandMachine([['level', '5']]);
  worker = machine.openSession();
  machine.run('RPUSH', 'list', job);
  expect(pop('LPOP', 'list')).toContain(job);
  expect(pop('LPOP', 'list')).toMatch(/^-DONE /);
  crowd();
  expect(pop('LPOP', 'list')).toMatch(/^-NOSESSION /);
});

describe('with three answers that fill the space', () => {
  const lpop = (session: string, number: string) => once(session, number, 'LPOP', 'list');

  beforeEach(() => {
    machine.run('RPUSH', 'list', ...['1', '2', '3', '4', '5'].map((nth) => job + nth));
    for (const number of ['1', '2:1', '3:1']) lpop(worker, number);
  });

  it('pops are refused and take nothing, until the client confirms one', () => {
    const other = machine.openSession();
    expect(lpop(other, '1')).toMatch(/^-TRYAGAIN /);
    expect(blpop(other, '1')).toMatch(/^-UNCERTAIN /);
    expect(lpop(worker, '1')).toContain(`${job}1`);
    expect(once(worker, '4:2', 'INCR', 'n')).toBe(':1\r\n');
    expect(blpop(other, '1')).toContain(`${job}4`);
    expect(lpop(worker, '2')).toContain(`${job}2`);
    expect(lpop(worker, '5')).toContain(`${job}5`);
  });

  it('a client that is dead delays others for a minute', () => {
    const other = machine.openSession();
    machine.nowMs += agreedLimits.onceHeldMs - 1;
    machine = Object.assign(restored(machine), { nowMs: machine.nowMs });
    expect(lpop(other, '1')).toMatch(/^-TRYAGAIN /);
    machine.nowMs++;
    expect(lpop(worker, '1')).toContain(`${job}1`);
    expect(lpop(other, '1')).toContain(`${job}4`);
    expect(lpop(worker, '1')).toMatch(/^-DONE /);
  });

  it('a snapshot has them although they are confirmed while it is read', () => {
    const before = machine.state();
    const view = machine.machine.openSnapshot();
    lpop(worker, '3');
    const chunks: Uint8Array[] = [];
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) chunks.push(chunk.slice());
    view.close();
    expect(Buffer.concat(chunks).equals(before)).toBe(true);
  });
});

it('no session is opened for a minute if all others hold answers', () => {
  machine.run('RPUSH', 'list', 'a', 'b', 'c', 'd');
  const sessions = [worker, ...[2, 3, 4].map(() => machine.openSession())];
  for (const session of sessions) machine.once(session, 1, 'LPOP', 'list');
  const open = argsOf('tgcache', 'session', 'secret');
  expect(machine.runArgs(openSessionSpec.opcode, open)).toMatch(/^-TRYAGAIN /);
  machine.nowMs += agreedLimits.onceHeldMs;
  expect(machine.openSession()).toBe('5-secret');
  expect(pop('LPOP', 'list')).toMatch(/^-NOSESSION /);
});
