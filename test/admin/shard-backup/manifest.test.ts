/** Only the manifest of a whole set of shards is accepted. */
import { expect, it } from 'vitest';
import { CommandError } from '../../../src/admin/command-error.js';
import { checkEntry, parseManifest } from '../../../src/admin/shard-backup/manifest.js';
import { stream } from '../../harness/sim/profile.js';

const shard = (name: string, first: number, last: number) => ({
  name,
  id: `id-${name}`,
  file: `${name}.backup`,
  slots: [[first, last] as const],
  index: 7,
  bytes: 100,
  digest: 'abc',
});
const [a, b] = [shard('a', 0, 99), shard('b', 100, 16_383)];
const textOf = (shards: object[], format = 1) =>
  JSON.stringify({ format, takenAt: '2026-01-02T03:04:05.678Z', shards });

it.each([
  ['a missing shard', textOf([a]), 'each slot and each shard once'],
  ['a slot with two owners', textOf([shard('a', 1, 100), b]), 'each slot and each shard once'],
  ['one file for two shards', textOf([a, { ...b, file: a.file }]), 'each shard once'],
  ['a file in another folder', textOf([a, { ...b, file: '../b.backup' }]), 'is damaged'],
  ['a later format', textOf([a, b], 2), 'written by a later version'],
])('refuses %s', (_, text, error) => {
  expect(() => parseManifest('m', text)).toThrow(error);
});

it('accepts a byte order mark and the line ends of Windows', () => {
  const text = `\uFEFF${textOf([a, b]).replaceAll(',', ',\r\n')}\r\n`;
  expect(parseManifest('m', text).shards).toEqual([a, b]);
});

it('refuses the backup of another moment', () => {
  expect(() => checkEntry(a, 7, 'abc')).not.toThrow();
  expect(() => checkEntry(a, 7, 'abd')).toThrow('a.backup is not the backup that manifest.json');
});

it('a changed manifest is refused with a message, or still has all slots', () => {
  const [text, random] = [textOf([a, b]), stream(1, 0)];
  expect(parseManifest('m', text).shards).toEqual([a, b]);
  for (let round = 0; round < 300; round++) {
    const at = random(text.length);
    const changed = text.slice(0, at) + '09-"[],x'[random(8)] + text.slice(at + random(3));
    let slots: unknown;
    try {
      slots = parseManifest('m', changed).shards.map(({ slots }) => slots.flat().map(Math.abs));
    } catch (error) {
      expect(error).toBeInstanceOf(CommandError);
      continue;
    }
    expect(slots).toEqual([a.slots[0], b.slots[0]]);
  }
});
