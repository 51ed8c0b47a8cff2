/**
 * The soak test, `npm run soak -- --minutes N`. It runs jepsen-lite on three-node and five-node
 * clusters. In parallel, it runs the simulator and compares generated scripts and commands with
 * redis-server. It then prints what was covered and runs the long tests, unless `--no-tests` is
 * given. With `--rounds N`, only jepsen-lite runs.
 *
 * The exit codes are the same as for `jepsen-lite run`. A failing seed or test also counts as a
 * violation.
 */

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import os from 'node:os';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { compiled } from '../test/harness/processes/shared/compiled.js';
import { endOnSignals } from '../test/harness/processes/shared/runner.js';
import { above0 } from './check-command.js';
import { exitCodeOf, Run } from './run.js';
import { type Choices, choiceOptions, chosen } from './run-command.js';
import { runSideProgram } from './side-program.js';
import { reportAsJson } from './statistics.js';

interface Options extends Choices {
  readonly seed: number;
  readonly workers: number;
  readonly patient?: true;
  readonly dir?: string;
  readonly json?: string;
  readonly tests: boolean;
}

/**
 * The default number of simulator processes. Half of the cores are left for jepsen-lite's nodes,
 * which must answer in time.
 */
const workersUsual = Math.max(1, os.availableParallelism() >> 1);
const say = (line: string) => console.log(line);

const minutesUsual = 60;
const program = new Command('soak')
  .option('--minutes <N>', `how long (default: ${minutesUsual})`, above0)
  .option('--seed <N>', 'first seed of the simulator; choices of the nemeses', above0, 1)
  .option('--workers <N>', 'processes of the simulator', above0, workersUsual)
  .option('--patient', 'print durations without checking them')
  .option('--no-tests', 'leave out test/system and the long form of the other tests')
  .option('--dir <OUT>', 'keep all histories there')
  .option('--json <FILE>', 'write the statistics of each nemesis to this file');
for (const option of choiceOptions()) program.addOption(option);
program.parse();

/**
 * Runs test/system, followed by the full size of every other test that has one, and returns whether
 * all have passed. Some need an idle machine, so nothing else runs meanwhile.
 */
function runLongTests(): boolean {
  const cwd = fileURLToPath(new URL('../../', import.meta.url));
  const releaseCheck = compiled('test/harness/tiers/release.js');
  const runs = ['test/system', '--full-size'].map((selection) =>
    spawnSync(process.execPath, [releaseCheck, selection], { cwd, stdio: 'inherit' }),
  );
  return runs.every(({ status }) => status === 0);
}

async function soak(options: Options): Promise<0 | 1 | 2> {
  const { seed, workers, patient, dir = null, json } = options;
  const networks = ['relays', 'namespaces'] as const;
  const what = { ...chosen(options, minutesUsual), nodes: [3, 5], networks };
  const run = new Run({ ...what, seed, judgesTimes: patient !== true, dir, say });
  const seeds = { minutes: what.minutes, 'first-seed': seed };
  const simulator = { ...seeds, workers, json: true };
  const programs = [
    { name: 'simulator', file: 'test/harness/sim/soak.js', flags: simulator },
    ...['links', 'queues', 'shards'].map((name) => ({
      name,
      file: 'test/harness/sim/soak.js',
      flags: { ...simulator, workers: 1, [name]: true },
    })),
    {
      name: 'shared users',
      file: 'test/harness/sim/soak.js',
      flags: { ...simulator, workers: 1, shards: true, shared: true },
    },
    { name: 'scripts', file: 'test/harness/conformance/generated-soak.js', flags: seeds },
    {
      name: 'streams',
      file: 'test/harness/conformance/generated-soak.js',
      flags: { ...seeds, streams: true },
    },
  ];
  const [report, ...others] = await Promise.all([
    run.execute(),
    ...(options.rounds === undefined ? programs.map((each) => runSideProgram(each, say)) : []),
  ]);
  if (json !== undefined) writeFileSync(json, reportAsJson(report));
  for (const { name, covered } of others) {
    const counts = Object.entries(covered).map(([what, count]) => `${Math.round(count)} ${what}`);
    say(`${name}: ${counts.join(', ')}`);
  }
  const haveTestsFailed = options.tests && options.rounds === undefined && !runLongTests();
  return haveTestsFailed || others.some(({ hasFailures }) => hasFailures) ? 1 : exitCodeOf(report);
}

// Turn SIGINT and SIGTERM into a normal exit, so that the cleanup handlers run.
endOnSignals();
process.exitCode = await soak(program.opts<Options>());
