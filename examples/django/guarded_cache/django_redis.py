"""Replaces django_redis.cache.RedisCache."""
import re

from django_redis.cache import RedisCache, omit_exception
from django_redis.client import HerdClient, ShardClient
from django_redis.exceptions import ConnectionInterrupted
from redis import RedisError

from . import GuardedFills, execute, now_and_on_commit

# This excludes a plain "*", which always needs its fence.
LEADING_WILDCARD = re.compile(r"\*+[^*]")


def literal_prefix(pattern):
    return re.split(r"[*?\[\\]", pattern)[0]


class GuardedCache(GuardedFills, RedisCache):
    def get_or_set(self, *args, **kwargs):
        backend = GuardedFills if self._can_guard() else RedisCache
        return backend.get_or_set(self, *args, **kwargs)

    def delete_pattern(self, pattern, *args, **kwargs):
        def delete():
            if self._can_guard():
                self._fence(pattern, *args, **kwargs)
            return RedisCache.delete_pattern(self, pattern, *args, **kwargs)

        return now_and_on_commit(delete)

    def _can_guard(self):
        return not isinstance(self.client, (HerdClient, ShardClient))

    def _fence(self, pattern, version=None, prefix=None, client=None, itersize=None, **_):
        """SCAN can't find the keys that are still being loaded, so this refuses their fills."""
        if self._option("FENCE_LEADING_WILDCARDS", True) or not LEADING_WILDCARD.match(str(pattern)):
            fenced = literal_prefix(self.client.make_pattern(pattern, version=version, prefix=prefix))
            self._send(fenced, "TGCACHE", "FENCE", fenced)

    def _option(self, name, default):
        return self._params.get("OPTIONS", {}).get(name, default)

    @omit_exception
    def _send(self, key, *words):
        """Returns the client that answered, and its reply."""
        for client in self._writable_clients():
            try:
                return client, execute(client, words)
            except RedisError as error:
                cause = error
        raise ConnectionInterrupted(connection=client) from cause

    def _writable_clients(self):
        yield self.client.get_client(write=True)
        if not self._option("REPLICA_READ_ONLY", True):
            servers = range(len(self.client._server))
            for index in servers[1:]:
                yield self.client.get_client(write=True, tried=[other for other in servers if other != index])

    def _full_key(self, key, version):
        return self.client.make_key(key, version=version)

    def _encode(self, value):
        return self.client.encode(value)
