/** RESTORE turns Redis's template hashes and Roaring bitmaps into ordinary values. */
import { expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { dumpOf, footerBytes } from '../../../src/statemachine/payloads/dump-format.js';
import { neededLevel } from '../../../src/statemachine/specs/command-spec.js';
import { CommandMachine } from '../command-machine.js';
import { argsOf, specOf } from '../words.js';
import { bitmaps, dumpOfKey, hashes } from './redis-8.12-values.js';

function start(level = newestLevel(), maxmemory = '0'): CommandMachine {
  const settings = { level: String(level), maxmemory, 'maxmemory-policy': 'allkeys-lru' };
  return new CommandMachine(Object.entries(settings));
}

const restoring = (payload: Uint8Array) => [
  'RESTORE',
  'k',
  '0',
  Buffer.from(payload).toString('latin1'),
  'REPLACE',
];
const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
const keys = [...Object.keys(hashes), ...Object.keys(bitmaps)];

it.each(Object.entries(hashes))('restores the hash %s', (key, strings) => {
  const machine = start();
  expect(machine.run(...restoring(dumpOfKey(key)))).toBe('+OK\r\n');
  expect(machine.run('HGETALL', 'k')).toBe(`*4\r\n${strings.map(bulk).join('')}`);
});

it.each(Object.keys(bitmaps))('restores the bitmap %s as a string', (key) => {
  const machine = start();
  const bytes = bitmaps[key]!.toString('latin1');
  expect(machine.run(...restoring(dumpOfKey(key)))).toBe('+OK\r\n');
  expect(machine.run('DELIFEQ', 'k', bytes)).toBe(':1\r\n');
});

it('refuses a bitmap that is too long for a string, or for maxmemory', () => {
  expect(start().run(...restoring(dumpOfKey('huge')))).toMatch(/^-ERR /);
  expect(start(newestLevel(), '20000').run(...restoring(dumpOfKey('runs')))).toMatch(/^-OOM /);
});

it.each(keys)('%s needs level 16, and is unsupported below it', (key) => {
  const words = restoring(dumpOfKey(key));
  expect(neededLevel(specOf('restore'), argsOf(...words))).toBe(16);
  expect(start(15).run(...words)).toMatch(/^-ERR Bad data format: values of this type are not/);
});

it.each(keys)('refuses %s if it is cut short, and survives any changed byte', (key) => {
  const machine = start(newestLevel(), '1000000');
  const dump = dumpOfKey(key);
  const value = dump.subarray(1, -footerBytes);
  for (let at = 0; at < value.length; at++) {
    expect(machine.run(...restoring(dumpOf(dump[0]!, [value.subarray(0, at)])))).toMatch(/^-/);
    const changed = Buffer.from(value);
    changed[at]! ^= 1 << (at % 8);
    expect(machine.run(...restoring(dumpOf(dump[0]!, [changed])))).toMatch(/^(\+OK|-ERR|-OOM)/);
  }
});
