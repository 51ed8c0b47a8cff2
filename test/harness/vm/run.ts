/** Implements `npm run test:vm`, which builds the guest and runs the tests in test/vm. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { program } from 'commander';
import { needs } from '../processes/tools.js';
import { readTests } from '../tiers/tiers.js';
import { networkSetup } from './guest.js';
import { buildImages } from './images.js';

const files = [...readTests('.').keys()].filter((file) => file.startsWith('test/vm/'));
const parts = new Map(files.map((file) => [path.basename(file, '.test.ts'), file]));
const names = [...parts.keys()].join(', ');

function run(wanted: string[]): void {
  const selected = wanted.map(
    (part) => parts.get(part) ?? program.error(`There is no part '${part}'. Choose from ${names}.`),
  );
  needs('root', 'ip', 'a virtual machine', 'mmdebstrap', 'ssh', 'kubernetes');
  buildImages();
  // The tests and the guest can only reach each other, and all their processes end with the run.
  const namespaces = ['--net', '--pid', '--fork', '--mount-proc', '--kill-child'];
  // The shell stays, because the first process has to reap the orphans.
  const shell = ['sh', '-ec', `${networkSetup}; "$@"; exit`, '-'];
  const vitest = [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', '--project=vm'];
  vitest.push('--reporter=verbose');
  const { status } = spawnSync('unshare', [...namespaces, ...shell, ...vitest, ...selected], {
    stdio: 'inherit',
    env: { ...process.env, TESTS: 'vm' },
  });
  process.exitCode = status ?? 1;
}

await program
  .name('npm run test:vm --')
  .argument('[PART...]', `${names} (default: all)`)
  .action(run)
  .parseAsync()
  .catch((error: Error) => program.error(error.message));
