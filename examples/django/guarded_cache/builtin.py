"""Replaces django.core.cache.backends.redis.RedisCache, which exists since Django 4.0."""
from django.core.cache.backends.redis import RedisCache

from . import GuardedFills, execute


class GuardedCache(GuardedFills, RedisCache):
    def _send(self, key, *words):
        """Returns the client that answered, and its reply."""
        client = self._cache.get_client(key, write=True)
        return client, execute(client, words)

    def _full_key(self, key, version):
        return self.make_and_validate_key(key, version=version)

    def _encode(self, value):
        return self._cache._serializer.dumps(value)
