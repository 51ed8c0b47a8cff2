/**
 * Turns the rules in test/README.md into Vitest projects. The scripts in package.json choose a tier
 * with `TESTS`, and `npx vitest run FILE` runs a file of any tier.
 */
import { availableParallelism, totalmem } from 'node:os';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { compiledModules } from './test/harness/compiled-modules.ts';
import { leftOutReporter } from './test/harness/tiers/left-out.ts';
import { LongestFirst } from './test/harness/tiers/longest-first.ts';
import { readTests, tierOf } from './test/harness/tiers/tiers.ts';

type Project = TestProjectInlineConfiguration;
type Options = NonNullable<Project['test']>;

const root = import.meta.dirname;
/** Coverage is measured on the source, with nothing left out. */
if (process.argv.includes('--coverage')) delete process.env.TESTS;
/** A tier, or `full`, in the scripts of package.json, which all build first. */
const form = process.env.TESTS;
const isFullSize = form === 'full';

/** Each of these has its own process, and imports the source, so that it can mock modules. */
const isolated = ['test/**/*.isolated.test.ts'];
/** These run much faster in processes in which no whole nodes have run. */
const core = ['test/{codec,raft,resp,statemachine}/**/*.test.ts'];
/** These forbid the use of clocks and timers, so nothing else runs in the processes they share. */
const simulations = ['test/{cluster/sim,harness/sim,harness/scenario}/**/*.test.ts'];
const computing = ['test/system/**/*.compute.test.ts'];
const systemSimulations = ['test/system/cluster/sim/**/*.test.ts'];
const parallel = ['test/system/**/*.parallel.test.ts'];
const concurrent = [...systemSimulations, ...computing, ...parallel];
const system = ['test/system/**/*.test.ts'];
const vm = ['test/vm/**/*.test.ts'];
/**
 * The other files share processes, and so load all modules once, not once per file. What a test
 * replaces in them is restored after its file (test/harness/restore.ts).
 */
const shared = {
  isolate: false,
  setupFiles: [
    'test/harness/restore.ts',
    'test/harness/scenario/hooks.ts',
    'test/harness/sim/undecided-hooks.ts',
  ],
};

/** Tiers share projects, so the command of one tier leaves out the files of the others. */
const isOneTier = form === 'quick' || form === 'slow' || form === 'system';
const sources = readTests(root);
const leftOut = [...sources.keys()].filter((file) => isOneTier && tierOf(file) !== form);

/** One worker per core, if each can have 2 GiB of memory. */
const maxWorkers = Math.max(1, Math.min(availableParallelism(), Math.round(totalmem() / 2 ** 31)));

/**
 * The buffers of simulated nodes would have V8 mark the whole heap several times a second, which
 * takes a third of the time. The flag against that exists in Node.js 24 to 26.
 */
const rareCollections = /^2[456]\./.test(process.versions.node)
  ? ['--external-memory-accounted-in-global-limit', '--initial-old-space-size=1000']
  : [];

/** Many tests have no use for a TTL, and a passing run prints no warnings. */
const quietTags = '--disable-warning=TGCACHE_TAGS_WITHOUT_TTL';

/** Returns the options of a project of the quick and slow tiers. */
const quick = (name: string, include: string[], exclude: string[] = []): Options => ({
  name,
  include,
  exclude,
  execArgv: [
    // Only the full sizes are long enough to repay thorough optimization.
    ...(isFullSize ? [] : ['--no-turbo-inlining']),
    // The buffers of many nodes would have the whole heap marked several times a second, and the
    // collector's helper threads would find no core.
    '--heap-growing-percent=400',
    '--min-semi-space-size=16',
    '--single-threaded-gc',
    quietTags,
    ...rareCollections,
  ],
});

const fromSource = (test: Options): Project => ({ extends: true, test });

/** In other runs, dist may be stale. */
const usesBuild = form !== undefined;

function fromBuild(test: Options): Project {
  if (!usesBuild) return fromSource(test);
  const server = { deps: { external: [/\/(dist|bundle)\/.*\.js$/] } };
  return { extends: true, plugins: [compiledModules(root)], test: { ...test, server } };
}

/** What a shell sets for a cluster of its own would reach the nodes and tools of the tests. */
for (const name of Object.keys(process.env)) {
  if (/^(TGCACHE_|REDISCLI_)/.test(name)) delete process.env[name];
}

/** Commands in tests must never find this machine's own node in /etc/tgcache. */
process.env.ROOT_FOR_TGCACHE = '/nonexistent';

/** All nodes in processes of their own get this setting. */
if (process.env.IO_PROCESSES) process.env.TGCACHE_IO_PROCESSES = process.env.IO_PROCESSES;

const longTimeoutMs = 900_000;

/** Only the release check has system tests that may need the whole time. */
const testTimeout = form === 'system' ? longTimeoutMs / 2 : longTimeoutMs;

/** These files run one at a time, after all others. */
const alone = { ...shared, maxWorkers: 1, sequence: { groupOrder: 2 }, testTimeout };
const together = { ...alone, maxWorkers: usesBuild ? maxWorkers : 1, sequence: { groupOrder: 1 } };
/** The full sizes put more load on their nodes, and so run one at a time. */
const withRealNodes = isFullSize ? alone : together;
const inVirtualTime = { ...together, execArgv: [...rareCollections, quietTags] };

const elsewhere = [...isolated, ...core, ...simulations, ...system, ...vm];

/** Only `npm run test:vm` can run these, because it prepares the guest and its network. */
const inGuest = fromSource({
  name: 'vm',
  include: vm,
  maxWorkers: 1,
  testTimeout: 4 * longTimeoutMs,
  hookTimeout: 2 * longTimeoutMs,
});

const covered = ['client', 'features', 'node', 'raft', 'server', 'statemachine', 'storage'];

export default defineConfig({
  test: {
    exclude: leftOut,
    sequence: { sequencer: LongestFirst },
    maxWorkers,
    tags: [{ name: 'release', description: 'A long test, which only `test:release` runs.' }],
    ...(isOneTier && { tagsFilter: ['!release'] }),
    reporters: ['default', leftOutReporter(root, sources)],
    // These limits only end what hangs, so they leave room for a machine that is very busy.
    testTimeout: isFullSize ? longTimeoutMs : 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 60_000 } },
    // Each file of the source is compiled once, not once in each run.
    experimental: { fsModuleCache: true },
    // `npm test -- --coverage` checks this.
    coverage: {
      include: [`src/{group,${covered}}/**/*.ts`],
      reporter: ['text-summary', 'html', 'json-summary'],
      thresholds: Object.fromEntries(
        covered.map((directory) => [`src/${directory}/**`, { lines: 90 }]),
      ),
    },
    projects: [
      fromBuild({ ...quick('quick', ['test/**/*.test.ts'], elsewhere), ...shared }),
      fromBuild({ ...quick('quick-core', core, isolated), ...shared }),
      fromBuild({ ...quick('quick-simulations', simulations, isolated), ...shared }),
      fromSource(quick('quick-isolated', isolated)),
      // Vitest starts projects in alphabetical order. The longest files should come first, or else
      // one of them would run last while the other core is idle.
      fromBuild({ name: 'system-computing', include: computing, ...inVirtualTime }),
      fromBuild({ name: 'system-computing-sim', include: systemSimulations, ...inVirtualTime }),
      // Their harnesses find programs and pages beside their source.
      fromSource({ name: 'system-parallel', include: parallel, ...withRealNodes }),
      fromSource({ name: 'system', include: system, exclude: concurrent, ...alone }),
      ...(form === 'vm' ? [inGuest] : []),
    ],
  },
});
