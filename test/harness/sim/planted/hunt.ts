/**
 * `node dist/test/harness/sim/planted/hunt.js [--only TEXT] [--seeds 20]` prints how many seeds
 * find each planted bug, and by which checks. `--only` selects bugs by a part of their name or of
 * their aim.
 */
import { parseArgs } from 'node:util';
import { aimAt, bugNames, findWith } from './bugs.js';

const { values } = parseArgs({
  options: {
    only: { type: 'string', multiple: true, default: [''] },
    seeds: { type: 'string', default: '20' },
  },
});
process.on('unhandledRejection', (error) => {
  throw error;
});
const seeds = Number(values.seeds);
console.log(
  '| bug | aim | seeds that find it | checks | ms for a seed |\n| --- | --- | --- | --- | --- |',
);
for (const name of bugNames) {
  if (!values.only.some((text) => name.includes(text) || aimAt[name].includes(text))) continue;
  const before = process.cpuUsage();
  const checks: string[] = [];
  for (let seed = 1; seed <= seeds; seed++) {
    const check = await findWith(name, seed);
    if (check !== null) checks.push(check);
  }
  if (checks.length === 0) process.exitCode = 1;
  const { user, system } = process.cpuUsage(before);
  const ms = Math.round((user + system) / 1000 / seeds);
  const found = `${checks.length} of ${seeds} | ${[...new Set(checks)].join(', ')}`;
  console.log(`| ${name} | ${aimAt[name]} | ${found} | ${ms} |`);
}
