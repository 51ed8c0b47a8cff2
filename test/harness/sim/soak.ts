/**
 * `node dist/test/harness/sim/soak.js [--minutes N | --seconds N] [--seeds N] [--first-seed S]
 * [--workers K] [--links | --queues | --outages | --budgets | --shards] [--leases] [--json]`: runs
 * seeds from S on and prints what was covered. Exit code 1 when a seed failed, with a line for each
 * that repeats it. With --links it runs linked clusters, with --queues workers that wait for jobs,
 * with --outages restarts of all nodes, with --budgets clients that wait for memory, and with
 * --shards slots that move. --leases sets `lease-all`, and --full gives all seeds of --shards full
 * caches and restores. With --shared, the shards share their users. --liveness leaves a
 * minority sick for ever, and --wrong changes the state or a file of one node.
 */
import { parseArgs } from 'node:util';
import { endOnSignals } from '../processes/shared/runner.js';
import { runCampaign } from './campaign.js';
import { describe } from './covered.js';
import { simulatorFor } from './simulators.js';
import { assertMostlyDecided } from './undecided.js';

function positive(name: string, text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new Error(`--${name} needs a number above 0, not ${text}`);
  return value;
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string' },
      seconds: { type: 'string' },
      seeds: { type: 'string' },
      'first-seed': { type: 'string', default: '1' },
      workers: { type: 'string', default: '2' },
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
      json: { type: 'boolean', default: false },
    },
  });
  const { minutes, seconds, seeds, json } = values;
  const timed = minutes !== undefined || seconds !== undefined;
  const secondsAsked =
    minutes !== undefined
      ? 60 * positive('minutes', minutes)
      : positive('seconds', seconds ?? 'Infinity');
  const covered = await runCampaign({
    simulator: simulatorFor(values).option,
    firstSeed: positive('first-seed', values['first-seed']),
    seeds: positive('seeds', seeds ?? (timed ? 'Infinity' : '1000')),
    seconds: secondsAsked,
    workers: positive('workers', values.workers),
    onFailure: ({ command, what }) => console.log(`FAILED: ${command}  # ${what}`),
    onProgress: (totals) => console.error(`so far: ${describe(totals)}`),
  });
  const { totals, failures } = covered;
  if (json) console.log(JSON.stringify({ ...totals, failures }));
  else console.log(`${describe(totals)}, failures ${failures}`);
  if (failures > 0) process.exitCode = 1;
  assertMostlyDecided(totals);
}

endOnSignals();
await main();
