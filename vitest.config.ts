/**
 * The tiers of tests, by folder; test/README.md says what belongs where. The scripts of
 * package.json choose a tier with `--project`, and `npx vitest run FILE` runs a file of any tier.
 */
import { defineConfig } from 'vitest/config';

/** Each of these files has a process of its own. */
const apart = [
  // They keep the parsed source, which would slow each collection of garbage in later files.
  'test/{requirements,tidy,client/hover-texts}.test.ts',
  // They allocate so much that the collector runs all the time, which is slow in a large heap.
  'test/storage/{damage,flipped-bits}.test.ts',
  // Their stock clients may still run timers afterwards, which would reach into a scenario.
  'test/cluster/processes/*.test.ts',
  // They replace whole modules.
  'test/settings/replace-file.test.ts',
  'test/storage/{disk-space,files,opening,owner,write-path}.test.ts',
  'test/storage/{journal-growth,journaled-log,long-journal}.test.ts',
];
/** They run much faster in processes in which no whole nodes have run. */
const core = ['test/{codec,raft,resp,statemachine}/**/*.test.ts'];
/** They forbid the use of clocks and timers, so nothing else runs in the processes they share. */
const simulations = ['test/{cluster/sim,harness/sim,harness/scenario}/**/*.test.ts'];
const systemSimulations = ['test/system/cluster/sim/**/*.test.ts'];
const system = ['test/system/**/*.test.ts'];
const soak = ['test/soak/**/*.test.ts'];
/**
 * The other files share processes, and so load all modules once, not once per file. What a test
 * replaces in them is restored after its file (test/harness/restore.ts).
 */
const shared = {
  isolate: false,
  setupFiles: ['test/harness/restore.ts', 'test/harness/scenario/hooks.ts'],
};

/** Returns the options of a tier whose files run one at a time, after those of earlier tiers. */
const oneAtATime = (groupOrder: number) => ({ ...shared, maxWorkers: 1, sequence: { groupOrder } });

/** What a shell sets for a cluster of its own would reach the nodes and tools of the tests. */
for (const name of Object.keys(process.env)) {
  if (/^(TGCACHE_|REDISCLI_)/.test(name)) delete process.env[name];
}

/** All nodes in processes of their own get this setting. */
if (process.env.IO_PROCESSES) process.env.TGCACHE_IO_PROCESSES = process.env.IO_PROCESSES;

const longTimeoutMs = 900_000;

const systemTier = (order: number) => ({ ...oneAtATime(order), testTimeout: longTimeoutMs / 2 });

export default defineConfig({
  test: {
    // These limits only end what hangs, so they leave room for a machine that is very busy.
    testTimeout: process.env.TESTS === 'full' ? longTimeoutMs : 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 60_000 } },
    // Each file of the source is compiled once, not once in each run.
    experimental: { fsModuleCache: true },
    // `npm test -- --coverage` checks this.
    coverage: {
      include: ['src/{features,group,node,server}/**/*.ts'],
      reporter: ['text-summary', 'html', 'json-summary'],
      thresholds: Object.fromEntries(
        ['features', 'node', 'server'].map((folder) => [`src/${folder}/**`, { lines: 90 }]),
      ),
    },
    projects: [
      {
        name: 'quick',
        include: ['test/**/*.test.ts'],
        exclude: [...apart, ...core, ...simulations, ...system, ...soak],
        ...shared,
      },
      { name: 'quick-core', include: core, ...shared },
      { name: 'quick-simulations', include: simulations, ...shared },
      { name: 'quick-apart', include: apart },
      { name: 'system', include: system, exclude: systemSimulations, ...systemTier(1) },
      { name: 'system-simulations', include: systemSimulations, ...systemTier(2) },
      { name: 'soak', include: soak, ...oneAtATime(3), testTimeout: longTimeoutMs },
    ].map((test) => ({ extends: true, test })),
  },
});
