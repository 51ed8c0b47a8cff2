/**
 * The recipes for Django, Rails and Laravel, in their real frameworks. In each race, a key is
 * invalidated while a slow reader loads the old row. The programs print what the next reader gets.
 */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TestCluster } from '../../harness/processes/clusters.js';
import { djangoPython, needs, python, type Tool } from '../../harness/processes/tools.js';

interface Recipe {
  readonly name: string;
  readonly tools: readonly Tool[];
  readonly command: readonly string[];
  readonly stock: string;
  readonly guarded: string;
}

const recipes: readonly Recipe[] = [
  {
    name: 'Django',
    tools: ['django-5'],
    command: [djangoPython, '-B', 'django_races.py'],
    stock: 'django.core.cache.backends.redis.RedisCache',
    guarded: 'guarded_cache.builtin.GuardedCache',
  },
  {
    name: 'django-redis',
    tools: ['django-redis'],
    command: [python, '-B', 'django_races.py'],
    stock: 'django_redis.cache.RedisCache',
    guarded: 'guarded_cache.django_redis.GuardedCache',
  },
  {
    name: 'Rails',
    tools: ['rails', 'redis-rb'],
    command: ['ruby', 'rails_races.rb'],
    stock: 'ActiveSupport::Cache::RedisCacheStore',
    guarded: 'GuardedCacheStore',
  },
  ...['phpredis', 'serializer', 'predis'].map(
    (client): Recipe => ({
      name: `Laravel (${client})`,
      tools: ['laravel', 'laravel-events', 'phpredis', 'predis'],
      command: ['php', 'laravel_races.php', client],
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

describe.each(recipes)('$name', ({ tools, command: [program, ...args], stock, guarded }) => {
  it.each([
    ['the stock backend keeps the stale row', stock, 'old'],
    ['the recipe refuses the stale row', guarded, 'new'],
  ])('%s in every race', async (_, backend, expected) => {
    needs(...tools);
    const port = cluster.port((await cluster.followers())[0]!);
    const { stdout } = await promisify(execFile)(program!, [...args, backend, String(port)], {
      cwd: path.join(root, 'test/harness/clients/recipes'),
      env: { ...process.env, PYTHONPATH: path.join(root, 'examples/django') },
    });
    expect(new Set(Object.values(JSON.parse(stdout))), stdout).toEqual(new Set([expected]));
  });
});
