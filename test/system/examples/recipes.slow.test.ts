/**
 * The recipes for Django, Rails and Laravel, in their real frameworks. The programs in
 * harness/clients/recipes print what happened, and most of them also run with the stock backend.
 */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { djangoPython, needs, python, type Tool } from '../../harness/processes/tools.js';

interface Recipe {
  readonly name: string;
  readonly tools: readonly Tool[];
  readonly command: (program: string) => readonly string[];
  readonly stock: string;
  readonly guarded: string;
  /** Whether each of the slow fills must be stored. PHP can't renew a position. */
  readonly slowFills?: Record<string, boolean>;
  /** The directory in examples/. */
  readonly example: string;
  /** Ways to use the cache. The README's prefixes must cover the first list, but not the second. */
  readonly uses: { readonly cached: readonly string[]; readonly kept: readonly string[] };
}

/** What one input did. `isStale` tells whether a fill was stored despite an invalidation. */
interface Outcome {
  readonly error?: string;
  readonly isStale?: boolean;
}

const renewed = {
  slow: true,
  'deleted just before a renewal': false,
  'deleted after a renewal': false,
  'after a failed renewal': true,
  'in a forked worker': true,
};
const renewedInDjango = { ...renewed, 'with a full pool': true, 'in two databases': true };
/** The key that is being loaded is "report". */
const duringPatternDeletion = {
  '*products* by default': false,
  '* by default': false,
  '** by default': false,
  'rep* by default': false,
  '*products* with the option': true,
  '* with the option': false,
  '** with the option': false,
  'rep* with the option': false,
};

const fills = ['fill', 'fill without a TTL'];
const kept = ['session', 'lock', 'rate limit'];
const djangoUses = {
  cached: ['page', 'fragment', 'plain value'],
  kept: [...kept, 'counter that began as a fill'],
};

const recipes: readonly Recipe[] = [
  {
    name: 'Django',
    tools: ['django-5'],
    command: (program) => [djangoPython, '-B', `django_${program}.py`],
    stock: 'django.core.cache.backends.redis.RedisCache',
    guarded: 'guarded_cache.builtin.GuardedCache',
    slowFills: renewedInDjango,
    example: 'django',
    uses: djangoUses,
  },
  {
    name: 'django-redis',
    tools: ['django-redis'],
    command: (program) => [python, '-B', `django_${program}.py`],
    stock: 'django_redis.cache.RedisCache',
    guarded: 'guarded_cache.django_redis.GuardedCache',
    slowFills: { ...renewedInDjango, ...duringPatternDeletion },
    example: 'django',
    uses: djangoUses,
  },
  {
    name: 'Rails',
    tools: ['rails', 'redis-rb', 'redis-namespace', 'railties', 'rack-attack'],
    command: (program) => ['ruby', `rails_${program}.rb`],
    stock: 'ActiveSupport::Cache::RedisCacheStore',
    guarded: 'GuardedCacheStore',
    slowFills: {
      ...renewed,
      ...duringPatternDeletion,
      'in a Redis::Namespace': true,
      'deleted in the namespace that the block switched to': false,
    },
    example: 'rails',
    uses: { ...djangoUses, cached: ['fragment', 'plain value'] },
  },
  ...['phpredis', 'serializer', 'predis'].map(
    (client): Recipe => ({
      name: `Laravel (${client})`,
      tools: [
        'laravel',
        'laravel-events',
        'laravel-session',
        'laravel-queue',
        'phpredis',
        'predis',
      ],
      command: (program) => ['php', `laravel_${program}.php`, client],
      stock: 'redis',
      guarded: 'tgcache',
      example: 'laravel',
      uses: { cached: ['plain value'], kept: [...kept, 'job', 'tag'] },
    }),
  ),
];

const root = path.join(import.meta.dirname, '../../..');
let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
});
afterAll(() => cluster.destroy());

const followerPort = async () => String(cluster.port((await cluster.followers())[0]!));

async function run<T>(program: string, ...args: string[]): Promise<Record<string, T>> {
  const { stdout } = await promisify(execFile)(program, args, {
    cwd: path.join(root, 'test/harness/clients/recipes'),
    env: { ...process.env, PYTHONPATH: path.join(root, 'examples/django') },
  });
  return JSON.parse(stdout);
}

/** Returns every key in the databases that the frameworks use, as "DATABASE KEY". */
async function allKeys(admin: Redis): Promise<string[]> {
  const keys: string[] = [];
  for (const database of [0, 1, 2]) {
    await admin.select(database);
    keys.push(...(await admin.keys('*')).map((key) => `${database} ${key}`));
  }
  return keys;
}

