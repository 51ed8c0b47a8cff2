/**
 * The projects of tests, by folder; test/README.md says what belongs where. The scripts of
 * package.json choose a tier with `TESTS`, and `npx vitest run FILE` runs a file of any tier.
 */
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { compiledModules } from './test/harness/compiled-modules.ts';
import { leftOutReporter } from './test/harness/tiers/left-out.ts';
import { readTests, tags, tiersOf } from './test/harness/tiers/tiers.ts';

type Project = TestProjectInlineConfiguration;
type Options = NonNullable<Project['test']>;

const root = import.meta.dirname;
/** Coverage is measured on the source, with nothing left out. */
if (process.argv.includes('--coverage')) delete process.env.TESTS;
/** A tier, or `full`, in the scripts of package.json, which all build first. */
const form = process.env.TESTS;

/** They replace modules or their exports, which only vite can do, each in a process of its own. */
const mocking = [
  'test/runtime/growing-buffers.test.ts',
  'test/settings/replace-file.test.ts',
  'test/storage/{disk-space,files,opening,owner,write-path}.test.ts',
  'test/storage/{held-journal,journal-growth,journaled-log,long-journal}.test.ts',
  'test/transport/tcp-transport.test.ts',
];
/** Each of these files has a process of its own. */
const apart = [
  // They keep the parsed source, which would slow each collection of garbage in later files.
  'test/{requirements,tidy}.test.ts',
  // It allocates so much that the collector runs all the time, which is slow in a large heap.
  'test/storage/damage.test.ts',
  // Their stock clients may still run timers afterwards, which would reach into a scenario.
  'test/cluster/processes/*.test.ts',
];
/** They run much faster in processes in which no whole nodes have run. */
const core = ['test/{codec,raft,resp,statemachine}/**/*.test.ts'];
/** They forbid the use of clocks and timers, so nothing else runs in the processes they share. */
const simulations = ['test/{cluster/sim,harness/sim,harness/scenario}/**/*.test.ts'];

const inSystem = (...names: string[]) => names.map((name) => `test/system/${name}.test.ts`);
const systemSimulations = inSystem('cluster/sim/**/*');
/** They only compute, or run in virtual time, so their results are the same on a busy machine. */
const computing = inSystem(
  'client/locks/locks-random',
  'client/{near,source}/planted',
  'cluster/state',
  'cluster/upgrade/differential/differential',
  'cluster/upgrade/{older-results,same-state,script-limits}',
  'features/links/{link-failover,link-night,ring}',
  'features/shard-backups/one-moment',
  'node/compaction',
  'statemachine/{deleted-memory,determinism,large-sets,long-streams}',
  'statemachine/keyspace/compaction/random-commands',
  'storage/flipped-bits',
);
/**
 * They run real programs, and another file may run beside them: they wait for conditions, reserve
 * their ports, have a long election timeout, and measure no time or peak of memory.
 */
const patient = inSystem(
  'client/package',
  'client/postgres/{agreement,install,sql,transparency,upgrade}',
  'cluster/peer-secret',
  'cluster/clients/{changes,collections,script-senders,scripts}',
  'cluster/upgrade/{compaction,links,public-names,recovery,rolling,scripts}',
  'cmd/{disk-troubles,import-live,shards}',
  'examples/three-shards',
  'features/compiler',
  'move/{generated-moves,into-shards,verdicts}',
  'server/acl/acl-refusals',
);
const paired = [...systemSimulations, ...computing, ...patient];
const system = ['test/system/**/*.test.ts'];
const soak = ['test/soak/**/*.test.ts'];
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
const leftOut = [...sources.keys()].filter(
  (file) => isOneTier && !tiersOf(file, sources.get(file)!).includes(form),
);

/**
 * The buffers of simulated nodes would have V8 mark the whole heap several times a second, which
 * takes a third of the time. The flag against that exists in Node.js 24 to 26.
 */
