<?php

namespace Tgcache\Laravel;

use Illuminate\Support\ServiceProvider;

/** Adds the cache driver "tgcache", which takes the options of "redis", and "relayed". */
class GuardedCacheProvider extends ServiceProvider
{
    public function register(): void
    {
        $this->callAfterResolving('cache', fn ($cache) => $cache->extend('tgcache', function ($app, $config) {
            $connection = $config['connection'] ?? 'default';
            $prefix = $config['prefix'] ?? $app['config']['cache.prefix'];
            $classes = $app['config']['cache.serializable_classes'] ?? null;
            $store = new GuardedStore($app['redis'], $prefix, $connection, $classes);
            $store->setLockConnection($config['lock_connection'] ?? $connection);
            $store->setRelayed($config['relayed'] ?? false);

            $repository = new GuardedRepository($store, $config);
            if (($config['events'] ?? true) && $app->bound('events')) {
                $repository->setEventDispatcher($app['events']);
            }

            return $repository;
        }));
    }
}
