/** Conversion of the version of a key to the time of its last change. */
import { beforeEach, describe, expect, it } from 'vitest';
import { ChangeTimes } from '../../../src/features/inspection/change-times.js';

const start = 1_700_000_000_000;

/** A node whose log is controlled by the test. */
class World {
  keyspace = { changes: 0, unixMs: start };
  wall = start;
  applied = 0;
  leads = true;
  readonly times = new ChangeTimes({
    group: { keyspace: () => this.keyspace, leader: () => (this.leads ? {} : null) },
    report: { raftNumbers: () => ({ lastApplied: this.applied }) },
    sharedSettings: { settingsKnown: 'current' },
    clock: { wallMs: () => this.wall, monotonicMs: () => this.wall },
  } as unknown as ConstructorParameters<typeof ChangeTimes>[0]);

  /** Adds this number of changes with one entry each, the last of them at the current time. */
  change(count: number, bornMs = this.wall): void {
    this.keyspace.changes = (this.keyspace.changes + count) >>> 0;
    this.keyspace.unixMs = bornMs;
    this.applied += count;
  }

  pass(seconds: number, changes = 0): void {
    for (let second = 0; second < seconds; second++) {
      this.wall += 1000;
      if (changes > 0) this.change(changes);
      this.times.sample();
    }
  }
}

let world: World;
beforeEach(() => {
  world = new World();
  world.pass(2);
});

describe('the time of a change', () => {
  it('is that of its entry, even after hours without changes', () => {
    world.pass(3600);
    world.change(1);
    expect(world.times.of(1)).toEqual({ unixMs: world.wall, entry: 1 });
    const first = world.wall;
    world.pass(7200);
    world.change(1);
    expect(world.times.of(1)).toEqual({ unixMs: first, entry: 1 });
    expect(world.times.of(2)).toEqual({ unixMs: world.wall, entry: 2 });
  });

  it('is known for a day, and is less exact for older changes', () => {
    world.pass(100_000, 10);
    for (const ago of [1, 50, 1000, 20_000, 80_000]) {
      const at = world.times.of(world.keyspace.changes - ago * 10)!;
      const saidAgo = (world.wall - at.unixMs) / 1000;
      expect(Math.abs(saidAgo - ago)).toBeLessThan(1 + ago / 16);
      expect(Math.abs(world.applied - at.entry - ago * 10)).toBeLessThan(10);
    }
    expect(world.times.of(10)).toBeNull();
  });

  it('is found after the number of changes has wrapped around', () => {
    world.change(2 ** 32 - 50);
    world.pass(2);
    world.pass(10, 10);
    const at = world.times.of(2 ** 32 - 5)!;
    expect(world.wall - at.unixMs).toBe(5000);
  });

  it('is unknown for changes before the start of the node or while it was disconnected', () => {
    world = new World();
    world.change(500);
    world.pass(2);
    expect(world.times.of(500)).toBeNull();
    world.pass(1, 1);
    world.leads = false;
    world.pass(60);
    world.leads = true;
    // Changes of the last minute, except for the last seconds, that arrive all at once.
    world.change(100, world.wall - 10_000);
    world.pass(2);
    world.pass(1, 1);
    expect(world.times.of(501)).not.toBeNull();
    expect(world.times.of(550)).toBeNull();
    expect(world.times.of(602)).toEqual({ unixMs: world.wall, entry: 602 });
  });

  it('is that of the log if a node catches up gradually', () => {
    world.pass(1, 1);
    const born = world.wall;
    world.leads = false;
    world.pass(60);
    world.leads = true;
    world.change(1, born + 2000);
    world.pass(1);
    expect(world.times.of(2)).toEqual({ unixMs: born + 2000, entry: 2 });
  });

  it('is the current time for changes that only another node has applied', () => {
    world.pass(3, 1);
    expect(world.times.of(5)?.unixMs).toBe(world.wall);
  });
});
