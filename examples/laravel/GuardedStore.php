<?php

namespace App\Cache;

use Closure;
use Illuminate\Cache\RedisStore;
use Illuminate\Redis\Connections\PhpRedisClusterConnection;
use Illuminate\Redis\Connections\PredisClusterConnection;
use Redis;
use RuntimeException;

/** A Redis store with tgcache's commands for guarded fills, on phpredis or Predis. */
class GuardedStore extends RedisStore
{
    /** The positions of the fills that are being written right now, by key. */
    private array $positions = [];

    /** Passes the result of $load to $write, whose write is refused if the key has changed since. */
    public function fill(string $key, Closure $load, Closure $write): mixed
    {
        $position = $this->canGuard() ? $this->command('TGCACHE', 'GET', $this->fullKey($key))[0] : null;
        $value = $load();
        $this->positions[$key] = $position;
        try {
            $write($value);
        } finally {
            unset($this->positions[$key]);
        }

        return $value;
    }

    /** Refuses the fills in progress under a prefix. Call it before you delete keys by pattern. */
    public function fence(string $prefix): void
    {
        if ($this->canGuard()) {
            $this->command('TGCACHE', 'FENCE', $this->fullKey($prefix));
        }
    }

    public function put($key, $value, $seconds)
    {
        return isset($this->positions[(string) $key])
            ? $this->putIfUnchanged((string) $key, $value, ['EX', (int) max(1, $seconds)])
            : parent::put($key, $value, $seconds);
    }

    public function forever($key, $value)
    {
        return isset($this->positions[(string) $key])
            ? $this->putIfUnchanged((string) $key, $value, [])
            : parent::forever($key, $value);
    }

    private function putIfUnchanged(string $key, mixed $value, array $ttl): bool
    {
        $options = [...$ttl, 'IFUNCHANGED', $this->positions[$key]];
        unset($this->positions[$key]);

        return (bool) $this->command('SET', $this->fullKey($key), $this->encode($value), ...$options);
    }

    private function canGuard(): bool
    {
        $connection = $this->connection();

        return ! ($connection instanceof PhpRedisClusterConnection || $connection instanceof PredisClusterConnection);
    }

    /** Raw commands bypass the client's key prefix. */
    private function fullKey(string $key): string
    {
        $client = $this->connection()->client();

        return $client instanceof Redis
            ? $client->_prefix($this->prefix.$key)
            : $client->getOptions()->prefix?->getPrefix().$this->prefix.$key;
    }

    /** Raw commands also bypass phpredis's serializer and compression. */
    private function encode(mixed $value): string
    {
        $connection = $this->connection();
        $value = method_exists($this, 'connectionAwareSerialize')
            ? $this->connectionAwareSerialize($value, $connection)
            : $this->serialize($value);

        return $connection->client() instanceof Redis ? $connection->pack([$value])[0] : $value;
    }

    private function command(string|int ...$words): mixed
    {
        $client = $this->connection()->client();
        if ($client instanceof Redis) {
            $client->clearLastError();
            $reply = $this->connection()->executeRaw($words);
            $error = $client->getLastError();
            // With the stock driver, phpredis reports a TTL that is too long as a failed write.
            if (str_starts_with($error ?? '', 'ERR invalid expire time')) {
                return false;
            }
        } else {
            $reply = $client->executeRaw($words, $isError);
            $error = $isError ? $reply : null;
        }

        return $error === null ? $reply : throw new RuntimeException($error);
    }
}
