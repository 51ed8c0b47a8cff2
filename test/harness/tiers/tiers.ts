/** Says which command runs a test file first. test/README.md says when to run which. */
import { readdirSync } from 'node:fs';
import path from 'node:path';

/**
 * The system tests of the gate, by the boundary at which they use real programs. The gate may take
 * 25 minutes on two slow cores, so look up the duration of a file before you add it.
 */
const gate = {
  simulator: ['cluster/sim/seeds'],
  versionsOfNode: ['statemachine/determinism'],
  lastRelease: ['rolling', 'same-state', 'public-names'].map((name) => `cluster/upgrade/${name}`),
  disk: ['cmd/disk-troubles'],
  tls: ['cluster/clients/tls'],
  proxy: ['examples/haproxy'],
  stockClients: ['cluster/clients/collections'],
  browser: ['web/keys'],
  redis: ['server/differential', 'statemachine/redis-differential'],
  jepsenLite: ['jepsen-lite/round'],
};

export const gateFiles = Object.values(gate)
  .flat()
  .map((name) => `test/system/${name}.test.ts`);

/** The tiers are those of `npm test`, `npm run test:system` and `npm run test:release`. */
export function tierOf(file: string): 'quick' | 'system' | 'release' {
  if (gateFiles.includes(file)) return 'system';
  return /^test\/(system|soak)\//.test(file) ? 'release' : 'quick';
}

/** Returns the paths of all test files from `root`, which is the folder of the repository. */
export function listTestFiles(root: string): string[] {
  return readdirSync(path.join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(test|spec)\.\w+$/.test(name))
    .map((name) => `test/${name}`)
    .sort();
}

/**
 * Returns the files in these places. `storage` and `src/storage` mean that folder in all tiers, and
 * `test/storage` only itself. Throws if a place has no test.
 */
export function selectFiles(files: readonly string[], places: readonly string[]): string[] {
  const selected = places.flatMap((given) => {
    const place = path.posix.normalize(given).replace(/^src\/|\/$|\.test\.ts$/g, '');
    const starts = ['', 'test/', 'test/system/', 'test/soak/'].map((tier) => `${tier}${place}/`);
    const found = files.filter((file) =>
      starts.some((start) => `${file.replace('.test.ts', '')}/`.startsWith(start)),
    );
    if (found.length === 0)
      throw new Error(`${given} has no tests: name a folder or file of test/`);
    return found;
  });
  return [...new Set(places.length === 0 ? files : selected)];
}
