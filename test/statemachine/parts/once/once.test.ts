/**
 * TGCACHE ONCE as applied by the state machine: it must be equal on all nodes, with bounded memory.
 */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { nullSink, type ReplySink } from '../../../../src/resp/reply-sink.js';
import { TransactionBuilder } from '../../../../src/statemachine/commands/transaction.js';
import { machineLimits } from '../../../../src/statemachine/limits.js';
import { execSpec } from '../../../../src/statemachine/machine/logged-commands.js';
import { Sessions } from '../../../../src/statemachine/parts/once/sessions.js';
import { StateMachine, StateMachineRestorer } from '../../../../src/statemachine/state-machine.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine } from '../../command-machine.js';
import { argsOf, specOf } from '../../words.js';
import { Draw, sampleLibrary, writeSamples } from '../../write-samples.js';

const { onceAnswersMax: answersMax, onceSessionsMax: sessionsMax } = agreedLimits;

function restored(machine: CommandMachine): CommandMachine {
  const restorer = new StateMachineRestorer();
  const view = machine.machine.openSnapshot();
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
    restorer.chunk(new Uint8Array(chunk));
  }
  view.close();
  return new CommandMachine([], restorer.finish());
}

function transaction(...commands: string[][]) {
  const builder = new TransactionBuilder();
  for (const words of commands) builder.queue(specOf(words[0]!), argsOf(...words));
  return builder.build();
}

describe('a session', () => {
  it('remembers its newest numbers in any order', () => {
    const machine = new CommandMachine();
    const session = machine.openSession();
    expect(machine.once(session, answersMax, 'INCR', 'n')).toBe(':1\r\n');
    expect(machine.once(session, 1, 'INCR', 'n')).toBe(':2\r\n');
    expect(machine.once(session, answersMax, 'INCR', 'n')).toBe(':1\r\n');
    expect(machine.once(session, answersMax + 1, 'INCR', 'n')).toBe(':3\r\n');
    expect(machine.once(session, 1, 'INCR', 'n')).toMatch(/^-FORGOTTEN /);
    expect(machine.once(session, 2, 'INCR', 'n')).toBe(':4\r\n');
    expect(machine.once(session, 9 * answersMax, 'INCR', 'n')).toBe(':5\r\n');
    expect(machine.once(session, answersMax + 1, 'INCR', 'n')).toMatch(/^-FORGOTTEN /);
    expect(machine.run('GET', 'n')).toBe('$1\r\n5\r\n');
  });

  it('reports that a write was applied if its answer is too long to store', () => {
    const machine = new CommandMachine();
    const session = machine.openSession();
    const long = 'v'.repeat(agreedLimits.onceAnswerBytesMax + 1);
    machine.run('SET', 'k', long);
    expect(machine.once(session, 1, 'GETDEL', 'k')).toHaveLength(long.length + 10);
    expect(machine.once(session, 1, 'GETDEL', 'k')).toMatch(/^-DONE /);
  });

  it('is unknown once too many other sessions were used after it', () => {
    const sessions = new Sessions();
    const [first, second] = [sessions.open('a', 0)!, sessions.open('b', 0)!];
    const attempt = argsOf(first, '1');
    expect(sessions.find(attempt)).toBeNull();
    sessions.keep(':1\r\n');
    for (let more = 2; more <= sessionsMax; more++) sessions.open('c', 0);
    expect(sessions.find(attempt)).toBe(':1\r\n');
    expect(sessions.find(argsOf(second, '1'))).toMatch(/^-NOSESSION /);
    expect(sessions.count).toBe(sessionsMax);
  });

  it('is only found by its complete name', () => {
    const machine = new CommandMachine();
    const session = machine.openSession('abc');
    expect(session).toBe('1-abc');
    for (const other of ['1-abd', '1-ab', '1-abcd', '2-abc', '1', '-abc', 'x-abc']) {
      expect(machine.once(other, 1, 'INCR', 'n')).toMatch(/^-NOSESSION /);
    }
    expect(machine.run('EXISTS', 'n')).toBe(':0\r\n');
  });
});

