<?php
// Uses Laravel's cache in one way, with the store that the README gives for eviction.
require __DIR__.'/laravel_app.php';
foreach (['Config', 'Session', 'Queue'] as $part) require "Illuminate/$part/autoload.php";

[, $client, $driver, $port, $use] = $argv;
preg_match("/```php\n('pages' => .*?)```/s", file_get_contents(__DIR__.'/../../../../examples/laravel/README.md'), $block);
// As the README says, this version of Laravel adds the colon itself.
$stores = eval('return ['.str_replace("'pages:'", "'pages'", $block[1]).'];');
$stores['redis'] = ['driver' => $driver, 'connection' => 'cache', 'lock_connection' => 'default'];

// The prefixes and databases are those of a new application.
$app = new Illuminate\Container\Container;
$app['config'] = new Illuminate\Config\Repository([
    'cache' => ['default' => 'redis', 'prefix' => 'laravel_cache', 'stores' => $stores],
    'session' => ['driver' => 'redis', 'lifetime' => 120, 'cookie' => 'session'],
]);
$serializer = $client === 'serializer' ? ['serializer' => Redis::SERIALIZER_PHP] : [];
$server = ['host' => '127.0.0.1', 'port' => $port];
$app['redis'] = new Illuminate\Redis\RedisManager($app, $serializer ? 'phpredis' : $client, [
    'options' => ['prefix' => 'laravel_database_', ...$serializer],
    'default' => [...$server, 'database' => 0],
    'cache' => [...$server, 'database' => 1],
]);
(new Illuminate\Cache\CacheServiceProvider($app))->register();
(new Tgcache\Laravel\GuardedCacheProvider($app))->register();
$cache = $app['cache'];

$uses = [
    'fill' => fn () => $cache->remember('row', 600, fn () => 'row'),
    'fill without a TTL' => fn () => $cache->rememberForever('forever', fn () => 'row'),
    'plain value' => fn () => $cache->store('pages')->put('value', 'row', 600),
    'tag' => fn () => $cache->store('pages')->tags('products')->getTags()->getNamespace(),
    'session' => fn () => (new Illuminate\Session\SessionManager($app))->driver()->save(),
    'lock' => fn () => $cache->lock('pages:lock', 600)->get(),
    'rate limit' => fn () => $app[Illuminate\Cache\RateLimiter::class]->hit('pages:limit', 600),
    'job' => function () use ($app) {
        $queue = new Illuminate\Queue\RedisQueue($app['redis'], 'pages');
        $queue->setContainer($app);
        $queue->push('SendMail');
        $queue->later(600, 'SendMail');
    },
];
$uses[$use]();
echo '{}';
