"""Runs slow fills and wildcard deletions on one guarded Django backend, and prints which fills were stored."""
import json
import logging
import os
import sys
import threading
import time

import redis
from django.conf import settings
from django.utils.module_loading import import_string
from guarded_cache import renewal

backend, port = sys.argv[1:]
url = f"redis://127.0.0.1:{port}/1"
settings.configure()
renewal.INTERVAL_SECONDS = 0.02
logging.disable()
server = redis.Redis.from_url(url)
renewals = []
writes = []
before_renewal = []
send_command = redis.Connection.send_command


def watch(connection, *words, **options):
    if words[:2] == ("TGCACHE", "UNCHANGED"):
        try:
            while before_renewal:
                before_renewal.pop()()
        finally:
            renewals.append(words)
    if words[0] == "SET":
        writes.append(words)
    send_command(connection, *words, **options)


redis.Connection.send_command = watch


def make_cache(location=url, **options):
    return import_string(backend)(location, {"OPTIONS": options})


def wait_until(condition):
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline, "the fill wasn't renewed"
        time.sleep(0.005)


def wait_for_renewal(key=":1:report"):
    """Waits for a renewal to start and finish. The first one that we see may have started earlier."""
    start = len(renewals)
    wait_until(lambda: sum(words[2] == key for words in renewals[start:]) >= 3)


def outlast_history(*key):
    """A shard remembers 1,024 fences."""
    for _ in range(2):
        with server.pipeline(transaction=False) as pipeline:
            for at in range(600):
                pipeline.execute_command("TGCACHE", "FENCE", f"other:{at}")
            pipeline.execute()
        wait_for_renewal(*key)


def is_stored(during_load, cache=make_cache(), key="report"):
    def load():
        assert threading.current_thread() is threading.main_thread()
        during_load()
        return "loaded"

    cache.delete(key)
    assert cache.get_or_set(key, load) == "loaded"
    return cache.has_key(key)


def delete_before_renewal():
    wait_for_renewal()
    before_renewal.append(lambda: server.delete(":1:report"))
    wait_until(lambda: not before_renewal)
    # Once another fill has been renewed, the thread is done with this one.
    assert is_stored(lambda: wait_for_renewal(":1:inner"), key="inner")


def fail_one_renewal():
    def fail():
        raise redis.ConnectionError()

    before_renewal.append(fail)
    outlast_history()


def in_child(check):
    pid = os.fork()
    if pid == 0:
        os._exit(0 if check() else 1)
    return os.waitpid(pid, 0)[1] == 0


def with_full_pool():
    is_builtin = "builtin" in backend
    options = {"max_connections": 1} if is_builtin else {"CONNECTION_POOL_KWARGS": {"max_connections": 1}}
    # django-redis shares its pools by URL.
    cache = make_cache(f"{url}?client_name=small", **options)
    pool = (cache._cache if is_builtin else cache.client).get_client(write=True).connection_pool

    def hold_connection():
        connection = pool.get_connection(*([] if is_builtin else ["GET"]))
        outlast_history()
        pool.release(connection)

    return is_stored(hold_connection, cache)


def in_two_databases():
    """The same key is deleted in one database only, so each renewal must ask the right one."""
    other = make_cache(url[:-1] + "2")

    def inner():
        other.delete("report")
        outlast_history()

    inner_results = []
    return is_stored(lambda: inner_results.append(is_stored(inner, other))) and inner_results == [False]


stored = {
    "slow": is_stored(outlast_history),
    "deleted just before a renewal": is_stored(delete_before_renewal),
    "deleted after a renewal": is_stored(lambda: [wait_for_renewal(), server.delete(":1:report")]),
    "after a failed renewal": is_stored(fail_one_renewal),
    "in a forked worker": in_child(lambda: is_stored(outlast_history)),
    "with a full pool": with_full_pool(),
    "in two databases": in_two_databases(),
}
assert threading.active_count() == 2
assert not renewal.fills_by_pid[os.getpid()]

# Unlike Django's own backend, the recipe keeps the fraction of a timeout.
make_cache().get_or_set("brief", lambda: 1, 0.5)
assert writes[-1][3:5] == ("PX", 500)

if "django_redis" in backend:
    for name, cache in [("by default", make_cache()), ("with the option", make_cache(FENCE_LEADING_WILDCARDS=False))]:
        for pattern in ["*products*", "*", "**", "rep*"]:
            cache.set("products", 1)
            stored[f"{pattern} {name}"] = is_stored(lambda: cache.delete_pattern(pattern))
            assert cache.has_key("products") == (pattern == "rep*")
print(json.dumps(stored))