describe('all sessions together', () => {
  it('discard the answers of the least recently used sessions', () => {
    const sessions = new Sessions();
    const names = ['a', 'b', 'c'].map((secret) => sessions.open(secret, 0)!);
    const answer = `+${'v'.repeat(agreedLimits.onceAnswerBytesMax - 3)}\r\n`;
    const tryAt = (name: string, number: number) => {
      const known = sessions.find(argsOf(name, String(number)));
      if (known === null) sessions.keep(answer);
      return known;
    };
    const each = Math.floor(agreedLimits.onceBytesMax / answer.length / 3);
    for (const name of names) for (let at = 1; at <= each; at++) tryAt(name, at);
    const before = sessions.bytes;
    expect(before).toBeLessThanOrEqual(agreedLimits.onceBytesMax);
    // The first session was used again, so the answers of the second one must be discarded.
    expect(tryAt(names[0]!, 1)).toBe(answer);
    for (let at = 1; sessions.bytes >= before; at++) tryAt(names[2]!, each + at);
    expect(tryAt(names[0]!, each)).toBe(answer);
    expect(tryAt(names[2]!, each)).toBe(answer);
    expect(tryAt(names[1]!, each)).toMatch(/^-FORGOTTEN /);
    expect(tryAt(names[1]!, each + 1)).toBeNull();
    // A single session discards the older half of its answers.
    for (let at = 1; at < 4 * each; at++) tryAt(names[0]!, each + at);
    expect(sessions.bytes).toBeLessThanOrEqual(agreedLimits.onceBytesMax);
    expect(tryAt(names[0]!, 5 * each - 1)).toBe(answer);
  });
});

describe('an answer', () => {
  it('is repeated in the protocol of the client', () => {
    const machine = new CommandMachine();
    const session = machine.openSession();
    const script = `redis.setresp(3) return {
      {map={a=1}}, {set={b=true}}, {double=1.5}, {double=-0.0}, {big_number='12345678901234567890'},
      true, false, {err='ERR no'}, {ok='fine'}, 'text', 7}`;
    const replyTo = (protocol: 2 | 3, number: number) => {
      const reply = new ReplyBuffer();
      reply.protocol = protocol;
      const args = argsOf('EVAL', script, '0');
      args.attempt = argsOf(session, String(number));
      machine.applyTo(reply, specOf('eval').opcode, args);
      return reply.take()!.toString('latin1');
    };
    const [two, three] = [replyTo(2, 1), replyTo(3, 2)];
    expect(two).not.toBe(three);
    expect([replyTo(2, 2), replyTo(3, 1)]).toEqual([two, three]);
  });

  it('is the same on all nodes, whichever of them has the client', () => {
    const late = new ReplyBuffer(undefined, true);
    const sinks: ReplySink[] = [new ReplyBuffer(), late, nullSink];
    const machines = sinks.map(() => new CommandMachine());
    const long = 'v'.repeat(agreedLimits.streamedPieceBytes + 1);
    for (const [at, machine] of machines.entries()) {
      const session = machine.openSession();
      machine.run('SET', 'long', long);
      const keys = Array.from({ length: agreedLimits.streamedPieceKeys }, (_, key) => [
        `k${key}`,
        'v',
      ]);
      machine.run('MSET', ...keys.flat());
      // On one of the nodes, so many other iterations are open that this one cannot wait.
      const walks = at === 0 ? machineLimits.keyWalksMax : 0;
      for (let walk = 0; walk < walks; walk++) machine.machine.keyspace.walkKeys(0, () => {});
      const commands = [
        ['GET', 'long'],
        ['KEYS', 'none'],
        ['BITCOUNT', 'long'],
        ['GET', 'k1'],
      ];
      for (const [nth, words] of commands.entries()) {
        const args = transaction(['INCR', 'n'], words);
        args.attempt = argsOf(session, String(nth + 1));
        machine.applyTo(sinks[at]!, execSpec.opcode, args);
      }
    }
    const [first, ...others] = machines.map((machine) => machine.state());
    for (const other of others) expect(other.equals(first!)).toBe(true);
    late.clear();
  });

  it('of a transaction covers all of its commands', () => {
    const machine = new CommandMachine();
    const session = machine.openSession();
    const run = () => {
      const args = transaction(['INCR', 'n'], ['GET', 'n']);
      args.attempt = argsOf(session, '1');
      return machine.exec(args);
    };
    expect(run()).toBe('*2\r\n:1\r\n$1\r\n1\r\n');
    machine.run('INCR', 'n');
    expect(run()).toBe('*2\r\n:1\r\n$1\r\n1\r\n');
  });

  it('can be that memory is full, and does not change later', () => {
    const settings = [
      ['maxmemory-policy', 'noeviction'],
      ['maxmemory', '1000'],
    ] as const;
    const machine = new CommandMachine(settings);
    const session = machine.openSession();
    expect(machine.once(session, 1, 'SET', 'a', 'v'.repeat(800))).toBe('+OK\r\n');
    machine.run('SET', 'b', 'v'.repeat(300));
    expect(machine.once(session, 2, 'SET', 'c', 'v')).toMatch(/^-OOM /);
    expect(machine.once(session, 1, 'SET', 'a', 'v'.repeat(800))).toBe('+OK\r\n');
    machine.run('FLUSHALL');
    expect(machine.once(session, 2, 'SET', 'c', 'v')).toMatch(/^-OOM /);
    expect(machine.once(session, 3, 'SET', 'c', 'v')).toBe('+OK\r\n');
  });
});

