/**
 * The recipes for Django, Rails and Laravel, in their real frameworks. The programs in
 * harness/clients/recipes print what happened, and most of them also run with the stock backend.
 */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TestCluster } from '../../harness/processes/clusters.js';
import { djangoPython, needs, python, type Tool } from '../../harness/processes/tools.js';

interface Recipe {
  readonly name: string;
  readonly tools: readonly Tool[];
  readonly command: (program: string) => readonly string[];
  readonly stock: string;
  readonly guarded: string;
  /** Whether each of the slow fills must be stored. PHP can't renew a position. */
  readonly slowFills?: Record<string, boolean>;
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

const recipes: readonly Recipe[] = [
  {
    name: 'Django',
    tools: ['django-5'],
    command: (program) => [djangoPython, '-B', `django_${program}.py`],
    stock: 'django.core.cache.backends.redis.RedisCache',
    guarded: 'guarded_cache.builtin.GuardedCache',
    slowFills: renewedInDjango,
  },
  {
    name: 'django-redis',
    tools: ['django-redis'],
    command: (program) => [python, '-B', `django_${program}.py`],
    stock: 'django_redis.cache.RedisCache',
    guarded: 'guarded_cache.django_redis.GuardedCache',
    slowFills: { ...renewedInDjango, ...duringPatternDeletion },
  },
  {
    name: 'Rails',
    tools: ['rails', 'redis-rb', 'redis-namespace'],
    command: (program) => ['ruby', `rails_${program}.rb`],
    stock: 'ActiveSupport::Cache::RedisCacheStore',
    guarded: 'GuardedCacheStore',
    slowFills: {
      ...renewed,
      ...duringPatternDeletion,
      'in a Redis::Namespace': true,
      'deleted in the namespace that the block switched to': false,
    },
  },
  ...['phpredis', 'serializer', 'predis'].map(
    (client): Recipe => ({
      name: `Laravel (${client})`,
      tools: ['laravel', 'laravel-events', 'phpredis', 'predis'],
      command: (program) => ['php', `laravel_${program}.php`, client],
      stock: 'redis',
      guarded: 'tgcache',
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

describe.each(recipes)('$name', ({ tools, command, stock, guarded, slowFills }) => {
  async function runWith<T>(backend: string, name: string) {
    needs(...tools);
    const [program, ...args] = command(name);
    return run<T>(program!, ...args, backend, await followerPort());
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
