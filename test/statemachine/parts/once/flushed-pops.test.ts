/** A flush keeps clients from putting back the jobs that they took from its database. */
import { expect, it } from 'vitest';
import { Level } from '../../../../src/levels.js';
import { StateMachineRestorer } from '../../../../src/statemachine/state-machine.js';
import { CommandMachine } from '../../command-machine.js';

const job = '*2\r\n$1\r\nq\r\n$1\r\na\r\n';
const nil = '$-1\r\n';

function popped(level: number = Level.flushedPops) {
  const machine = new CommandMachine([['level', String(level)]]);
  const session = machine.openSession();
  machine.run('RPUSH', 'q', 'a');
  expect(machine.once(session, 1, 'BLPOP', 'q', '0')).toBe(job);
  const lookUp = (at = machine) => at.once(session, 1, 'LPOP', 'q', '0');
  return { machine, session, lookUp };
}

/** Restores the state as it was before `meanwhile`, which runs while the snapshot is open. */
function restored({ machine }: CommandMachine, meanwhile = () => {}): CommandMachine {
  const restorer = new StateMachineRestorer();
  const view = machine.openSnapshot();
  meanwhile();
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
    restorer.chunk(new Uint8Array(chunk));
  }
  view.close();
  return new CommandMachine([], restorer.finish());
}

it.each([
  [['FLUSHDB'], nil],
  [['FLUSHALL'], nil],
  [['SWAPDB 0 1', 'FLUSHDB'], job],
  [['SWAPDB 0 1', 'FLUSHALL'], nil],
  [['SWAPDB 0 1', 'SWAPDB 1 0', 'FLUSHDB ASYNC'], nil],
])('after %j, a lookup gets %j, and a retry of the pop gets its job', (lines, found) => {
  const { machine, session, lookUp } = popped();
  for (const line of lines) machine.run(...line.split(' '));
  expect([lookUp(), machine.once(session, 1, 'BLPOP', 'q', '0')]).toEqual([found, job]);
});

it("a flush doesn't change the replies to other commands", () => {
  const { machine, session } = popped();
  machine.run('RPUSH', 'q', 'b');
  const pop = () => machine.once(session, 2, 'LPOP', 'q');
  pop();
  machine.run('FLUSHALL');
  expect(pop()).toBe('$1\r\nb\r\n');
});

it('a flush changes nothing at an older level', () => {
  const { machine, lookUp } = popped(Level.flushedPops - 1);
  machine.run('FLUSHALL');
  expect(lookUp()).toBe(job);
});

it('a flush that is rolled back leaves the job', () => {
  const { machine, lookUp } = popped();
  expect(machine.run('EVAL', "redis.call('FLUSHALL') while true do end", '0')).toMatch(/^-/);
  expect(lookUp()).toBe(job);
});

it('a snapshot has the databases and flushes from the moment when it was opened', () => {
  const { machine, lookUp } = popped();
  const before = restored(machine, () => machine.run('FLUSHDB'));
  expect([lookUp(before), lookUp(restored(machine))]).toEqual([job, nil]);
  before.run('FLUSHDB');
  expect(lookUp(before)).toBe(nil);
});
