/** Members take their snapshots one after another, and none waits forever. */
import { describe, expect, it } from 'vitest';
import { limits } from '../../../src/limits.js';
import { nodeLimits } from '../../../src/node/limits.js';
import { SnapshotScheduler } from '../../../src/node/snapshots/snapshot-scheduler.js';
import { FakeClock } from '../fake-clock.js';

const stateBytes = 1000 * limits.snapshotTurnBytesPerMs;

class World {
  readonly delays: number[] = [];
  begun = 0;
  isOverdue = false;
  logBytes = 0;
  hasShrunk = false;
  /** Runs the periodic check. */
  check: () => void = () => {};
  readonly clock = new (class extends FakeClock {
    constructor(private readonly delays: number[]) {
      super();
    }

    override after(delayMs: number, run: () => void): () => void {
      this.delays.push(delayMs);
      return super.after(delayMs, run);
    }
  })(this.delays);
  readonly turn: SnapshotScheduler;

  constructor(membersAhead: number) {
    this.turn = new SnapshotScheduler({
      clock: Object.assign(this.clock, {
        every: (_: number, run: () => void) => {
          this.check = run;
          return () => {
            this.check = () => {};
          };
        },
      }),
      logBytes: () => this.logBytes,
      due: () => 100,
      membersAhead: () => membersAhead,
      stateBytes: () => stateBytes,
      hasShrunk: () => this.hasShrunk,
      begin: (isOverdue) => {
        this.isOverdue = isOverdue;
        this.begun++;
        this.logBytes = 0;
      },
    });
  }

  grow(logBytes: number): void {
    this.logBytes = logBytes;
    this.turn.logGrew();
  }
}

describe('SnapshotScheduler', () => {
  it('begins at once in the first place, and only when one is due', () => {
    const world = new World(0);
    world.grow(99);
    expect(world.begun).toBe(0);
    world.grow(100);
    expect([world.begun, world.delays]).toEqual([1, []]);
  });

  it('begins one that became due during the last one, although no entry follows', () => {
    const world = new World(0);
    world.logBytes = 100;
    world.check();
    expect(world.begun).toBe(1);
  });

  it('waits as long as those before it are likely to write, once', () => {
    const world = new World(2);
    world.grow(100);
    world.grow(110);
    expect([world.begun, world.delays]).toEqual([0, [2000]]);
    world.clock.turn();
    expect(world.begun).toBe(1);
    world.grow(100);
    expect(world.delays).toEqual([2000, 2000]);
  });

  it('waits no longer when the log grows by half of what is written', () => {
    const world = new World(1);
    world.grow(100);
    world.grow(99 + stateBytes / 2);
    expect(world.begun).toBe(0);
    world.grow(100 + stateBytes / 2);
    expect([world.begun, world.isOverdue]).toEqual([1, false]);
    world.clock.turn();
    expect(world.begun).toBe(1);
  });

  it('does not wait if the log is that long already, as after a restart', () => {
    const world = new World(2);
    world.grow(100 + stateBytes / 2);
    expect([world.begun, world.delays, world.isOverdue]).toEqual([1, [], true]);
  });

  it('does not begin after a stop', () => {
    const world = new World(1);
    world.grow(100);
    world.turn.stop();
    world.clock.turn();
    expect(world.begun).toBe(0);
  });

  it('begins early if the log has hardly grown for long enough, and only once', () => {
    const world = new World(0);
    const checks = Math.ceil(
      stateBytes / nodeLimits.quietSnapshotBytesPerMs / nodeLimits.quietCheckMs,
    );
    world.grow(50);
    world.check();
    for (let at = 1; at < checks; at++) world.check();
    expect(world.begun).toBe(0);
    world.grow(60);
    world.check();
    expect(world.begun).toBe(1);
    for (let at = 0; at < 2 * checks; at++) world.check();
    expect(world.begun).toBe(1);
  });

  it('does not begin early while clients write, nor for a short log', () => {
    const world = new World(0);
    for (let bytes = 1; bytes < 100; bytes += 13) {
      world.grow(bytes);
      world.check();
    }
    expect(world.begun).toBe(0);
    world.grow(12);
    for (let at = 0; at < 100; at++) world.check();
    expect(world.begun).toBe(0);
  });
});

it('replaces a snapshot when the state has shrunk, however short the log is', () => {
  const world = new World(0);
  world.grow(1);
  world.check();
  expect(world.begun).toBe(0);
  world.hasShrunk = true;
  world.check();
  expect(world.begun).toBe(1);
  // Without a new entry there is no index for another snapshot.
  world.check();
  expect(world.begun).toBe(1);
});
