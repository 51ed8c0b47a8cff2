import fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { SummaryRing } from '../../../src/node/verify/summary-ring.js';
import { useLimits } from '../../harness/sim/profile.js';

it('sums the part of any range that it still has, wherever it started', () => {
  const capacity = 8;
  onTestFinished(useLimits({ entrySummariesMax: capacity }));
  const index = fc.nat(40);
  const summaries = fc.array(fc.integer(), { maxLength: 20 });
  fc.assert(
    fc.property(summaries, index, summaries, index, index, (old, start, added, from, to) => {
      const ring = new SummaryRing();
      for (const summary of old) ring.add(summary);
      ring.restart(start);
      for (const summary of added) ring.add(summary);
      const end = start + added.length;
      const after = Math.max(from, start, end - capacity + 1);
      const through = Math.min(to, end);
      const wanted = added.slice(after - start, through - start);
      const sum = after < through ? wanted.reduce((all, each) => (all + each) | 0, 0) : null;
      expect(ring.summarize({ after: from, through: to })).toEqual({ after, through, sum });
    }),
  );
});
