import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ApplicationKind } from '../../../src/codec/application.js';
import { ByteReader } from '../../../src/codec/byte-cursor.js';
import type { SettingOutcome, SettingPairs } from '../../../src/group/shared-settings.js';
import { limits } from '../../../src/limits.js';
import { SharedChanges } from '../../../src/node/shared-settings/shared-changes.js';
import { AclChanges } from '../../../src/server/acl/acl-changes.js';
import { settle } from '../consensus/fake-drives.js';
import { FakeClock } from '../fake-clock.js';

/** Nodes that all apply the leader's entries one iteration later. */
class World {
  readonly clock = new FakeClock();
  readonly settings = new Map<string, string>();
  readonly nodes = new Map<string, SharedChanges>();
  leader: string | null = 'n1';
  usersMark = 7;
  /** The outcome of proposals, or null if they are applied. */
  fate: SettingOutcome = null;
  lost = false;
  /** The node that is transferring leadership. */
  held: string | null = null;

  constructor() {
    for (const id of ['n1', 'n2', 'n3']) this.nodes.set(id, this.node(id));
  }

  private node(id: string): SharedChanges {
    return new SharedChanges({
      clock: this.clock,
      consensus: {
        get leader() {
          return world.leader;
        },
        get isLeader() {
          return world.leader === id;
        },
      },
      state: { hasOldLevel: false },
      holds: {
        get isActive() {
          return world.held === id;
        },
      },
      catchUp: () => Promise.resolve(true),
      settings: { clusterSetting: (name) => this.settings.get(name) ?? null },
      propose: (pairs) => this.propose(pairs),
      users: {
        get mark() {
          return id === 'n1' ? 7 : world.usersMark;
        },
      },
      send: (to, payload) => {
        if (!this.lost) this.clock.nextIteration(() => this.deliver(id, to, payload));
        return true;
      },
      timeoutTicks: 500,
    });
  }

  private propose(pairs: SettingPairs): Promise<SettingOutcome> {
    return new Promise((resolve) =>
      this.clock.nextIteration(() => {
        if (this.fate === null) for (const [name, value] of pairs) this.settings.set(name, value);
        resolve(this.fate);
      }),
    );
  }

  private deliver(from: string, to: string, payload: Uint8Array): void {
    const reader = new ByteReader(payload);
    const node = this.nodes.get(to)!;
    if (reader.u8() === ApplicationKind.sharedChange) node.requested(from, reader);
    else node.answered(from, reader);
  }
}

let world: World;
let turns: NodeJS.Timeout;
beforeEach(() => {
  world = new World();
  turns = setInterval(() => world.clock.turn(), 0);
});
afterEach(() => clearInterval(turns));

const change = (id: string, ...pairs: [string, string][]) =>
  world.nodes.get(id)!.change(pairs, false);

describe('changes of what all nodes share', () => {
  it('are executed by the leader, whoever is asked', async () => {
    expect(await change('n2', ['maxkeys', '5'], ['user:\xe9', 'on'])).toBeNull();
    expect(await change('n1', ['maxkeys', '6'])).toBeNull();
    expect([...world.settings]).toEqual([
      ['maxkeys', '6'],
      ['user:\xe9', 'on'],
    ]);
  });

  it('that are made from what was there lose nothing, from several nodes at once', async () => {
    const ends = [...world.nodes].flatMap(([id, node]) => {
      const changes = new AclChanges({
        changeSettings: (pairs, fromKnown = false) => node.change(pairs, fromKnown),
      });
      return Array.from({ length: 5 }, (_, at) =>
        changes.run(() => [['user:bob', `${world.settings.get('user:bob') ?? ''} ${id}-${at}`]]),
      );
    });
    expect(new Set(await Promise.all(ends))).toEqual(new Set([null]));
    expect(world.settings.get('user:bob')!.trim().split(' ').length).toBe(15);
  });

  it('wait a moment for a leader', async () => {
    world.leader = null;
    const done = change('n2', ['maxkeys', '5']);
    await settle();
    world.leader = 'n3';
    world.nodes.get('n2')!.changed();
    expect(await done).toBeNull();
    world.leader = null;
    const refused = change('n2', ['maxkeys', '5']);
    world.clock.pass(limits.waitMsMax);
    expect(await refused).toBe('no-leader');
  });

  it('wait for the next leader while this one takes nothing new', async () => {
    world.held = 'n1';
    const done = change('n2', ['maxkeys', '5']);
    for (let turn = 0; turn < 5; turn++) await settle();
    expect(world.settings.size).toBe(0);
    world.leader = 'n3';
    world.nodes.get('n2')!.changed();
    expect(await done).toBeNull();
  });

  it('are uncertain when the leader is lost or silent', async () => {
    world.lost = true;
    const [one, other] = [change('n2', ['maxkeys', '5']), change('n3', ['maxkeys', '5'])];
    world.nodes.get('n2')!.peerDown('n1');
    expect(await one).toBe('unknown');
    for (let tick = 0; tick <= 500; tick++) world.nodes.get('n3')!.tick();
    expect(await other).toBe('unknown');
  });

  it('are refused where older users allowed them', async () => {
    world.usersMark = 6;
    expect(await change('n2', ['maxkeys', '5'])).toBe('outdated');
    expect(world.settings.size).toBe(0);
  });
});
