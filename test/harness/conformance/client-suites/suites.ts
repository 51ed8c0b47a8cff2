/** How to start the functional tests of client libraries in their source, which needs no build. */
import path from 'node:path';
import { fileURLToPath } from 'node:url';

export interface ClientSuite {
  /** As the options and the list of reasons call it. */
  readonly name: string;
  /** Its tests are started there, from the top of the source. */
  readonly folder: string;
  readonly words: readonly string[];
  /** The files with its tests, as further words. */
  readonly tests: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** True if it runs against three nodes. The others run against one. */
  readonly nodes?: 3;
  /** True if its clients need a server in cluster mode: redis-server is one then. */
  readonly cluster?: true;
}

/** The hooks lie beside the source, also for the compiled form of this file. */
const hooks = path
  .dirname(fileURLToPath(import.meta.url))
  .replace(`${path.sep}dist${path.sep}`, path.sep);
const mochaHooks = ['--require', path.join(hooks, 'mocha-report.cjs')];
const redisPy = {
  folder: '.',
  words: [
    ...['python3', '-m', 'pytest', '-p', 'pytest_report', '-p', 'no:cacheprovider'],
    ...['-o', 'filterwarnings=ignore'],
  ],
  env: { PYTHONPATH: `${hooks}${path.delimiter}.`, PYTHONDONTWRITEBYTECODE: '1' },
  nodes: 3,
} as const;

const nodeRedis = {
  words: [
    ...['node', '../../node_modules/mocha/bin/mocha.js', ...mochaHooks, '--require', 'tsx'],
    ...['--exit', '--timeout', '10000', '--ignore', 'lib/client/{tls,enterprise}*'],
  ],
  // Its way to name a server that runs already.
  env: { RE_CLUSTER: 'true', REDIS_ENDPOINTS_CONFIG_PATH: path.join(hooks, 'endpoints.json') },
};

const withAsync = (name: string) => [`tests/test_${name}.py`, `tests/test_asyncio/test_${name}.py`];
const pytestFiles = [
  'commands',
  'pubsub',
  'pipeline',
  'connection',
  'connection_pool',
  'monitor',
  'encoding',
  'lock',
  'keyspace_notifications',
].flatMap(withAsync);

export const clientSuites: readonly ClientSuite[] = [
  {
    name: 'ioredis',
    folder: '.',
    words: ['node', 'node_modules/mocha/bin/mocha.js', ...mochaHooks, 'test/helpers/*.ts'],
    tests: ['test/functional/*.ts', 'test/functional/commands/*.ts'],
    env: { NODE_ENV: 'test', TS_NODE_TRANSPILE_ONLY: 'true' },
  },
  {
    name: 'node-redis',
    ...nodeRedis,
    folder: 'packages/client',
    tests: ['lib/multi-command.spec.ts', 'lib/commands/*.spec.ts', 'lib/client/*.spec.ts'],
  },
  {
    ...redisPy,
    name: 'redis-py',
    tests: [
      ...pytestFiles,
      'tests/test_client.py',
      'tests/test_cache.py',
      'tests/test_retry.py',
      'tests/test_multiprocessing.py',
      'tests/test_scripting.py',
      'tests/test_function.py',
      'tests/test_hash.py',
    ],
  },
  // These count only with a redis-server that has the modules.
  ...[2, 3].map((protocol) => ({
    ...redisPy,
    name: `redis-py-modules-resp${protocol}`,
    words: [
      ...redisPy.words,
      `--protocol=${protocol}`,
      '--redis-mod-url=redis://localhost:6379',
      // The other tests in the file for Bloom filters are for types that tgcache lacks.
      ...['-k', 'test_json or test_bf_'],
    ],
    tests: ['json', 'bloom'].flatMap(withAsync),
    env: { ...redisPy.env, SUITE_VERSION: '8.8.0' },
  })),
  ...[2, 3].map((protocol) => ({
    folder: redisPy.folder,
    env: redisPy.env,
    name: `redis-py-search-resp${protocol}`,
    words: [...redisPy.words, `--protocol=${protocol}`, '--redis-mod-url=redis://localhost:6379'],
    tests: ['tests/test_search.py'],
  })),
  {
    ...nodeRedis,
    name: 'node-redis-search',
    folder: 'packages/search',
    tests: ['lib/commands/*.spec.ts'],
  },
  {
    ...redisPy,
    name: 'redis-py-cluster',
    tests: ['tests/test_cluster.py', 'tests/test_asyncio/test_cluster.py'],
    env: { ...redisPy.env, SUITE_CLUSTER: 'true' },
    cluster: true,
  },
];