const rareCollections = /^2[456]\./.test(process.versions.node)
  ? ['--external-memory-accounted-in-global-limit', '--initial-old-space-size=1000']
  : [];

/** Returns the options of a project of the quick and slow tiers. */
const quick = (name: string, include: string[], exclude: string[] = []): Options => ({
  name,
  include,
  exclude,
  // Tests are too short to repay thorough optimization, and the buffers of their many nodes would
  // have the whole heap marked several times a second. Its helper threads would find no core.
  execArgv: [
    '--no-turbo-inlining',
    '--heap-growing-percent=400',
    '--min-semi-space-size=16',
    '--single-threaded-gc',
    ...rareCollections,
  ],
});

/** Returns the options of a tier whose files run one at a time, after those of earlier tiers. */
const oneAtATime = (groupOrder: number) => ({ ...shared, maxWorkers: 1, sequence: { groupOrder } });

const fromSource = (test: Options): Project => ({ extends: true, test });

/** In other runs dist may be stale, and the soak finds its files by the imports of the source. */
const usesBuild = form !== undefined && form !== 'full';

function fromBuild(test: Options): Project {
  if (!usesBuild) return fromSource(test);
  const server = { deps: { external: [/\/(dist|bundle)\/.*\.js$/] } };
  return { extends: true, plugins: [compiledModules(root)], test: { ...test, server } };
}

/** What a shell sets for a cluster of its own would reach the nodes and tools of the tests. */
for (const name of Object.keys(process.env)) {
  if (/^(TGCACHE_|REDISCLI_)/.test(name)) delete process.env[name];
}

/** All nodes in processes of their own get this setting. */
if (process.env.IO_PROCESSES) process.env.TGCACHE_IO_PROCESSES = process.env.IO_PROCESSES;

const longTimeoutMs = 900_000;

const alone = { ...oneAtATime(2), testTimeout: longTimeoutMs / 2 };
/** The long forms put more load on their nodes, and so run one at a time. */
const inPairs = { ...alone, maxWorkers: usesBuild ? 2 : 1, sequence: { groupOrder: 1 } };
const inVirtualTime = { ...inPairs, execArgv: rareCollections };

const elsewhere = [...mocking, ...apart, ...core, ...simulations, ...system, ...soak, ...vm];

/** Only `npm run test:vm` can run these, because it prepares the guest and its network. */
const inGuest = fromSource({
  name: 'vm',
  include: vm,
  maxWorkers: 1,
  testTimeout: 4 * longTimeoutMs,
  hookTimeout: 2 * longTimeoutMs,
});

export default defineConfig({
  test: {
    exclude: leftOut,
    tags,
    ...(isOneTier && { tagsFilter: [form === 'quick' ? '!slow' : form, '!release'] }),
    reporters: ['default', leftOutReporter(root, sources)],
    // These limits only end what hangs, so they leave room for a machine that is very busy.
    testTimeout: form === 'full' ? longTimeoutMs : 180_000,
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
      fromBuild({ ...quick('quick', ['test/**/*.test.ts'], elsewhere), ...shared }),
      fromBuild({ ...quick('quick-core', core), ...shared }),
      fromBuild({ ...quick('quick-simulations', simulations), ...shared }),
      fromBuild(quick('quick-apart', apart)),
      fromSource(quick('quick-mocking', mocking)),
      // Vitest starts projects in alphabetical order. The longest files should come first, or else
      // one of them would run last while the other core is idle.
      fromBuild({ name: 'system-computing', include: computing, ...inVirtualTime }),
      fromBuild({ name: 'system-computing-sim', include: systemSimulations, ...inVirtualTime }),
      // Their harnesses find programs and pages beside their source.
      fromSource({ name: 'system-patient', include: patient, ...inPairs }),
      fromSource({ name: 'system', include: system, exclude: paired, ...alone }),
      fromSource({ name: 'soak', include: soak, ...oneAtATime(3), testTimeout: longTimeoutMs }),
      ...(form === 'vm' ? [inGuest] : []),
    ],
  },
});
