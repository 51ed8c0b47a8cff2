import { expect, it } from 'vitest';
import { digestOf } from '../../../src/node/snapshots/digest.js';
import { machineLimits } from '../../../src/statemachine/limits.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';
import { CommandMachine } from '../../statemachine/command-machine.js';
import { settle } from '../consensus/fake-drives.js';
import { FakeClock } from '../fake-clock.js';

it('digests that are asked for at once leave views for snapshots', async () => {
  const clock = new FakeClock();
  const machine = new StateMachine();
  const state = { machine, untilKeys: async () => {} };
  const digests = Array.from({ length: 2 * machineLimits.snapshotViewsMax }, () =>
    digestOf(state, clock),
  );
  const snapshot = machine.openSnapshot();
  for (let turn = 0; turn < 200; turn++) {
    clock.turn();
    await settle();
  }
  snapshot.close();
  expect(new Set((await Promise.all(digests)).map(({ digest }) => digest)).size).toBe(1);
});

it('a digest counts what was applied before its request, also while another one runs', async () => {
  const clock = new FakeClock();
  const commands = new CommandMachine([]);
  const { machine } = commands;
  const state = { machine, untilKeys: async () => {} };
  const digests = [digestOf(state, clock)];
  const before = machine.appliedIndex;
  commands.run('SET', 'key', 'value');
  digests.push(digestOf(state, clock), digestOf(state, clock));
  for (let turn = 0; turn < 200; turn++) {
    clock.turn();
    await settle();
  }
  const after = machine.appliedIndex;
  expect(after).toBeGreaterThan(before);
  expect((await Promise.all(digests)).map(({ index }) => index)).toEqual([before, after, after]);
});
