/**
 * `node dist/test/harness/sim/run.js --seed 7 [--without 3,5]
 * [--links | --queues | --outages | --budgets | --shards] [--leases]`: runs one seed, without some
 * of its faults; explains a failure and exits 1. soak.ts describes the options.
 */
import { parseArgs } from 'node:util';
import { SimFailure } from './failure.js';
import { simulatorFor } from './simulators.js';
import { assertMostlyDecided, checkedHistories } from './undecided.js';

function explain(seed: number, without: ReadonlySet<number>, error: unknown): void {
  console.log(error instanceof Error ? error.stack : String(error));
  if (error instanceof Error && error.cause instanceof Error) console.log(error.cause.stack);
  if (error instanceof SimFailure) console.log(error.details);
  const { faults, ...profile } = simulator.profileOf(seed);
  console.log(JSON.stringify(profile));
  for (const fault of faults) if (!without.has(fault.number)) console.log(JSON.stringify(fault));
}

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    without: { type: 'string', default: '' },
    links: { type: 'boolean', default: false },
    queues: { type: 'boolean', default: false },
    searches: { type: 'boolean', default: false },
    budgets: { type: 'boolean', default: false },
    outages: { type: 'boolean', default: false },
    shards: { type: 'boolean', default: false },
    full: { type: 'boolean', default: false },
    shared: { type: 'boolean', default: false },
    wrong: { type: 'boolean', default: false },
    liveness: { type: 'boolean', default: false },
    leases: { type: 'boolean', default: false },
  },
});
const simulator = simulatorFor(values);
const seed = Number(values.seed);
if (!(seed > 0)) throw new Error('--seed needs a number above 0');
const without = new Set(values.without.split(',').filter(Boolean).map(Number));
process.on('unhandledRejection', (error) => {
  throw error;
});
try {
  console.log(JSON.stringify(await simulator.run(seed, without)));
  assertMostlyDecided(checkedHistories);
} catch (error) {
  explain(seed, without, error);
  process.exitCode = 1;
}
