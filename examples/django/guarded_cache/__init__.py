"""Django cache backends whose get_or_set never stores an invalidated value. They need tgcache."""
from functools import partial
from numbers import Number

from asgiref.sync import sync_to_async
from django.core.cache.backends.base import DEFAULT_TIMEOUT
from django.db import connections
from redis import ResponseError

from .renewal import Fill, renewing

MISSING = object()


def now_and_on_commit(delete):
    """Repeats a deletion after the commit, because until then others still load the old row."""
    for connection in connections.all():
        if connection.in_atomic_block:
            connection.on_commit(delete)
    return delete()


def execute(client, words):
    """Sends a command. A cluster below level 16 doesn't know RELAYED, and gets an ordinary fill."""
    try:
        return client.execute_command(*words)
    except ResponseError as error:
        if words[-1] != "RELAYED" or str(error) != "syntax error":
            raise
        return client.execute_command(*words[:-1])


class GuardedFills:
    """A mixin for a Redis backend that provides _send, _full_key and _encode."""

    def __init__(self, server, params):
        super().__init__(server, params)
        self._is_relayed = bool(params.get("RELAYED"))

    def get_or_set(self, key, default, timeout=DEFAULT_TIMEOUT, version=None):
        if not callable(default):
            return super().get_or_set(key, default, timeout=timeout, version=version)
        value = self.get(key, MISSING, version=version)
        if value is not MISSING:
            return value

        fill = self._begin_fill(self._full_key(key, version))
        if fill is None:
            value = default()
        else:
            with renewing(fill):
                value = default()
                self._store(fill, value, self.default_timeout if timeout is DEFAULT_TIMEOUT else timeout)
        # As in Django, concurrent callers all get the value that was stored first.
        return self.get(key, value, version=version)

    def _begin_fill(self, key):
        # There is no reply if the backend is configured to ignore an outage.
        sent = self._send(key, "TGCACHE", "GET", key)
        if sent is None:
            return None
        client, (position, stored) = sent
        return Fill(client, key, position) if stored is None else None

    def _store(self, fill, value, timeout):
        if timeout is not None and not isinstance(timeout, Number):
            timeout = int(timeout)  # Django accepts a string, such as one from the environment.
        if timeout is None or timeout > 0:
            ttl = [] if timeout is None else ["PX", max(1, int(timeout * 1000))]
            # tgcache refuses this if the key was written or deleted since that position.
            guard = ["IFUNCHANGED", fill.position, *(["RELAYED"] if self._is_relayed else [])]
            self._send(fill.key, "SET", fill.key, self._encode(value), *ttl, *guard)

    def set(self, key, value, timeout=DEFAULT_TIMEOUT, version=None, *args, **options):
        if not self._is_relayed or args or options.get("nx") or options.get("xx"):
            return super().set(key, value, timeout, version, *args, **options)
        # A relayed prefix would drop the value. Having it expire also works before a relay has come.
        key = self._full_key(key, version)
        return self._send(key, "SET", key, "", "PXAT", 1) is not None

    def set_many(self, data, timeout=DEFAULT_TIMEOUT, version=None, *args, **options):
        if not self._is_relayed:
            return super().set_many(data, timeout, version, *args, **options)
        return [key for key in data if not self.set(key, None, version=version)]

    async def aget_or_set(self, *args, **kwargs):
        return await sync_to_async(self.get_or_set)(*args, **kwargs)

    def delete(self, *args, **kwargs):
        return now_and_on_commit(partial(super().delete, *args, **kwargs))

    def delete_many(self, keys, *args, **kwargs):
        # An iterator would be empty the second time.
        keys = None if keys is None else list(keys)
        return now_and_on_commit(partial(super().delete_many, keys, *args, **kwargs))

    def clear(self):
        return now_and_on_commit(super().clear)
