/** Bugs of time, which show only in runs of minutes (ttl-clocks.ts) or days (outages.ts). */

import { WallCorrection } from '../../../../src/node/consensus/wall-correction.js';
import { ClockStarter } from '../../../../src/node/time/clock-starter.js';
import { LogClock } from '../../../../src/node/time/log-clock.js';
import { WallClocks } from '../../../../src/node/time/wall-clocks.js';
import { ExpirySchedule } from '../../../../src/statemachine/keyspace/expiry-schedule.js';
import { SimClock } from '../sim-clock.js';
import { type Inside, type Plant, replace } from './plant.js';

const nothing = () => () => {};

export const clockBugs = {
  'wall clock never corrected': replace(WallCorrection, 'check', nothing),
  "the leader's own wall clock counts": replace(
    WallClocks,
    'find',
    () =>
      function (this: Inside) {
        const { clock } = this.options;
        return clock.wallMs() - clock.elapsedMs();
      },
  ),
  'a correction moves no deadline': replace(
    ExpirySchedule,
    'correctWall',
    () =>
      function (this: Inside, aheadMs: number) {
        this.state.header.nums[7] = aheadMs;
      },
  ),
  'suspended time does not count': replace(
    SimClock,
    'elapsedMs',
    () =>
      function (this: Inside) {
        return this.monotonicMs();
      },
  ),
  'the log follows the wall clock': replace(
    LogClock,
    'now',
    () =>
      function (this: Inside) {
        return Math.floor(this.wall() ?? 0);
      },
  ),
  'a leader waits for no clock': replace(ClockStarter, 'mayLead', () => () => true),
} satisfies Record<string, Plant>;
