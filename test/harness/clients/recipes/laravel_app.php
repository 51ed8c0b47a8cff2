<?php
// Builds the smallest Laravel application that has a cache.
error_reporting(E_ALL & ~E_DEPRECATED);
foreach (['Cache', 'Redis', 'Events'] as $part) require "Illuminate/$part/autoload.php";
require 'Predis/autoload.php';
// With COMPOSER_AUTOLOAD, the recipe comes from an installed package.
$autoload = getenv('COMPOSER_AUTOLOAD');
foreach ($autoload ? [$autoload] : glob(__DIR__.'/../../../../examples/laravel/*.php') as $file) require $file;

function makeCache(string $client, string $driver, string $port, array $store = [], array $options = [], bool $hasEvents = true, array $connections = [])
{
    $app = new Illuminate\Container\Container;
    $app['config'] = ['cache.prefix' => 'cache', 'cache.stores.main' => ['driver' => $driver, ...$store]];
    if ($hasEvents) {
        $app['events'] = new Illuminate\Events\Dispatcher($app);
        $app->alias('events', Illuminate\Contracts\Events\Dispatcher::class);
    }
    $serializer = $client === 'serializer' ? ['serializer' => Redis::SERIALIZER_PHP] : [];
    $server = ['host' => '127.0.0.1', 'port' => $port, 'database' => 1];
    $app['redis'] = new Illuminate\Redis\RedisManager($app, $serializer ? 'phpredis' : $client, [
        'options' => ['prefix' => 'app_', ...$serializer, ...$options],
        'default' => $server,
        'other' => [...$server, 'options' => ['prefix' => 'other_']],
        ...$connections,
    ]);
    (new Illuminate\Cache\CacheServiceProvider($app))->register();
    (new Tgcache\Laravel\GuardedCacheProvider($app))->register();
    return $app['cache']->store('main');
}
