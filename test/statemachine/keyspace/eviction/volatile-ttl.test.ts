/** `volatile-ttl` evicts in the order of expiry, and never a key without a TTL. */
import { expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import { settingsOfPolicy } from '../../../../src/statemachine/keyspace/eviction/policy-setting.js';
import { CommandMachine } from '../../command-machine.js';
import { find } from '../keyspace-helpers.js';

const policy = settingsOfPolicy('volatile-ttl');

function start(settings: readonly (readonly [string, string])[]): CommandMachine {
  const commands = new CommandMachine([['level', '12']]);
  commands.replay(encodeSettings(commands.nowMs, 0, settings));
  return commands;
}

it('evicts in the order of expiry, as previewed, until only keys without a TTL are left', () => {
  const commands = start([...policy, ['maxkeys', '4']]);
  const { keyspace } = commands.machine;
  const lines = [
    'SET c v EX 30',
    'SET a v EX 10',
    'GET a',
    'SET b v',
    'EXPIRE b 20',
    'SET d v EX 1',
    'PERSIST d',
  ];
  for (const line of lines) commands.run(...line.split(' '));
  const order = ['a', 'b', 'c'];
  expect(keyspace.limits.evictionPreview.next(9).map(({ record }) => record)).toEqual(
    order.map((key) => find(keyspace, key)),
  );
  for (const key of order) {
    expect(keyspace.limits.canMakeRoom()).toBe(true);
    commands.run('SET', `after-${key}`, 'v');
    expect([find(keyspace, key), keyspace.size]).toEqual([-1, 4]);
  }
  expect(keyspace.limits.canMakeRoom()).toBe(false);
});

it.each(['allkeys-tlru', 'tlru-due'])('spares keys without a TTL that %s has queued', (before) => {
  const commands = start(settingsOfPolicy(before));
  const count = 2 * agreedLimits.sweepPerEntryMax + 10;
  commands.run('MSET', ...Array.from({ length: count }, (_, at) => [`k${at}`, 'v']).flat());
  commands.run('SET', 'page', 'v', 'EX', '99');
  commands.replay(encodeSettings(commands.nowMs, 0, [...policy, ['maxkeys', '10']]));
  for (let entry = 0; entry < 3; entry++) commands.run('DBSIZE');
  expect([commands.run('EXISTS', 'page'), commands.machine.keyspace.size]).toEqual([
    ':0\r\n',
    count,
  ]);
});
