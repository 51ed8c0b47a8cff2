/** Deadlines by the wall clock follow its corrections, while relative TTLs keep their length. */
import { afterEach, describe, expect, it } from 'vitest';
import { encodePulse, encodeWallClock } from '../../../src/statemachine/entries/batch-format.js';
import { StateMachineRestorer } from '../../../src/statemachine/state-machine.js';
import { useLimits } from '../../harness/sim/profile.js';
import { CommandMachine } from '../command-machine.js';
import { random } from './keyspace-helpers.js';

const hourMs = 3_600_000;
const startMs = 1_700_000_000_000;
let restoreLimits = () => {};
afterEach(() => restoreLimits());

class Corrected extends CommandMachine {
  constructor(level = 2) {
    super([['level', String(level)]]);
  }

  correct(aheadMs: number): void {
    this.replay(encodeWallClock(this.nowMs, 1, aheadMs));
  }

  /** Applies empty entries until no work is left. */
  settle(): void {
    for (let rounds = 0; this.machine.keyspace.workOwed; rounds++) {
      expect(rounds).toBeLessThan(10_000);
      this.pulse();
    }
  }

  pulse(): void {
    this.replay(encodePulse(this.nowMs, 1));
  }

  number(...words: string[]): number {
    return Number(this.run(...words).slice(1));
  }
}

describe('a corrected wall clock', () => {
  const end = startMs + 5 * hourMs;
  const absolute: readonly (readonly [string, ...string[][]])[] = [
    ['SET EXAT', ['SET', 'k', 'v', 'EXAT', String(end / 1000)]],
    ['SET PXAT', ['SET', 'k', 'v', 'PXAT', String(end)]],
    ['EXPIREAT', ['SET', 'k', 'v'], ['EXPIREAT', 'k', String(end / 1000)]],
    ['PEXPIREAT', ['SET', 'k', 'v', 'EX', '9'], ['PEXPIREAT', 'k', String(end)]],
    ['GETEX', ['SET', 'k', 'v'], ['GETEX', 'k', 'PXAT', String(end)]],
    ['INCREX', ['INCREX', 'k', 'PXAT', String(end)]],
    ['MSETEX', ['MSETEX', '1', 'k', 'v', 'PXAT', String(end)]],
    ['KEEPTTL', ['SET', 'k', 'v', 'PXAT', String(end)], ['SET', 'k', 'w', 'KEEPTTL']],
    ['APPEND', ['SET', 'k', 'v', 'PXAT', String(end)], ['APPEND', 'k', 'w']],
    ['RENAME', ['SET', 'a', 'v', 'PXAT', String(end)], ['RENAME', 'a', 'k']],
    ['COPY', ['SET', 'a', 'v', 'PXAT', String(end)], ['COPY', 'a', 'k']],
  ];

  it.each(absolute)('moves keys with an absolute deadline: %s', (_name, ...commands) => {
    const machine = new Corrected();
    for (const command of commands) machine.run(...command);
    expect(machine.number('PEXPIRETIME', 'k')).toBe(end);
    expect(machine.number('PTTL', 'k')).toBe(end - startMs);
    machine.correct(3 * hourMs);
    machine.settle();
    expect(machine.number('PEXPIRETIME', 'k')).toBe(end);
    expect(machine.number('PTTL', 'k')).toBe(2 * hourMs);
    machine.correct(-hourMs);
    machine.settle();
    expect(machine.number('PTTL', 'k')).toBe(6 * hourMs);
    machine.nowMs += 6 * hourMs - 1;
    expect(machine.run('EXISTS', 'k')).toBe(':1\r\n');
    machine.nowMs++;
    expect(machine.run('EXISTS', 'k')).toBe(':0\r\n');
  });

  const lives: readonly (readonly [string, ...string[][]])[] = [
    ['SET EX', ['SET', 'k', 'v', 'EX', '60']],
    ['PEXPIRE', ['SET', 'k', 'v', 'PXAT', String(end)], ['PEXPIRE', 'k', '60000']],
    ['SET EX over PXAT', ['SET', 'k', 'v', 'PXAT', String(end)], ['SET', 'k', 'v', 'EX', '60']],
    ['the same ms', ['SET', 'k', 'v', 'PXAT', String(startMs + 60_000)], ['EXPIRE', 'k', '60']],
  ];
  it.each(lives)('does not change relative TTLs: %s', (_name, ...commands) => {
    const machine = new Corrected();
    for (const command of commands) machine.run(...command);
    machine.correct(3 * hourMs);
    machine.settle();
    expect(machine.number('PTTL', 'k')).toBe(60_000);
    expect(machine.number('PEXPIRETIME', 'k')).toBe(startMs + 3 * hourMs + 60_000);
  });

  it('applies to new absolute deadlines, and expires keys at once that are past theirs', () => {
    const machine = new Corrected();
    machine.run('SET', 'gone', 'v', 'PXAT', String(startMs + hourMs));
    machine.correct(3 * hourMs);
    machine.run('SET', 'new', 'v', 'PXAT', String(startMs + 4 * hourMs));
    expect(machine.number('PTTL', 'new')).toBe(hourMs);
    expect(machine.run('EXPIREAT', 'new', String(startMs / 1000 + 7200))).toBe(':1\r\n');
    machine.settle();
    expect(machine.run('DBSIZE')).toBe(':0\r\n');
  });

  it('does not affect keys of the first level, which has one kind of deadlines', () => {
    const machine = new Corrected(1);
    machine.run('SET', 'k', 'v', 'PXAT', String(end));
    expect(machine.machine.keyspace.deadline(0)).toBe(end);
  });
});

