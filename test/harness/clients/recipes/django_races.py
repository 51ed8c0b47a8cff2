"""Runs the races of recipes.slow.test.ts on one Django cache backend, and prints the outcomes."""
import asyncio
import json
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

import django
import redis
from django.conf import settings
from django.core.cache import cache
from django.db import connection, transaction

backend, port = sys.argv[1:]
url = f"redis://127.0.0.1:{port}/1"
database = tempfile.NamedTemporaryFile()
settings.configure(
    CACHES={"default": {"BACKEND": backend, "LOCATION": url, "KEY_PREFIX": "app"}},
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": database.name}},
)
django.setup()
other_request = ThreadPoolExecutor(1)


def sql(text):
    with connection.cursor() as cursor:
        return (cursor.execute(text).fetchone() or [None])[0]


def load():
    return sql("SELECT name FROM users")


def race(invalidate, get_or_set=cache.get_or_set):
    def slow_load():
        other_request.submit(invalidate).result()
        return "old"

    cache.clear()
    assert get_or_set("user:7", slow_load) == "old"
    return cache.get_or_set("user:7", lambda: "new")


def race_with_commit():
    cache.clear()
    sql("CREATE TABLE users AS SELECT 'old' AS name")
    with transaction.atomic():
        sql("UPDATE users SET name = 'new'")
        cache.delete("user:7")
        assert other_request.submit(lambda: cache.get_or_set("user:7", load)).result() == "old"
    return cache.get_or_set("user:7", load)


races = {
    "delete": race(lambda: cache.delete("user:7")),
    "delete_many": race(lambda: cache.delete_many(["user:7"])),
    "clear": race(lambda: cache.clear()),
    "commit": race_with_commit(),
}
if hasattr(cache, "delete_pattern"):
    races["pattern"] = race(lambda: cache.delete_pattern("user:*"))
if django.VERSION >= (4, 0):
    races["async"] = race(lambda: cache.delete("user:7"), lambda *args: asyncio.run(cache.aget_or_set(*args)))

# Everything else must work the same on both backends.
assert race(lambda: cache.delete("user:8")) == "old"
for at, value in enumerate([None, 0, "é", b"\xff", {"a": [1]}]):
    assert cache.get_or_set(at, lambda: value, 60, version=2) == value
    assert cache.get(at, "missing", version=2) == value
ttl = redis.Redis.from_url(url).ttl
assert 0 < ttl("app:2:0") <= 60
assert cache.get_or_set("forever", lambda: 1, None) == 1 and ttl("app:1:forever") == -1
assert cache.incr("forever") == 2
assert cache.get_or_set("never", lambda: 1, 0) == 1 and "never" not in cache
assert cache.get_or_set("plain", 1) == cache.get("plain") == 1
assert cache.get_or_set("token", lambda: cache.add("token", "first") and "second") == "first"
assert cache.get("pair") is None
cache.delete("pair")
cache.set("pair", 1)
assert cache.get("pair") == 1
print(json.dumps(races))
