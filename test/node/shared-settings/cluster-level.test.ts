import { beforeEach, describe, expect, it } from 'vitest';
import { ClusterLevel } from '../../../src/node/shared-settings/cluster-level.js';
import type { Configuration } from '../../../src/raft/types.js';
import { noCheck, writeSpec } from '../../../src/statemachine/specs/spec-helpers.js';
import { configurationOf } from '../../raft/support.js';
import { argsOf } from '../../statemachine/words.js';
import { FakeClock } from '../fake-clock.js';

const hourMs = 60 * 60 * 1000;

let clock: FakeClock;
let said: Map<string, number>;
let leads: boolean;
let logged: number;
let configuration: Configuration;
let level: ClusterLevel;

beforeEach(() => {
  clock = new FakeClock();
  said = new Map([
    ['n2', 3],
    ['n3', 3],
  ]);
  leads = true;
  logged = 1;
  configuration = configurationOf(['n1', 'n2'], ['n3']);
  level = new ClusterLevel({
    risesByItself: () => true,
    self: 'n1',
    own: 3,
    oldest: 1,
    levelOf: (id) => said.get(id) ?? null,
    leads: () => leads,
    configuration: () => configuration,
    logged: () => logged,
    clock,
  });
});

function spec(needed: number, levelOf?: () => number) {
  const more = levelOf === undefined ? {} : { levelOf };
  return writeSpec(1000, 'c', -1, { level: needed, summary: '', ...more }, noCheck, () => {});
}

describe('the level of the cluster', () => {
  it('rises an hour after the last older member left, learners included', () => {
    said.set('n3', 1);
    expect(level.due()).toBeNull();
    clock.pass(2 * hourMs);
    expect(level.due()).toBeNull();
    said.set('n3', 3);
    expect(level.due()).toBeNull();
    clock.pass(hourMs - 1);
    expect(level.due()).toBeNull();
    clock.pass(1);
    expect(level.due()).toBe(3);
    logged = 3;
    expect(level.due()).toBeNull();
  });

  it('waits again when a node has gone back meanwhile', () => {
    expect(level.due()).toBeNull();
    clock.pass(hourMs / 2);
    said.set('n2', 2);
    expect(level.due()).toBeNull();
    clock.pass(hourMs / 2);
    said.set('n2', 3);
    expect(level.due()).toBeNull();
    clock.pass(hourMs / 2);
    expect(level.due()).toBeNull();
    clock.pass(hourMs / 2);
    expect(level.due()).toBe(3);
  });

  it('does not rise while a member was not heard, but for one that never was there', () => {
    said.delete('n2');
    level.due();
    clock.pass(2 * hourMs);
    expect(level.due()).toBeNull();
    const members = configuration.members.map((member) =>
      member.id === 'n2' ? { ...member, incarnation: '' } : member,
    );
    configuration = { ...configuration, members };
    level.due();
    clock.pass(hourMs);
    expect(level.due()).toBe(3);
  });

  it('is the newest of all at once in a new cluster, when all were heard', () => {
    said.delete('n3');
    const shared = new Map(level.formedSettings);
    level.settingsChanged({ clusterSetting: (name) => shared.get(name) ?? null });
    expect(level.due()).toBeNull();
    said.set('n3', 2);
    expect(level.due()).toBe(2);
  });

  it('refuses what a member may not know, by command or by arguments', () => {
    said.set('n3', 2);
    const args = argsOf('c');
    expect(level.refusal(spec(1), args)).toBeNull();
    expect(level.refusal(spec(2), args)).toBeNull();
    expect(level.refusal(spec(3), args)).toBe('older-member');
    expect(
      level.refusal(
        spec(1, () => 3),
        args,
      ),
    ).toBe('older-member');
    said.delete('n3');
    expect(level.refusal(spec(2), args)).toBe('unknown-member');
    said.set('n2', 1);
    expect(level.refusal(spec(2), args)).toBe('older-member');
    said.set('n2', 3);
    // Followers leave the decision to the leader.
    leads = false;
    expect(level.refusal(spec(2), args)).toBeNull();
    leads = true;
    logged = 2;
    expect(level.refusal(spec(2), args)).toBeNull();
  });
});
