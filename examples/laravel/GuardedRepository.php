<?php

namespace App\Cache;

use Closure;
use Illuminate\Cache\Repository;
use UnitEnum;

/** A cache whose remember() never stores an invalidated value. */
class GuardedRepository extends Repository
{
    public function remember($key, $ttl, Closure $callback)
    {
        $key = $key instanceof UnitEnum ? $key->value ?? $key->name : $key;
        $write = fn ($value) => $this->put($key, $value, value($ttl, $value));

        return $this->get($key) ?? $this->store->fill($key, $callback, $write);
    }

    public function rememberForever($key, Closure $callback)
    {
        return $this->remember($key, null, $callback);
    }
}
