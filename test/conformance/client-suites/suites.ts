/** The functional tests of client libraries and of BullMQ: how to start each in its source. */
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Command } from '../resp-pipe.js';

export interface ClientSuite {
  /** As the options and the list of reasons call it. */
  readonly name: string;
  /** Its tests are started there, from the top of the source. */
  readonly folder: string;
  readonly words: readonly string[];
  /** Further ports at which it looks for the server. */
  readonly otherPorts?: readonly number[];
  /** The files with its tests, as further words. */
  readonly tests: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** True if it runs against three nodes. The others run against one. */
  readonly nodes?: 3;
  /** True if its clients need a server in cluster mode: redis-server is one then. */
  readonly cluster?: true;
  /** Commands that make the server what the suite expects. */
  readonly setup?: readonly Command[];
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

/** Runs the tests of a package for Go. */
const forGo = ['node', path.join(hooks, 'go-suite.mjs')];
/** They need a module, or servers that only the containers of the suite have. */
const goRedisLeaves = [
  ...['array_commands', 'hotkeys', 'himport', 'json', 'probabilistic', 'search', 'timeseries'],
  ...['vectorset', 'ring_test', 'sentinel', 'tls', 'universal'],
];
const goRedis = {
  folder: '.',
  words: [...forGo, `--ginkgo.skip-file=${goRedisLeaves.join('|')}`],
  env: {
    RE_CLUSTER: 'true',
    REDIS_ENDPOINTS_CONFIG_PATH: path.join(hooks, 'endpoints.json'),
    REDIS_VERSION: '7.4',
  },
  nodes: 3,
} as const;

const pytestFiles = [
  ...['commands', 'pubsub', 'pipeline', 'connection', 'connection_pool', 'monitor', 'encoding'],
  ...['lock', 'keyspace_notifications'],
].flatMap((name) => [`tests/test_${name}.py`, `tests/test_asyncio/test_${name}.py`]);

const compiled = 'target/test-classes:target/classes:target/dependency/*';
/** Starts the JUnit tests of a source that is compiled; `flags` are for Java. */
const junit = (...flags: readonly string[]) => [
  ...['sh', '-c', `exec java -cp "$0:${compiled}:$(cat target/classpath)" "$@"`],
  ...[hooks, ...flags, path.join(hooks, 'JunitReport.java')],
];

const jedis = {
  folder: '.',
  words: junit(),
  env: {
    REDIS_ENDPOINTS_CONFIG_PATH: path.join(hooks, 'jedis-endpoints.json'),
    SUITE_PASSWORD: 'foobared',
  },
  nodes: 3,
  setup: [
    ['ACL', 'SETUSER', 'acljedis', 'on', '>fizzbuzz', '~*', '&*', '+@all'],
    ['CONFIG', 'SET', 'client-output-buffer-limit', 'pubsub 256k 128k 5'],
    ['CONFIG', 'SET', 'requirepass', 'foobared'],
  ],
} as const;

/** All tests of Redisson take hours. These are of its locks, its collections and its messages. */
const redissonObjects = [
  ...['AtomicLong', 'BitSet', 'BlockingDeque', 'BloomFilter', 'Bucket', 'Buckets'],
  ...['ClientSideCaching', 'CountDownLatch', 'Deque', 'Function', 'Geo', 'HyperLogLog', 'Keys'],
  ...['List', 'Lock', 'Map', 'Queue', 'RateLimiter', 'ScoredSortedSet', 'Script', 'Semaphore'],
  ...['Set', 'SetMultimap', 'Stream', 'Topic'],
];

/** Runs the tests of a crate. */
const forRust = ['node', path.join(hooks, 'cargo-suite.mjs')];
const fred = {
  folder: '.',
  words: [...forRust, '--features=i-all,i-hexpire,subscriber-client,replicas', '--test=lib'],
  env: {
    ...{ FRED_REDIS_CENTRALIZED_HOST: '127.0.0.1', FRED_REDIS_CENTRALIZED_PORT: '6379' },
    ...{ FRED_REDIS_CLUSTER_HOST: '127.0.0.1', FRED_REDIS_CLUSTER_PORT: '6379' },
    ...{ REDIS_USERNAME: 'foo', REDIS_PASSWORD: 'bar' },
  },
  nodes: 3,
  setup: [['ACL', 'SETUSER', 'foo', 'on', '>bar', '~*', '&*', '+@all']],
} as const;
/** The other files of redis-rs need no server, a module, or several servers of their own. */
const redisRsFiles = ['acl', 'async', 'basic', 'cache', 'geospatial', 'script', 'streams'];

export const clientSuites: readonly ClientSuite[] = [
  {
    name: 'ioredis',
    folder: '.',
    words: [...['node', 'node_modules/mocha/bin/mocha.js', ...mochaHooks, 'test/helpers/*.ts']],
    tests: ['test/functional/*.ts', 'test/functional/commands/*.ts'],
    env: { NODE_ENV: 'test', TS_NODE_TRANSPILE_ONLY: 'true' },
  },
  {
    name: 'node-redis',
    folder: 'packages/client',
    words: [
      ...['node', '../../node_modules/mocha/bin/mocha.js', ...mochaHooks, '--require', 'tsx'],
      ...['--exit', '--timeout', '10000', '--ignore', 'lib/client/{tls,enterprise}*'],
    ],
    tests: ['lib/multi-command.spec.ts', 'lib/commands/*.spec.ts', 'lib/client/*.spec.ts'],
    // Its way to name a server that runs already.
    env: { RE_CLUSTER: 'true', REDIS_ENDPOINTS_CONFIG_PATH: path.join(hooks, 'endpoints.json') },
  },
  {
    ...redisPy,
    name: 'redis-py',
    tests: [
      ...pytestFiles,
      ...['tests/test_client.py', 'tests/test_cache.py', 'tests/test_retry.py'],
      ...['tests/test_multiprocessing.py', 'tests/test_scripting.py', 'tests/test_function.py'],
      'tests/test_hash.py',
    ],
  },
  {
    ...redisPy,
    name: 'redis-py-cluster',
    tests: ['tests/test_cluster.py', 'tests/test_asyncio/test_cluster.py'],
    env: { ...redisPy.env, SUITE_CLUSTER: 'true' },
    cluster: true,
  },
  { ...goRedis, name: 'go-redis', tests: ['--ginkgo.skip-file=osscluster'] },
  {
    ...goRedis,
    name: 'go-redis-cluster',
    tests: ['--ginkgo.focus-file=osscluster'],
    cluster: true,
    otherPorts: [16600, 16601, 16602, 16603, 16604, 16605],
  },
  {
    name: 'rueidis',
    folder: '.',
    words: forGo,
    tests: ['SingleClientIntegration'],
    env: {},
    nodes: 3,
  },
  {
    name: 'rueidis-cluster',
    folder: '.',
    words: forGo,
    tests: ['ClusterClientIntegration'],
    env: {},
    nodes: 3,
    cluster: true,
  },
  {
    name: 'rueidiscompat',
    folder: 'rueidiscompat',
    words: forGo,
    tests: ['--ginkgo.skip=Search|JSON'],
    env: {},
    nodes: 3,
    otherPorts: [6356, 6378, 6381, 6382, 7007, 7010],
  },
  {
    name: 'bullmq',
    folder: '.',
    words: [
      ...['node', 'node_modules/vitest/vitest.mjs', 'run', '--root', '.'],
      ...['--config', path.join(hooks, 'vitest.config.mjs')],
    ],
    tests: [],
    env: {},
  },
  {
    ...jedis,
    name: 'jedis',
    tests: ['#integration', 'redis.clients.jedis', '-.*Cluster.*'],
  },
  {
    ...jedis,
    name: 'jedis-cluster',
    tests: ['#integration', 'redis.clients.jedis', '+.*Cluster.*'],
    cluster: true,
  },
  {
    name: 'lettuce',
    folder: '.',
    words: junit('-Dhost=127.0.0.1', '-Dport=6379'),
    tests: ['#integration', 'io.lettuce.core'],
    env: {},
    nodes: 3,
  },
  {
    name: 'redisson',
    folder: 'redisson',
    words: junit(),
    tests: redissonObjects.map((name) => `org.redisson.Redisson${name}Test`),
    env: {},
    nodes: 3,
  },
  {
    name: 'redis-rs',
    folder: 'redis',
    words: [
      ...[...forRust, '--features=tokio-comp,connection-manager,cache-aio'],
      ...redisRsFiles.map((name) => `--test=test_${name}`),
    ],
    tests: [],
    env: { REDISRS_SERVER_BIN: path.join(hooks, 'redis-rs-server.mjs') },
    nodes: 3,
  },
  { ...fred, name: 'fred', tests: ['integration::centralized::'] },
  { ...fred, name: 'fred-cluster', tests: ['integration::clustered::'], cluster: true },
];
