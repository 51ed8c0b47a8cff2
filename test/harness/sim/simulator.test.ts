/**
 * Tests of the simulator itself: the result of a run depends only on its seed, and a run can fail.
 */
import { afterEach, describe, expect, it } from 'vitest';
import { ElectionTimer } from '../../../src/raft/election-timer.js';
import { forbidRealTime } from './guard.js';
import { bugs } from './planted/bugs.js';
import { replace } from './planted/plant.js';
import { type Profile, profileOf } from './profile.js';
import { shrink } from './shrink.js';
import { simulate } from './simulation.js';
import { judge } from './verdict.js';

describe('a run', { tags: 'release' }, () => {
  it('has another trace without one of its faults, and the same profile', {
    tags: 'release',
  }, async () => {
    const { faults } = profileOf(3);
    const { number, atMs } = faults[0]!;
    const change = (profile: Profile) => ({ ...profile, workloads: [], faultsMs: atMs + 1 });
    const whole = await simulate(3, { change });
    const less = await simulate(3, { change, without: new Set([number]) });
    expect(less.trace).not.toBe(whole.trace);
    expect(profileOf(3).faults).toEqual(faults);
  });
});

describe('the guard', () => {
  let restore = () => {};
  afterEach(() => restore());

  it('makes clocks, timers and random numbers throw, and restores them', () => {
    restore = forbidRealTime();
    const forbidden = [
      () => Date.now(),
      () => new Date(),
      () => performance.now(),
      () => process.hrtime(),
      () => process.hrtime.bigint(),
      () => Math.random(),
      () => setTimeout(() => {}, 1),
      () => setInterval(() => {}, 1),
      () => setImmediate(() => {}),
    ];
    const caught = forbidden.map((use) => {
      try {
        use();
        return 'nothing';
      } catch (error) {
        return String(error);
      }
    });
    restore();
    for (const text of caught) expect(text).toContain('was used inside a simulation');
    expect(new Date(5).getTime()).toBe(5);
    expect(Date.now()).toBeGreaterThan(0);
    expect(Math.random()).toBeLessThan(1);
  });

  it('is removed after a simulation, also if that failed', async () => {
    const { now } = Date;
    const remove = bugs['vote not synced']();
    await expect(simulate(1)).rejects.toThrow();
    remove();
    expect(Date.now).toBe(now);
  });
});

describe('a failure', () => {
  it('is reported in one line, without the faults that it does not need', async () => {
    const remove = bugs['vote not synced']();
    try {
      const verdict = await judge(1);
      expect(verdict.ok).toBe(false);
      if (verdict.ok) return;
      expect(verdict.failure.checker).toBe('durable vote');
      expect(verdict.failure.command).toMatch(/^node dist\/test\/harness\/sim\/run.js --seed 1\b/);
      // This bug shows without any fault.
      expect((await shrink(1)).size).toBe(profileOf(1).faults.length);
    } finally {
      remove();
    }
  });

  it('is found if no leader is ever elected (liveness)', { tags: 'release' }, async () => {
    const remove = replace(ElectionTimer, 'expired', () => () => false)();
    try {
      await expect(simulate(1)).rejects.toThrow('liveness');
    } finally {
      remove();
    }
  });
});
