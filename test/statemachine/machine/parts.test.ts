/** A made-up part works everywhere, although only the list of parts names it. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { allParts } from '../../../src/statemachine/machine/parts.js';
import type { Part } from '../../../src/statemachine/parts/part.js';
import { ChunkedText, tableView } from '../../../src/statemachine/parts/text-chunks.js';
import { CommandMachine, restored } from '../command-machine.js';

/** Names a key that must not be written. */
class Fence {
  constructor(readonly key: string) {}
}

const chunkKind = 999;
let firstKey = '';

class FenceRestorer extends ChunkedText {
  finish(summary: string | null): Fence {
    expect(this.text).toHaveLength(Number(summary));
    return new Fence(this.text);
  }
}

const fencePart: Part<Fence> = {
  commands: [],
  create: () => new Fence(firstKey),
  stored: {
    name: 'fence',
    chunkKind,
    openView: ({ key }) => tableView(chunkKind, key.length, [key]),
    restorer: () => new FenceRestorer(chunkKind),
    fingerprint: ({ key }) => key.length,
  },
  writeGuard: ({ key }) => ({
    mayRefuse: true,
    refusal: (_, args) => (args.text(1) === key ? 'FENCED by the part' : null),
  }),
};

function machineWith(fencedKey: string): CommandMachine {
  firstKey = fencedKey;
  const machine = new CommandMachine([['level', String(newestLevel())]]);
  firstKey = '';
  return machine;
}

const withoutPart = machineWith('');
beforeAll(() => void (allParts as Part[]).push(fencePart));
afterAll(() => void (allParts as Part[]).pop());

it('a part refuses writes, also those of scripts', () => {
  const machine = machineWith('k');
  expect(machine.run('SET', 'k', 'v')).toMatch(/^-FENCED/);
  expect(machine.run('EVAL', 'return redis.call("set", "k", "v")', '0')).toMatch(/^-FENCED/);
  expect(machine.run('SET', 'other', 'v')).toBe('+OK\r\n');
});

it('a part changes the bytes of snapshots and digests only when it is used', () => {
  expect(machineWith('').state().equals(withoutPart.state())).toBe(true);
  expect(machineWith('a').state().equals(machineWith('b').state())).toBe(false);
});

it('a part is restored, and its summary does not become a shared setting', () => {
  const machine = machineWith('k');
  const copy = restored(machine);
  expect(copy.state().equals(machine.state())).toBe(true);
  expect(copy.machine.clusterSetting('fence')).toBeNull();
  expect(copy.run('SET', 'k', 'v')).toMatch(/^-FENCED/);
});
