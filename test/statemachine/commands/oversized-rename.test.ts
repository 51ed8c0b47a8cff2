/** A consumer must be able to rename a key that is larger than a lowered `maxmemory`. */
import { expect, it } from 'vitest';
import { encodeSettings } from '../../../src/statemachine/entries/batch-format.js';
import { CommandMachine } from '../command-machine.js';

function start(level: number, policy: string, prefixes: string, write: string): CommandMachine {
  const commands = new CommandMachine([
    ['level', String(level)],
    ['maxmemory-policy', policy],
    ['keep-prefixes', prefixes],
  ]);
  commands.run(write, 'events', 'x'.repeat(20_000));
  commands.replay(encodeSettings(commands.nowMs, 0, [['maxmemory', '10000']]));
  return commands;
}

it.each([
  ['noeviction', ''],
  ['volatile-tlru', ''],
  ['allkeys-tlru', 'events'],
])(
  'under %s, an oversized key can be renamed since level 12, but not copied',
  (policy, prefixes) => {
    for (const write of ['RPUSH', 'SET']) {
      expect(start(11, policy, prefixes, write).run('RENAME', 'events', 'events:1')).toMatch(
        /^-OOM/,
      );
      const commands = start(12, policy, prefixes, write);
      expect(commands.run('COPY', 'events', 'events:1')).toMatch(/^-OOM/);
      expect(commands.run('RENAME', 'events', 'events'.repeat(200))).toMatch(/^-OOM/);
      expect(commands.run('RENAME', 'events', 'events:1')).toBe('+OK\r\n');
      expect(commands.run('RENAMENX', 'events:1', 'events:22')).toBe(':1\r\n');
      expect(commands.run('EXISTS', 'events:22')).toBe(':1\r\n');
    }
  },
);
