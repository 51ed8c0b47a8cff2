<?php

namespace Tgcache\Laravel;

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

    private bool $isRelayed = false;

    /** Makes fills depend on a relay that invalidates their keys. */
    public function setRelayed(bool $isRelayed): void
    {
        $this->isRelayed = $isRelayed;
    }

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
        return match (true) {
            isset($this->positions[(string) $key]) => $this->putIfUnchanged((string) $key, $value, ['EX', (int) max(1, $seconds)]),
            $this->isRelayed => $this->drop((string) $key),
            default => parent::put($key, $value, $seconds),
        };
    }

    public function putMany(array $values, $seconds)
    {
        if (! $this->isRelayed) {
            return parent::putMany($values, $seconds);
        }

        return ! in_array(false, array_map(fn ($key) => $this->drop((string) $key), array_keys($values)));
    }

    public function forever($key, $value)
    {
        return match (true) {
            isset($this->positions[(string) $key]) => $this->putIfUnchanged((string) $key, $value, []),
            $this->isRelayed => $this->drop((string) $key),
            default => parent::forever($key, $value),
        };
    }

    /** A relayed prefix would drop the value. Having it expire also works before a relay has come. */
    private function drop(string $key): bool
    {
        return $this->canGuard() ? (bool) $this->command('SET', $this->fullKey($key), '', 'PXAT', 1) : $this->forget($key);
    }

    private function putIfUnchanged(string $key, mixed $value, array $ttl): bool
    {
        $words = ['SET', $this->fullKey($key), $this->encode($value), ...$ttl, 'IFUNCHANGED', $this->positions[$key]];
        unset($this->positions[$key]);
        if ($this->isRelayed) {
            try {
                return (bool) $this->command(...[...$words, 'RELAYED']);
            } catch (RuntimeException $error) {
                // A cluster below level 16 doesn't know RELAYED, and gets an ordinary fill.
                if (! str_starts_with($error->getMessage(), 'ERR syntax error')) {
                    throw $error;
                }
            }
        }

        return (bool) $this->command(...$words);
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
