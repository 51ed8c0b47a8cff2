/** The command line of the benchmark in which one client works a node hard. */
import type { Command } from 'commander';
import { runCases } from '../../lib/cases.js';
import { benchBurst, benchDelays, benchIdleWorkers, benchPatterns } from './fairness.js';

export function addFairnessCommands(program: Command): void {
  program
    .command('fairness')
    .description('what heavy subscribers, pipelines and idle workers cost other clients (Linux)')
    .option('--only <text>', 'patterns, delays, burst or workers', '')
    .option('--workload <text>', 'only the workloads of `delays` whose names contain this', '')
    .option('--build <dist>', 'measure another build instead of this one')
    .action(({ only, workload, build }: { only: string; workload: string; build?: string }) =>
      runCases(
        {
          patterns: () => benchPatterns(build),
          delays: () => benchDelays(build, workload),
          burst: () => benchBurst(build),
          workers: () => benchIdleWorkers(build),
        },
        only,
      ),
    );
}
