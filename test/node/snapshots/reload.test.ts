import { expect, it } from 'vitest';
import { digestOf } from '../../../src/node/snapshots/digest.js';
import { encodeWallClock } from '../../../src/statemachine/entries/batch-format.js';
import { CommandMachine } from '../../statemachine/command-machine.js';
import { FakeClock } from '../fake-clock.js';
import { leaderGroup } from '../leader-group.js';

it('DEBUG RELOAD builds the same state again for all its users', async () => {
  const clock = new FakeClock();
  const { group, state, report } = leaderGroup(clock, () => ({ ok: false, reason: 'overloaded' }));
  const commands = new CommandMachine([['level', '2']]);
  for (const line of ['SET a 1 EX 90', 'APPEND a 2', 'SET b x PXAT 9000000000000000']) {
    commands.run(...line.split(' '));
  }
  commands.replay(encodeWallClock(commands.nowMs, 1, 5000));
  state.replace(commands.machine);
  let flushed = 0;
  group.hooks.listen({
    changed: () => {},
    removed: () => {},
    settled: () => {},
    flushed: () => flushed++,
  });
  const ofOld = digestOf(state, clock);
  report.reload();
  expect(commands.machine.keyspace.stats.allocatedBytes).toBe(0);
  expect(state.machine).not.toBe(commands.machine);
  const digests = [digestOf(state, clock), ofOld];
  const turns = setInterval(() => clock.turn(), 0);
  const [after, before] = await Promise.all(digests);
  clearInterval(turns);
  expect(after).toEqual(before);
  // Clients that cache keys are notified.
  expect(flushed).toBe(1);
});
