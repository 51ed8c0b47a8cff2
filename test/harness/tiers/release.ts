/** Implements `npm run test:release`, which runs all tests outside `vm/` and records results. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { program } from 'commander';
import { type Reporter, startVitest, type TestModule } from 'vitest/node';
import { CodeVersion } from './code-version.js';
import { leftOutReporter } from './left-out.js';
import { installScript, partNames, partOf, selectFiles } from './parts.js';
import { Results } from './results.js';
import { hasFullSize } from './test-sources.js';
import { readTests, tierOf } from './tiers.js';

interface Options {
  readonly fullSize?: true;
  readonly again?: true;
  readonly status?: true;
  readonly durations?: true;
}

/** The value of `TESTS`. Each has its own results. */
type Form = 'release' | 'full';

const sources = readTests('.');
const allFiles = [...[...sources.keys()].filter((file) => tierOf(file) !== 'vm'), installScript];

/** Opens the results, to be judged against the working tree as it is now. */
function openResults(form: Form): Results {
  const code = new CodeVersion('.');
  const versions = new Map(allFiles.map((file) => [file, code.of(file)]));
  const store = `node_modules/.cache/tgcache/${form}-results.json`;
  return new Results(store, (file) => versions.get(file)!);
}

/** Vitest prints errors only at the end of the run, which may be hours away or never come. */
function printErrors(module: TestModule): void {
  const errors = [
    ...[module, ...module.children.allSuites()].flatMap((suite) => suite.errors()),
    ...[...module.children.allTests('failed')].flatMap((test) => test.result().errors ?? []),
  ];
  for (const { message, stack, diff } of errors) console.log(`${stack ?? message}\n${diff ?? ''}`);
}

/** Returns false if the run was interrupted. */
async function runTests(files: readonly string[], results: Results): Promise<boolean> {
  let isCancelled = false;
  const recorder: Reporter = {
    onTestModuleEnd(module) {
      // Ctrl-C skips the file's remaining tests.
      if (isCancelled) return;
      const { collectDuration, duration } = module.diagnostic();
      const seconds = (collectDuration + duration) / 1000;
      results.record(path.relative('.', module.moduleId), module.ok(), seconds);
      printErrors(module);
    },
    onInit: (vitest) =>
      void vitest.onCancel(() => {
        isCancelled = true;
      }),
    onTestRunEnd(_, uncaught) {
      for (const { VITEST_TEST_PATH: file } of uncaught) {
        const suspects = typeof file === 'string' ? [path.relative('.', file)] : files;
        for (const suspect of suspects) results.record(suspect, false);
      }
    },
  };
  const reporters = ['default', recorder, leftOutReporter('.', sources)];
  // Vitest's filters match substrings, so relative paths could select further files.
  const filters = files.map((file) => path.resolve(file));
  await startVitest('test', filters, { run: true, reporters });
  return !isCancelled;
}

function runInstalls(results: Results): void {
  const startMs = performance.now();
  const { status } = spawnSync(process.execPath, [installScript, '--all'], { stdio: 'inherit' });
  results.record(installScript, status === 0, (performance.now() - startMs) / 1000);
}

async function runParts(files: readonly string[], results: Results): Promise<void> {
  for (const part of partNames) {
    const own = files.filter((file) => partOf(file) === part);
    if (own.length === 0) continue;
    const startMs = performance.now();
    if (own.includes(installScript)) runInstalls(results);
    const tests = own.filter((file) => file !== installScript);
    if (tests.length > 0 && !(await runTests(tests, results))) return;
    const minutes = ((performance.now() - startMs) / 60_000).toFixed(1);
    console.log(`Ran ${own.length} files of the part '${part}' in ${minutes} minutes.`);
  }
}

function printDurations(files: readonly string[], results: Results): void {
  const timed = files.filter((file) => results.secondsOf(file) !== undefined);
  if (timed.length === 0) program.error('No durations are recorded yet: run these tests first');
  for (const file of timed.sort((a, b) => results.secondsOf(b)! - results.secondsOf(a)!)) {
    console.log(`${results.secondsOf(file)!.toFixed(1).padStart(7)} s  ${file}`);
  }
}

/** Returns whether all these files have passed on the current code. */
function printStatus(files: readonly string[], results: Results): boolean {
  console.log('Files that have passed on the current code:');
  for (const part of partNames) {
    const own = files.filter((file) => partOf(file) === part);
    const passed = own.filter((file) => results.hasPassed(file));
    if (own.length > 0) console.log(`  ${part.padEnd(12)} ${passed.length} of ${own.length}`);
  }
  for (const file of files.filter((each) => results.wasRetried(each))) {
    console.log(`${file} passed only after it had failed on the same code. Find out why.`);
  }
  return files.every((file) => results.hasPassed(file));
}

async function run(names: string[], options: Options): Promise<void> {
  const { fullSize, again, status, durations } = options;
  const files = selectFiles(allFiles, names).filter((file) => !fullSize || hasFullSize('.', file));
  if (files.length === 0) program.error('None of these tests has a full size');
  const form = fullSize ? 'full' : 'release';
  process.env.TESTS = form;
  const results = openResults(form);
  if (durations) return printDurations(files, results);
  const due = files.filter((file) => again || !results.hasPassed(file));
  if (!status) await runParts(due, results);
  // The code may have been edited during the run.
  if (!printStatus(files, openResults(form))) process.exitCode = 1;
}

await program
  .name('npm run test:release --')
  .argument('[NAME...]', `directories, files, or the parts ${partNames.join(', ')} (default: all)`)
  .option('--full-size', 'run only the files that have a full size, at that size')
  .option('--again', 'also run the files that have already passed on the current code')
  .option('--status', 'run nothing, and show what has passed on the current code')
  .option('--durations', 'run nothing, and list how long each file took in its last run')
  .action(run)
  .parseAsync()
  .catch((error: Error) => program.error(error.message));
