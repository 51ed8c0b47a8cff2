import { describe, expect, it, vi } from 'vitest';
import { CurrentUsers } from '../../../src/node/shared-settings/current-users.js';
import type { Entry } from '../../../src/raft/types.js';
import {
  BatchWriter,
  encodeLevel,
  encodeSettings,
} from '../../../src/statemachine/entries/batch-format.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';

const settings = encodeSettings(1, 1, [['user:bob', 'on']]);
const batch = new BatchWriter().finish(1, 1);
const entry = (index: number, data: Uint8Array): Entry => ({
  index,
  term: 1,
  kind: 'command',
  data,
  configuration: null,
});
const noop: Entry = {
  index: 12,
  term: 2,
  kind: 'noop',
  data: new Uint8Array(0),
  configuration: null,
};

function leading(unapplied: readonly Entry[] | null): CurrentUsers {
  const users = new CurrentUsers();
  users.leads({ lastApplied: 10, lastLogIndex: 12, unappliedEntries: () => unapplied });
  return users;
}

describe('the users that a new leader knows', () => {
  it('are current when nothing that it has not applied changes them', () => {
    expect(leading([entry(11, batch), noop]).known).toBe(true);
    expect(leading([]).known).toBe(true);
  });

  it.each([
    ['it has not applied a change', [entry(11, settings), noop]],
    ['nor a raised level', [entry(11, encodeLevel(1, 1, 2)), noop]],
    ['it cannot see what it has not applied', null],
  ])('are not, until its own first entry is applied, when %s', (_, unapplied) => {
    const users = leading(unapplied);
    expect(users.known).toBe(false);
    expect(users.appliedThrough(11)).toBe(false);
    expect(users.known).toBe(false);
    expect(users.appliedThrough(12)).toBe(true);
    expect(users.known).toBe(true);
    expect(users.appliedThrough(13)).toBe(false);
  });
});

describe('the mark of the users', () => {
  type Pairs = readonly (readonly [string, string])[];

  function markOf(pairs: Pairs): number {
    const users = new CurrentUsers();
    users.check(new StateMachine(undefined, 0, pairs), null);
    return users.mark;
  }

  it('depends on nothing but the names and rules of users', () => {
    const both = markOf([
      ['user:a', 'on'],
      ['user:b', 'off'],
    ]);
    const turned = markOf([
      ['user:b', 'off'],
      ['maxkeys', '5'],
      ['user:a', 'on'],
    ]);
    expect(turned).toBe(both);
    expect(markOf([['user:a', 'on']])).not.toBe(both);
    expect(markOf([['maxkeys', '5']])).toBe(0);
  });

  it('follows changes without reading the other users', () => {
    const machine = new StateMachine();
    const users = new CurrentUsers();
    users.check(machine, null);
    const readsAll = vi.spyOn(machine, 'clusterSettings');
    const change = (pairs: Pairs) => {
      machine.beginEntry(machine.appliedIndex + 1, encodeSettings(1, 1, pairs));
      machine.endEntry();
      users.check(machine, machine.takeChangedSettings());
      return users.mark;
    };
    const first = change([['user:a', 'on']]);
    const both = change([['user:b', 'off']]);
    expect(both).toBe(markOf([...machine.clusterSettings('user:')]));
    expect(change([['user:b', 'on']])).not.toBe(both);
    expect(change([['user:b', 'off']])).toBe(both);
    expect(change([['user:b', '']])).toBe(first);
    expect(change([['user:a', '']])).toBe(0);
    expect(readsAll).toHaveBeenCalledTimes(1);
  });
});
