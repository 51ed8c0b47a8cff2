/** Building a key doesn't prove that it is useful, and inspecting an evicted one loses nothing. */
import { describe, expect, it } from 'vitest';
import { nullSink } from '../../../../src/resp/reply-sink.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { argsOf, specOf } from '../../words.js';
import { find } from '../keyspace-helpers.js';

/** Starts a full cache of 500 keys, where a creation period lasts for five new keys. */
function start(policy: string, level = 12) {
  const commands = new CommandMachine([
    ['level', String(level)],
    ['maxmemory-policy', policy],
    ['maxkeys', '500'],
  ]);
  const { keyspace } = commands.machine;
  const run = (...lines: string[]) => {
    for (const line of lines) expect(commands.run(...line.split(' '))).not.toMatch(/^-/);
  };
  let pages = 0;
  const addPages = (count: number) => {
    for (let left = count; left > 0; left--)
      commands.run('SET', `page${pages++}`, 'v', 'EX', '999');
  };
  addPages(600);
  commands.nowMs += 2000;
  return {
    commands,
    keyspace,
    run,
    addPages,
    uses: () => keyspace.uses.countOf(find(keyspace, 'k')),
  };
}

describe.each(['allkeys-tlru', 'volatile-tlru'])('under %s', (policy) => {
  it.each([
    ['LPUSH k a', 'LTRIM k 0 99', 'EXPIRE k 99'],
    ['HSET k a 1', 'HSET k b 1', 'EXPIRE k 99'],
    ['SETNX k 0', 'INCR k', 'EXPIRE k 99'],
    ['SADD draft a', 'EXPIRE draft 99', 'RENAME draft k'],
  ])('%s, %s and %s add no uses since level 12', (...lines) => {
    for (const [level, expected] of [
      [11, 2],
      [12, 0],
    ]) {
      const { commands, run, addPages, uses } = start(policy, level);
      for (const line of lines) {
        run(line);
        addPages(1);
        commands.nowMs += 5;
      }
      expect(uses()).toBe(expected);
    }
  });

  it('a creation that spans two periods adds only one use', () => {
    const { commands, run, addPages, uses } = start(policy);
    run('LPUSH k a');
    addPages(1);
    commands.nowMs += 1000;
    run('LTRIM k 0 99', 'LPUSH k b', 'EXPIRE k 99');
    expect(uses()).toBe(1);
  });

  it('each write of a later request counts', () => {
    const { run, addPages, uses } = start(policy);
    run('HSET k a 1', 'EXPIRE k 99');
    addPages(15);
    run('HSET k a 2', 'EXPIRE k 99');
    expect(uses()).toBe(2);
  });

  it.each([1, 20])('a session stays if EXPIRE follows every %i new keys', (gap) => {
    const { commands, run, addPages } = start(policy);
    run('HSET k a 1');
    for (let written = 0; written < 1000; written += gap) {
      run('EXPIRE k 99');
      addPages(gap);
    }
    expect(commands.run('EXISTS', 'k')).toBe(':1\r\n');
  });
});

it('a replica that is restored during a creation counts the same uses', () => {
  const { commands, run } = start('allkeys-tlru');
  run('LPUSH k a');
  const replica = restored(commands);
  run('EXPIRE k 99');
  replica.replay(commands.entries.at(-1)!);
  expect(replica.state().equals(commands.state())).toBe(true);
});

it.each(['GET', 'HGETALL', 'TOUCH', 'EXISTS', 'TYPE', 'TTL'])(
  'a miss of %s is a lost read only if it asks for the value, or is logged at level 11',
  (name) => {
    for (const level of [11, 12]) {
      const { commands, keyspace, run, addPages } = start('allkeys-tlru', level);
      const { machine } = commands;
      let isReported = false;
      machine.onMiss = () => {
        isReported = true;
      };
      const spec = specOf(name);
      const context = machine.readContext(machine.nowMs, () => 0);
      if (spec.kind === 'read') spec.read(context, argsOf(name, 'page0'), nullSink);
      expect(isReported).toBe(name.includes('GET'));

      for (let page = 0; page < 50; page++) run(`${name} page${page}`);
      addPages(40);
      expect(keyspace.limits.evictionPreview.probationShare > 0.1).toBe(isReported || level === 11);
    }
  },
);
