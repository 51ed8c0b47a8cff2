import { expect, it } from 'vitest';
import { MachineUsage } from '../../../src/server/metrics/machine-usage.js';

it('warns once for each period in which the disk space is unavailable', async () => {
  const space = { freeBytes: 1, totalBytes: 2 };
  let isBroken = false;
  const warnings: unknown[] = [];
  const usage = new MachineUsage(
    () => (isBroken ? Promise.reject(new Error('EIO')) : Promise.resolve(space)),
    (fields) => warnings.push(fields.error),
  );

  const seen = [];
  for (const [step, fails] of [false, true, true, false, true].entries()) {
    isBroken = fails;
    usage.sample(step * 10_000);
    await Promise.resolve();
    seen.push([usage.disk, warnings.length]);
  }

  expect(seen).toEqual([
    [space, 0],
    [null, 1],
    [null, 1],
    [space, 1],
    [null, 2],
  ]);
  expect(warnings).toEqual(['Error: EIO', 'Error: EIO']);
});
