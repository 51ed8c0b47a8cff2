/**
 * `npm run queues`: the workers of several libraries run jobs on three nodes while the leader moves
 * and is killed, and while all nodes restart one by one. It prints how many acknowledged jobs were
 * lost or ran twice, and ends with exit code 1 if one was lost, or if a worker has ended and
 * libraries.ts gives no reason for that. Before that, each library runs with a full memory, with
 * the settings that the manual advises and with its prefixes (full-memory.ts).
 *
 * Packages for Node.js and Python are installed into a temporary folder, which later runs use
 * again. A library for another language fails if it is not installed.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Command } from 'commander';
import { endOnSignals } from '../../processes/shared/runner.js';
import { type Protection, protections, runWithFullMemory } from './full-memory.js';
import { install, usualFolder } from './install.js';
import { libraries, type QueueLibrary } from './libraries.js';
import { type QueueOptions, type QueueResult, runQueue } from './queue-run.js';

const program = new Command('queues')
  .option('--jobs <N>', 'the least number of jobs for each library', Number, 10_000)
  .option('--only <NAMES>', `some of ${libraries.map(({ name }) => name).join(',')}`)
  .option('--full-memory <NAMES>', `only fill the memory, with some of ${Object.keys(protections)}`)
  .option('--direct', 'connect each worker to one node, not to a proxy that finds one that runs')
  .option('--tls', 'connect to the nodes with TLS')
  .option('--kill-worker', 'also kill a worker while it runs a job: takes up to three minutes')
  .option('--packages <DIR>', 'the folder for packages', usualFolder)
  .parse();
const { jobs, only, fullMemory, direct, tls, killWorker, packages } = program.opts<{
  jobs: number;
  only?: string;
  fullMemory?: string;
  direct?: true;
  tls?: true;
  killWorker?: true;
  packages: string;
}>();
const names = only?.split(',') ?? libraries.map(({ name }) => name);
const unknown = names.find((name) => !libraries.some((library) => library.name === name));
if (unknown !== undefined) program.error(`--only: there is no library '${unknown}'`);
const tried = (fullMemory?.split(',') ?? ['default', 'prefixes']) as Protection[];
const wrong = tried.find((name) => !Object.hasOwn(protections, name));
if (wrong !== undefined) program.error(`--full-memory: there is no '${wrong}'`);
if (!(jobs > 0)) program.error('--jobs must be a positive number');

function tell(name: string, result: QueueResult): void {
  const { acknowledged, lost, ranTwice, refused, endedWorkers, isRepeating } = result;
  console.log(
    `${name}: ${acknowledged} acknowledged jobs, ${lost.length} lost, ${ranTwice} ran twice, ` +
      `${endedWorkers} workers ended`,
  );
  if (result.survivesWorker !== null) {
    const then = result.survivesWorker ? 'was run by another one' : 'was not run again soon';
    console.log(`  the job of a killed worker ${then}`);
  }
  if (!isRepeating) console.log('  repeated jobs have stopped');
  if (lost.length > 0) console.log(`  lost: ${lost.slice(0, 10).join(' ')}`);
  for (const [error, count] of refused) console.log(`  not acknowledged, ${count} times: ${error}`);
}

type Places = Pick<QueueOptions, 'home' | 'dir'>;

/** Returns false if something was wrong. */
async function tryFullMemory(
  library: QueueLibrary,
  protection: Protection,
  places: Places,
): Promise<boolean> {
  const result = await runWithFullMemory(library, protection, places);
  const { acknowledged, lost, ranTwice, unknownKeys, evicted } = result;
  console.log(
    `${library.name}, full memory, ${protection}: ${acknowledged} acknowledged jobs, ` +
      `${lost.length} lost, ${ranTwice} ran twice`,
  );
  const list = (what: string, keys: readonly string[]) => {
    if (keys.length > 0) console.log(`  ${keys.length} ${what}: ${keys.slice(0, 5).join(' ')}`);
  };
  list('keys were evicted', evicted);
  list('keys have none of its prefixes', unknownKeys);
  if (protection === 'default' && evicted.length > 0) return false;
  return lost.length === 0 && ranTwice === 0 && unknownKeys.length === 0;
}

/** Returns false if something was wrong. */
async function tryFaults(library: QueueLibrary, { home, dir }: Places): Promise<boolean> {
  const { name, endsBecause } = library;
  const killsWorker = killWorker === true && library.isBroadcast !== true;
  const options = { jobs, killsWorker, isDirect: direct === true, hasTls: tls === true, home, dir };
  const result = await runQueue(library, options);
  tell(name, result);
  const { lost, endedWorkers, isRepeating } = result;
  if (endedWorkers > 0) console.log(`  ${endsBecause ?? 'no worker of this library may end'}`);
  const hasWorkers = endedWorkers === 0 || endsBecause !== undefined;
  return lost.length === 0 && hasWorkers && isRepeating;
}

/** Runs a check in a new folder, which stays if the check fails. */
async function check(
  library: QueueLibrary,
  run: (places: Places) => Promise<boolean>,
): Promise<void> {
  const dir = mkdtempSync(path.join(tmpdir(), `tgcache-${library.name}-`));
  try {
    if (await run({ home: install(library, packages), dir }))
      return rmSync(dir, { recursive: true });
  } catch (error) {
    console.log(`${library.name}: ${error}`);
  }
  console.log(`  logs: ${dir}`);
  process.exitCode = 1;
}

endOnSignals();
for (const library of libraries.filter(({ name }) => names.includes(name))) {
  for (const protection of tried) {
    await check(library, (places) => tryFullMemory(library, protection, places));
  }
  if (fullMemory === undefined) await check(library, (places) => tryFaults(library, places));
}
process.exit();
