/** Implements `npm run test:release`, which runs all tests outside `vm/` and records results. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import path from 'node:path';
import { program } from 'commander';
import { type Reporter, startVitest, type TestModule } from 'vitest/node';
import { leftOutReporter } from './left-out.js';
import { Results } from './results.js';
import { readTests, selectFiles, tiersOf } from './tiers.js';

const installs = '.ci/install.mjs';
const sources = readTests('.');
const results = new Results('node_modules/.cache/tgcache/test-results.json');
const git = (...words: string[]) => execFileSync('git', words, { maxBuffer: 1 << 28 });
const code = createHash('sha1')
  .update(git('rev-parse', 'HEAD'))
  .update(git('diff', 'HEAD'))
  .digest('hex');

/** Vitest prints errors only at the end of the run, which may be hours away or never come. */
function printErrors(module: TestModule): void {
  const errors = [
    ...[module, ...module.children.allSuites()].flatMap((suite) => suite.errors()),
    ...[...module.children.allTests('failed')].flatMap((test) => test.result().errors ?? []),
  ];
  for (const { message, stack, diff } of errors) console.log(`${stack ?? message}\n${diff ?? ''}`);
}

async function runTests(files: readonly string[]): Promise<void> {
  const recorder: Reporter = {
    onTestModuleEnd(module) {
      const { collectDuration, duration } = module.diagnostic();
      const seconds = (collectDuration + duration) / 1000;
      // Ctrl-C skips the remaining tests of a file.
      const hasPassed = module.ok() && !isCancelled;
      results.record(path.relative('.', module.moduleId), { hasPassed, seconds, code });
      printErrors(module);
    },
    onInit: (vitest) =>
      void vitest.onCancel(() => {
        isCancelled = true;
      }),
    onTestRunEnd(_, uncaught) {
      for (const { VITEST_TEST_PATH: file } of uncaught) {
        results.reset(typeof file === 'string' ? [path.relative('.', file)] : files);
      }
    },
  };
  let isCancelled = false;
  process.env.TESTS = 'release';
  const reporters = ['default', recorder, leftOutReporter('.', sources)];
  await startVitest('test', [...files], { run: true, maxWorkers: 2, reporters });
}

function runInstalls(): void {
  const fromMs = performance.now();
  const { status } = spawnSync(process.execPath, [installs, '--all'], { stdio: 'inherit' });
  const seconds = (performance.now() - fromMs) / 1000;
  results.record(installs, { hasPassed: status === 0, seconds, code });
}

function printDurations(files: readonly string[]): void {
  const rows = Object.entries(results.byFile).filter(([file]) => files.includes(file));
  if (rows.length === 0) program.error('No durations are recorded yet: run these tests first');
  for (const [file, { seconds }] of rows.sort(([, a], [, b]) => b.seconds - a.seconds)) {
    const tier = file === installs ? 'release' : tiersOf(file, sources.get(file)!)[0]!;
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${tier.padEnd(7)}  ${file}`);
  }
}

async function run(places: string[], options: { resume?: true; durations?: true }): Promise<void> {
  const known = [...sources].filter(([file, text]) => !tiersOf(file, text).includes('vm'));
  const files = selectFiles([...known.map(([file]) => file), installs], places);
  if (options.durations) return printDurations(files);
  if (!options.resume) results.reset(files);
  if (results.unpassed(files).includes(installs)) runInstalls();
  const tests = results.unpassed(files).filter((file) => file !== installs);
  if (tests.length > 0) await runTests(tests);
  const left = results.unpassed(files);
  console.log(`${files.length - left.length} of ${files.length} files have passed.`);
  const earlier = files.filter(
    (file) => !left.includes(file) && results.byFile[file]!.code !== code,
  );
  if (earlier.length > 0) console.log(`${earlier.length} of them ran before the code was changed.`);
  if (left.length > 0) program.error(`Add --resume to run only these:\n${left.join('\n')}`);
}

await program
  .name('npm run test:release --')
  .argument('[PLACE...]', 'folders or files, such as storage or test/system/web (default: all)')
  .option('--resume', 'leave out the files that have passed')
  .option('--durations', 'run nothing, and list how long each file took in its last run')
  .action(run)
  .parseAsync()
  .catch((error: Error) => program.error(error.message));