/** All replicas must agree, even one that was restored from a snapshot during a correction. */
it.each([1, 2, 3, 4])('many keys move a few at a time, equally on all nodes: seed %i', (seed) => {
  restoreLimits = useLimits({ deadlinesSeenPerEntryMax: 7, deadlinesMovedPerEntryMax: 3 });
  const next = random(seed);
  const machine = new Corrected();
  const ends = new Map<string, { readonly at: number; readonly byWall: boolean }>();
  let aheadMs = 0;
  let replica: CommandMachine | null = null;
  for (let step = 0; step < 600; step++) {
    const key = `k${next(60)}`;
    const lifeMs = 10 * hourMs + next(hourMs);
    const kind = next(8);
    if (kind < 3) {
      machine.run('SET', key, 'v', 'PX', String(lifeMs));
      ends.set(key, { at: machine.nowMs + lifeMs, byWall: false });
    } else if (kind < 6) {
      const at = machine.nowMs + aheadMs + lifeMs;
      machine.run('SET', key, 'v', 'PXAT', String(at));
      ends.set(key, { at, byWall: true });
    } else if (kind === 6) {
      machine.run('DEL', key);
      ends.delete(key);
    } else if (next(4) === 0 && !machine.machine.keyspace.expiry.isCorrecting) {
      aheadMs = next(4 * hourMs) - 2 * hourMs;
      machine.correct(aheadMs);
    }
    machine.nowMs += next(1000);
    if (step === 300) replica = restored(machine);
    if (step % 20 !== 0) continue;
    for (const [name, { at, byWall }] of ends) {
      expect(machine.number('PEXPIRETIME', name)).toBe(byWall ? at : at + aheadMs);
    }
  }
  machine.settle();
  for (const payload of machine.entries.slice(replica!.machine.appliedIndex)) {
    replica!.replay(payload);
  }
  expect(replica!.state().equals(machine.state())).toBe(true);
  expect(machine.number('DBSIZE')).toBe(ends.size);
});

function restored(machine: CommandMachine): CommandMachine {
  const restorer = new StateMachineRestorer();
  const view = machine.machine.openSnapshot();
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) restorer.chunk(chunk);
  view.close();
  const other = new CommandMachine();
  Object.assign(other, { machine: restorer.finish() });
  return other;
}
