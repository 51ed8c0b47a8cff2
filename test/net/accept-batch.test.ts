import { expect, it } from 'vitest';
import { AcceptBatch } from '../../src/net/accept-batch.js';

it.each([
  [1, 0, 999, [1]],
  [10, 0, 999, [1, 9]],
  [140, 0, 999, [1, 64, 64, 11]],
  [8, 50, 999, [1, 3, 3, 1]],
  [3, 0, 0, [1, 1, 1]],
])(
  '%i connections in iterations of %i ms with space for %i pass as %j',
  (count, ms, free, expected) => {
    const due: (() => void)[] = [];
    const passed = new Array(count + 1).fill(0);
    let iteration = 0;
    const clock = { monotonicMs: () => iteration * ms, nextIteration: due.push.bind(due) };
    const batch = new AcceptBatch({ clock, capacity: () => free }, () => passed[iteration]++);
    for (; iteration <= count; iteration++) {
      if (iteration < count) batch.add(iteration);
      for (const run of due.splice(0)) run();
    }
    expect([passed.filter((size) => size > 0), due]).toEqual([expected, []]);
  },
);
