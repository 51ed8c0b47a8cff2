/** Which entries count less towards the next snapshot. */
import { expect, it, vi } from 'vitest';
import { argsOf, specOf } from '../../statemachine/words.js';
import { FakeClock } from '../fake-clock.js';
import { leaderGroup } from '../leader-group.js';
import { plainOrigin } from '../plain-origin.js';

it.each([
  [true, 20, 10_000, 1],
  [false, 20, 10_000, 2],
  [false, 200, 1000, 0],
  [false, 1, 100, 0],
])('long values: %s for %i SETs of %i bytes that take %i ms', (wanted, count, bytes, ms) => {
  const clock = new FakeClock();
  const proposed: Uint8Array[] = [];
  const onApplied = vi.fn();
  const propose = (data: Uint8Array) =>
    ({ ok: true, index: proposed.push(data), term: 1 }) as const;
  const { group, applier, state } = leaderGroup(clock, propose, 'linearizable', { onApplied });
  for (let key = 0; key < count; key++) {
    group.write(plainOrigin(), specOf('SET'), argsOf('SET', `k${key}`, 'x'.repeat(bytes)));
  }
  clock.turn();
  const { machine } = state;
  const endEntry = machine.endEntry.bind(machine);
  vi.spyOn(machine, 'endEntry').mockImplementation(() => {
    clock.pass(ms);
    endEntry();
  });
  for (const [nth, data] of proposed.entries()) {
    const entry = { index: nth + 1, term: 1, kind: 'command', data, configuration: null } as const;
    while (applier.apply(entry) === null);
  }
  expect(machine.keyspace.size).toBe(count);
  expect(onApplied.mock.lastCall![2]).toBe(wanted);
});
