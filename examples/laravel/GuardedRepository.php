<?php

namespace Tgcache\Laravel;

use Closure;
use Illuminate\Cache\Repository;
use UnitEnum;

/** A cache whose remember() never stores an invalidated value. */
class GuardedRepository extends Repository
{
    public function remember($key, $ttl, Closure $callback)
    {
        return $this->rememberWithWarmth($key, $ttl, $callback)[0];
    }

    /** Returns the value, and whether it was already cached. */
    public function rememberWithWarmth($key, $ttl, Closure $callback): array
    {
        $key = $key instanceof UnitEnum ? $key->value ?? $key->name : $key;
        $cached = $this->get($key);
        if ($cached !== null) {
            return [$cached, true];
        }
        $write = fn ($value) => $this->put($key, $value, value($ttl, $value));

        // setStore() may have replaced the store.
        return $this->store instanceof GuardedStore
            ? [$this->store->fill((string) $key, $callback, $write), false]
            : [tap($callback(), $write), false];
    }

    public function rememberForever($key, Closure $callback)
    {
        return $this->remember($key, null, $callback);
    }
}