describe('each write', { tags: 'release' }, () => {
  it('has no effect when it is repeated, and returns the same answer', { tags: 'release' }, () => {
    const machine = new CommandMachine();
    const session = machine.openSession();
    const draw = new Draw(7);
    machine.runSub('function|load', sampleLibrary);
    let number = 0;
    for (let round = 0; round < 10; round++) {
      for (const [name, sample] of Object.entries(writeSamples)) {
        number++;
        const words = [name, ...sample(draw, machine.nowMs)];
        const first = machine.once(session, number, ...words);
        const { changes, size, usedBytes } = machine.machine.keyspace;
        const repeated = machine.once(session, number, ...words);
        // The registers that PFDEBUG returns are too long to be kept.
        if (first.length > agreedLimits.onceAnswerBytesMax)
          expect(repeated, name).toMatch(/^-DONE /);
        else expect(repeated, name).toBe(first);
        const { keyspace } = machine.machine;
        expect([keyspace.changes, keyspace.size, keyspace.usedBytes]).toEqual([
          changes,
          size,
          usedBytes,
        ]);
      }
    }
  });
});

describe('a snapshot', () => {
  it('contains the sessions of its log position, although they change while it is read', () => {
    const machine = new CommandMachine();
    const sessions = Array.from({ length: 20 }, () => machine.openSession());
    const text = 'v'.repeat(agreedLimits.onceAnswerBytesMax / 2);
    machine.run('SET', 'k', text);
    for (const session of sessions) {
      for (let at = 1; at < 5; at++) machine.once(session, at, 'SET', 'k', text, 'GET');
    }
    const before = machine.state();
    const view = machine.machine.openSnapshot();
    const chunks: Uint8Array[] = [];
    for (let at = 5; ; at++) {
      const chunk = view.next();
      if (chunk === null) break;
      chunks.push(new Uint8Array(chunk));
      for (const session of sessions) machine.once(session, at, 'INCR', 'n');
    }
    view.close();
    expect(chunks.length).toBeGreaterThan(3);
    expect(Buffer.concat(chunks).equals(before)).toBe(true);
  });
});

/** The simplest model of the guarantees of TGCACHE ONCE. */
class Model {
  counter = 0;
  private newest = 0;
  private readonly answers = new Map<number, number>();

  incr(number: number): string {
    if (number <= this.newest - answersMax) return 'FORGOTTEN';
    this.newest = Math.max(this.newest, number);
    if (!this.answers.has(number)) this.answers.set(number, ++this.counter);
    return String(this.answers.get(number));
  }
}

describe('retries in any order', () => {
  const number = fc.oneof(
    fc.integer({ min: 1, max: 20 }),
    fc.integer({ min: 1, max: 3 * answersMax }),
  );
  const step = fc.record({
    session: fc.nat(2),
    number,
    isRestored: fc.integer({ max: 9, min: 0 }),
  });

  it('have the effect of one attempt, also on a node that starts from a snapshot', () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 100 }), (steps) => {
        let machine = new CommandMachine();
        const whole = new CommandMachine();
        const models = [0, 1, 2].map(() => new Model());
        const names = models.map((_, at) => {
          whole.openSession(`s${at}`);
          return machine.openSession(`s${at}`);
        });
        for (const { session, number, isRestored } of steps) {
          if (isRestored === 0) machine = restored(machine);
          const command = ['INCR', `n${session}`] as const;
          const reply = machine.once(names[session]!, number, ...command);
          whole.once(names[session]!, number, ...command);
          expect(/^[-:](\w+)/.exec(reply)![1]).toBe(models[session]!.incr(number));
        }
        expect(machine.state().equals(whole.state())).toBe(true);
      }),
      { seed: 1, numRuns: byTier({ quick: 10, usual: 40 }) },
    );
  });
});

it('a state without sessions has the format of releases without sessions', () => {
  const { sessions } = new StateMachine();
  expect([sessions.count, sessions.bytes]).toEqual([0, 0]);
  const machine = new CommandMachine();
  expect(machine.state().includes('once-sessions')).toBe(false);
});
