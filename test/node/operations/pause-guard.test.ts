import { describe, expect, it } from 'vitest';
import type { RaftDriver } from '../../../src/node/consensus/raft-driver.js';
import { PauseGuard } from '../../../src/node/operations/pause-guard.js';
import { argsOf, specOf } from '../../statemachine/words.js';
import { FakeClock } from '../fake-clock.js';
import { leaderGroup } from '../leader-group.js';
import { plainOrigin } from '../plain-origin.js';

const set = specOf('set');
const get = specOf('get');

const tickMs = 10;

class World {
  readonly clock = new FakeClock();
  /** Same as RaftCore.answeredAgeTicks. */
  answeredTicks = 3;
  releases = 0;
  readonly pause = new PauseGuard({
    clock: this.clock,
    pauseMs: 500,
    answeredTicks: () => this.answeredTicks,
    onSure: () => this.releases++,
  });

  tick(): void {
    this.clock.pass(tickMs);
    this.pause.tick();
    this.clock.turn();
  }
}

describe('a leader that was stopped', () => {
  it('is unsure until a majority has answered what it sent afterwards', () => {
    const world = new World();
    world.tick();
    expect(world.pause.isUnsure).toBe(false);
    world.clock.turn();
    world.clock.pass(500);
    expect(world.pause.isUnsure).toBe(true);
    // No ticks were counted in the meantime, so that answer is from before the pause.
    for (let ticks = 1; ticks <= 3; ticks++) world.tick();
    expect([world.pause.isUnsure, world.releases]).toEqual([true, 0]);
    world.tick();
    expect([world.pause.isUnsure, world.releases]).toEqual([false, 1]);
  });

  it('is sure after a short pause, and in another term', () => {
    const world = new World();
    world.tick();
    world.clock.pass(490);
    expect(world.pause.isUnsure).toBe(false);
    world.clock.turn();
    world.clock.pass(500);
    expect(world.pause.isUnsure).toBe(true);
    world.pause.clear();
    world.tick();
    expect(world.pause.isUnsure).toBe(true);
    world.pause.clear();
    expect(world.pause.isUnsure).toBe(false);
  });

  it('lets writes and reads wait', () => {
    const clock = new FakeClock();
    const logged = { ok: true, index: 1, term: 1 } as const;
    const { group } = leaderGroup(clock, () => logged, 'linearizable', { askRound: () => {} });
    const refusals = () => [
      group.write(plainOrigin(), set, argsOf('SET', 'k', 'v')),
      group.read(plainOrigin(), get, argsOf('GET', 'k')),
    ];
    expect(refusals()).toEqual([null, null]);
    clock.turn();
    clock.pass(600);
    expect(refusals()).toEqual(['changing-leader', 'changing-leader']);
  });
});

it('a node that is not connected to the leader yet lets what it would send there wait', () => {
  const { group, consensus } = leaderGroup(new FakeClock(), () => ({
    ok: true,
    index: 1,
    term: 1,
  }));
  consensus.driver = { core: { role: 'follower', leader: 'n2' } } as unknown as RaftDriver;
  const origin = { ...plainOrigin(), forwardsToLeader: () => true };
  expect(group.write(origin, set, argsOf('SET', 'k', 'v'))).toBe('no-leader');
});
