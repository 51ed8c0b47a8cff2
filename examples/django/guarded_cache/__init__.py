"""Django cache backends whose get_or_set never stores an invalidated value. They need tgcache."""
from functools import partial

from asgiref.sync import sync_to_async
from django.core.cache.backends.base import DEFAULT_TIMEOUT
from django.db import connections

MISSING = object()


def now_and_on_commit(delete):
    """Repeats a deletion after the commit, because until then others still load the old row."""
    for connection in connections.all():
        if connection.in_atomic_block:
            connection.on_commit(delete)
    return delete()


class GuardedFills:
    """A mixin for a Redis backend that provides _command, _full_key and _encode."""

    def get_or_set(self, key, default, timeout=DEFAULT_TIMEOUT, version=None):
        if timeout is DEFAULT_TIMEOUT:
            timeout = self.default_timeout
        if not callable(default) or (timeout is not None and timeout <= 0):
            return super().get_or_set(key, default, timeout=timeout, version=version)
        value = self.get(key, MISSING, version=version)
        if value is not MISSING:
            return value

        full_key = self._full_key(key, version)
        # There is no reply if the backend is configured to ignore an outage.
        position, stored = self._command("TGCACHE", "GET", full_key) or (None, None)
        value = default()
        if position is not None and stored is None:
            ttl = [] if timeout is None else ["PX", max(1, int(timeout * 1000))]
            # tgcache refuses this if the key was written or deleted since that position.
            self._command("SET", full_key, self._encode(value), *ttl, "IFUNCHANGED", position)
        # As in Django, concurrent callers all get the value that was stored first.
        return self.get(key, value, version=version)

    async def aget_or_set(self, *args, **kwargs):
        return await sync_to_async(self.get_or_set)(*args, **kwargs)

    def delete(self, *args, **kwargs):
        return now_and_on_commit(partial(super().delete, *args, **kwargs))

    def delete_many(self, keys, *args, **kwargs):
        return now_and_on_commit(partial(super().delete_many, list(keys), *args, **kwargs))

    def clear(self):
        return now_and_on_commit(super().clear)
