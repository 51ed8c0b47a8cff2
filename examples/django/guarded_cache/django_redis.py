"""Replaces django_redis.cache.RedisCache."""
import re

from django_redis.cache import RedisCache, omit_exception
from django_redis.client import HerdClient, ShardClient
from django_redis.exceptions import ConnectionInterrupted
from redis import RedisError

from . import GuardedFills, now_and_on_commit


def literal_prefix(pattern):
    return re.split(r"[*?\[\\]", pattern)[0]


class GuardedCache(GuardedFills, RedisCache):
    def get_or_set(self, *args, **kwargs):
        backend = GuardedFills if self._can_guard() else RedisCache
        return backend.get_or_set(self, *args, **kwargs)

    def delete_pattern(self, pattern, version=None, prefix=None, **kwargs):
        def delete():
            # SCAN can't find the keys that are still being loaded, so refuse their fills first.
            if self._can_guard():
                full_pattern = self.client.make_pattern(pattern, version=version, prefix=prefix)
                self._command("TGCACHE", "FENCE", literal_prefix(full_pattern))
            return RedisCache.delete_pattern(self, pattern, version=version, prefix=prefix, **kwargs)

        return now_and_on_commit(delete)

    def _can_guard(self):
        return not isinstance(self.client, (HerdClient, ShardClient))

    @omit_exception
    def _command(self, *words):
        client = self.client.get_client(write=True)
        try:
            return client.execute_command(*words)
        except RedisError as error:
            raise ConnectionInterrupted(connection=client) from error

    def _full_key(self, key, version):
        return self.client.make_key(key, version=version)

    def _encode(self, value):
        return self.client.encode(value)