/** Lowers the limit until the cluster has evicted every key that it may. */
async function evictEverything(admin: Redis): Promise<void> {
  await admin.config('SET', 'maxmemory', 1);
  let before = -1;
  await waitFor('eviction to stop', async () => {
    // Each log entry evicts more keys while the data exceeds the limit.
    await admin.del('nothing');
    const previous = before;
    before = (await allKeys(admin)).length;
    return before === previous || null;
  });
  await admin.config('SET', 'maxmemory', 0);
}

describe.each(recipes)('$name', ({ tools, command, stock, guarded, slowFills, example, uses }) => {
  async function runWith<T>(backend: string, name: string, ...more: string[]) {
    needs(...tools);
    const [program, ...args] = command(name);
    return run<T>(program!, ...args, backend, await followerPort(), ...more);
  }

  // In each race, a key is invalidated while a slow reader loads the old row.
  it.each([
    ['the stock backend keeps the stale row', stock, 'old'],
    ['the recipe refuses the stale row', guarded, 'new'],
  ])('%s in every race', async (_, backend, expected) => {
    const races = await runWith(backend, 'races');
    expect(new Set(Object.values(races)), JSON.stringify(races)).toEqual(new Set([expected]));
  });

  // Storing the same bytes also lets the recipe share a cache with its own earlier versions.
  it('the recipe accepts what the stock backend accepts, and stores the same bytes', async () => {
    const outcomes = Object.entries(await runWith<Outcome>(stock, 'inputs'));
    const accepted = outcomes.filter(([, { error }]) => error === undefined);
    expect(accepted.length).toBeGreaterThan(outcomes.length * 0.75);

    const actual = await runWith<Outcome>(guarded, 'inputs');
    for (const [name, outcome] of accepted) {
      const expected = outcome.isStale === undefined ? outcome : { ...outcome, isStale: false };
      expect.soft(actual[name], name).toEqual(expected);
    }
  });

  it("a full cache evicts only the recipe's fills and the README's prefixes", async () => {
    const admin = new Redis(cluster.address(await cluster.leader()));
    onTestFinished(async () => {
      await admin.config('SET', 'maxmemory', 0, 'evict-prefixes', '', 'keep-prefixes', '');
      admin.disconnect();
    });
    await admin.flushall();
    const keysByUse = new Map<string, string[]>();
    for (const use of [...fills, ...uses.cached, ...uses.kept]) {
      const before = await allKeys(admin);
      await runWith(guarded, 'uses', use);
      const created = (await allKeys(admin)).filter((key) => !before.includes(key));
      expect(created, use).not.toEqual([]);
      keysByUse.set(use, created);
    }
    const keysOf = (names: readonly string[]) => names.flatMap((use) => keysByUse.get(use)!).sort();

    await evictEverything(admin);
    expect((await allKeys(admin)).sort()).toEqual(keysOf([...uses.cached, ...uses.kept]));

    const readme = readFileSync(path.join(root, 'examples', example, 'README.md'), 'utf8');
    for (const [, name, value] of readme.matchAll(/config set (\S+-prefixes) "(.+)"/g)) {
      await admin.config('SET', name!, value!);
    }
    await evictEverything(admin);
    expect((await allKeys(admin)).sort()).toEqual(keysOf(uses.kept));
  });

  if (slowFills !== undefined) {
    it('the recipe stores a slow fill unless it may have been invalidated', async () => {
      expect(await runWith(guarded, 'slow_fills')).toEqual(slowFills);
    });
  }
});

describe('a Rails application', () => {
  async function boot(line: string) {
    needs('railties', 'redis-rb');
    return run('ruby', 'rails_boot.rb', line.replace('7001', await followerPort()));
  }

  it("builds the README's store during boot, when the cache format is known", async () => {
    const readme = readFileSync(path.join(root, 'examples/rails/README.md'), 'utf8');
    expect(await boot(/config\.cache_store = .*/.exec(readme)![0])).toEqual({
      store: 'GuardedCacheStore',
      wasBuiltDuringBoot: true,
      values: [1, 1],
    });
  });

  it('still accepts a store that the configuration builds itself', async () => {
    const options = 'url: "redis://127.0.0.1:7001/1", read_timeout: 5, reconnect_attempts: 1';
    expect(await boot(`config.cache_store = GuardedCacheStore.new(${options})`)).toMatchObject({
      store: 'GuardedCacheStore',
      values: [1, 1],
    });
  });
});
