/** The command `jepsen-lite run`: its arguments and exit code. */

import { writeFileSync } from 'node:fs';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { endOnSignals } from '../test/harness/processes/shared/runner.js';
import { nemeses, workloadNames } from './catalog.js';
import { above0 } from './check-command.js';
import type { Network } from './rig.js';
import { exitCodeOf, Run } from './run.js';
import { reportAsJson } from './statistics.js';

/** The arguments that `soak` also accepts. */
export interface Choices {
  readonly minutes?: number;
  readonly rounds?: number;
  readonly workload: readonly string[];
  readonly nemesis: readonly string[];
}

interface Options extends Choices {
  readonly nodes: readonly number[];
  readonly network: readonly Network[];
  readonly seed: number;
  readonly patient?: true;
  readonly dir?: string;
  readonly json?: string;
}

const networks: readonly Network[] = ['relays', 'namespaces'];
const nemesisNames = nemeses.map(({ name }) => name);
const seedMax = 2 ** 31;

const minutesUsual = 5;

export function choiceOptions(): Option[] {
  const workloads = new Option('--workload <NAME,..|all>', workloadNames.join(' '));
  const harms = new Option('--nemesis <NAME,..|all>', nemesisNames.join(' '));
  return [
    new Option('--rounds <N>', 'end after this number of phases instead of a time').argParser(
      above0,
    ),
    workloads.argParser(among(workloadNames)).default([...workloadNames]),
    harms.argParser(among(nemesisNames)).default(nemesisNames),
  ];
}

/** Converts the arguments to the options of Run. */
export function chosen({ minutes, rounds, workload, nemesis }: Choices, minutesUsual: number) {
  return {
    minutes: minutes ?? (rounds === undefined ? minutesUsual : Number.POSITIVE_INFINITY),
    rounds: rounds ?? Number.POSITIVE_INFINITY,
    workloads: workload,
    nemeses: nemeses.filter(({ name }) => nemesis.includes(name)),
  };
}

export function addRunCommand(program: Command): void {
  const command = program
    .command('run')
    .description('inject faults into a real cluster, and check what its clients saw')
    .option('--nodes <N,..>', 'nodes of the clusters, in turn', sizes, [3])
    .option('--minutes <M>', `no phase begins after this time (default: ${minutesUsual})`, above0)
    .option('--network <NAME,..>', 'relays, namespaces, or both in turn', among(networks), networks)
    .option('--seed <N>', 'order and choices of the nemeses', above0, 1 + (Date.now() % seedMax))
    .option('--patient', 'print durations without checking them')
    .option('--dir <OUT>', 'keep all histories there')
    .option('--json <FILE>', 'write the statistics of each nemesis to this file')
    .action(async (options: Options) => {
      process.exitCode = await runWith(options);
    });
  for (const option of choiceOptions()) command.addOption(option);
}

async function runWith(options: Options): Promise<number> {
  const { nodes, network, seed, dir = null } = options;
  // Turn SIGINT and SIGTERM into a normal exit, so that the cleanup still runs.
  endOnSignals();
  const say = (line: string) => console.log(line);
  const what = { ...chosen(options, minutesUsual), nodes, networks: network };
  const run = new Run({ ...what, seed, judgesTimes: options.patient !== true, dir, say });
  const report = await run.execute();
  if (options.json !== undefined) writeFileSync(options.json, reportAsJson(report));
  return exitCodeOf(report);
}

function sizes(text: string): number[] {
  const values = text.split(',').map(Number);
  if (values.every((value) => value === 3 || value === 5)) return values;
  throw new InvalidArgumentError('It must be 3, 5, or both.');
}

function among<T extends string>(known: readonly T[]): (text: string) => readonly T[] {
  return (text) => {
    if (text === 'all') return known;
    const names = text.split(',');
    const unknown = names.find((name) => !known.includes(name as T));
    if (unknown === undefined) return known.filter((name) => names.includes(name));
    throw new InvalidArgumentError(`'${unknown}' is none of ${known.join(', ')}.`);
  };
}
