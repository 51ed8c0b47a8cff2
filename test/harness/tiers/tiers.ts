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
  postgresql: ['client/postgres/sql', 'client/postgres/agreement', 'examples/postgresql'],
  browser: ['web/keys'],
  redis: ['server/differential', 'statemachine/redis-differential'],
  jepsenLite: ['jepsen-lite/round'],
};

export const gateFiles = Object.values(gate)
  .flat()
  .map((name) => `test/system/${name}.test.ts`);

/**
 * The files, by folder, that `npm test` leaves to the gate, because each takes about two seconds or
 * more even in its short form. The basic tests of each area stay in `npm test`.
 */
const slow = {
  'admin/restore': ['history'],
  client: ['endings', 'lost-answers', 'outage', 'rate-limit'],
  'client/connect': ['identity', 'line', 'options', 'silence'],
  'client/keyv': ['guarded'],
  'client/near': ['linear', 'loads'],
  'client/shards': ['tools'],
  'client/source': ['relay', 'seeds'],
  cluster: ['acl', 'leases', 'one-server', 'outages', 'received-snapshot', 'restore-from'],
  'cluster/sim': ['busy-apply', 'forwarded-writes'],
  'features/exporting': ['edits'],
  'features/http': [
    'answers',
    'connections',
    'ended-access',
    'exceptions',
    'key-import',
    'members',
  ],
  'features/inspection': ['figures', 'jobs', 'leaders', 'log', 'near-caches', 'queues'],
  'features/links': [
    'explored-homes',
    'explored-nesting',
    'forgotten-home',
    'home-returns',
    'lines',
    'link-client',
    'random-changes',
    'third-cluster',
  ],
  'features/search': ['documents', 'fuzz', 'indexes', 'phrases', 'properties'],
  'features/shards': ['restores', 'second-secret'],
  'features/shards/forwarding': ['guarantees'],
  'features/shards/moves': ['moves', 'slot-copy'],
  'features/waiting': ['certain-nil', 'ended-waits', 'group-waits', 'lost-nodes', 'order-of-keys'],
  'harness/scenario': ['scenario'],
  'harness/sim': ['requirements'],
  'harness/tiers': ['tiers'],
  'jepsen-lite': ['client'],
  'move/live-import': ['large-values'],
  'node/memory': ['cluster-memory'],
  'node/shared-settings': ['held-level'],
  'node/snapshots': ['spooled-view'],
  'node/verify': ['repair'],
  server: ['redis-8'],
  'server/acl': ['late-checks', 'provisional', 'users-in-cluster'],
  'server/clients': ['maintenance'],
  'server/clients/memory': ['budget'],
  'server/commands': ['client-control', 'introspection'],
  'server/diagnosis': ['findings'],
  'server/resp': ['long-replies'],
  'statemachine/commands/exec': ['limits'],
  'statemachine/commands/hashes': ['field-expiry-model'],
  'statemachine/keyspace/compaction': ['bounds'],
  'statemachine/keyspace/eviction': ['own-keys', 'preview', 'written-first'],
  'statemachine/keyspace/state': ['streamed-reads'],
  'statemachine/lua': ['hostile'],
  'statemachine/scripts': ['budget', 'ended-scripts'],
  'statemachine/specs': ['capacities', 'found-keys'],
  storage: ['broken-log', 'damage', 'journal-buffer', 'journal-faults', 'layout', 'log-outline'],
  transport: ['peer-tls', 'snapshot-stream'],
};

export const slowFiles = Object.entries(slow).flatMap(([folder, names]) =>
  names.map((name) => `test/${folder}/${name}.test.ts`),
);

/** `npm test` runs the quick tier, and `npm run test:TIER` each of the others. */
export function tierOf(file: string): 'quick' | 'slow' | 'system' | 'release' {
  if (slowFiles.includes(file)) return 'slow';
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
