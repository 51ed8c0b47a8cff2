/** A command for each selection of the table of rates. */
import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { newReport, writeChart, writeJson } from '../../lib/results/report.js';
import { measureRow, printRow, type RunOptions } from './runner.js';
import { type Row, selections, titleOf } from './table.js';

interface Options extends RunOptions {
  readonly only: readonly string[];
  readonly json?: string;
  readonly chart?: string;
}

async function run(all: readonly Row[], options: Options, command: Command): Promise<void> {
  const { only, json, chart, rounds, seconds } = options;
  if (!(rounds >= 1 && seconds > 0)) command.error('--rounds and --seconds need positive numbers');
  const chosen = all.filter((row) => only.some((text) => titleOf(row).includes(text)));
  if (chosen.length === 0) command.error(`The rows are:\n${all.map(titleOf).join('\n')}`);
  const report = newReport({ rounds, seconds });
  const { cores, model, node } = report.machine;
  console.log(`${cores} cores, ${model}, Node ${node}; ${rounds} rounds of ${seconds} s`);
  for (const row of chosen) {
    const { rows, ratios } = printRow(row, await measureRow(row, options));
    report.rows.push(...rows);
    report.ratios.push(...ratios);
  }
  if (json !== undefined) writeJson(json, report);
  if (chart !== undefined) writeChart(chart, report);
}

export function addRatesCommands(program: Command): void {
  const baseline = new Option(
    '--baseline <dist>',
    'another build (its `dist`, with node_modules above)',
  ).argParser((folder) => resolve(folder));
  for (const [name, { about, rows }] of Object.entries(selections)) {
    program
      .command(name, { isDefault: name === 'loads' })
      .description(about)
      .option('--only <text...>', 'rows whose title contains one of these texts', [''])
      .option('--rounds <n>', 'turns; figures are medians', Number, 7)
      .option('--seconds <n>', 'length of each', Number, 2)
      .option(
        '--warm-up <n>',
        'seconds of full load before a node is measured (default: 4)',
        Number,
      )
      .addOption(new Option('--quick', 'short rounds').implies({ rounds: 5, seconds: 0.6 }))
      .addOption(baseline)
      .option('--deadline', "put this build's keys under a relayed prefix")
      .option('--at-once', 'at a fixed rate, load all servers at the same time')
      .option('--counts', 'count what each process of Node.js does for a command (Linux)')
      .option('--json <file>', 'write all figures')
      .option('--chart <file>', 'write the ratios as SVG')
      .action((options: Options, command: Command) => run(rows, options, command));
  }
}
