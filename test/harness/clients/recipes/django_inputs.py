"""Gives one Django cache backend every kind of key, timeout, value and option, and prints the outcomes."""
import asyncio
import datetime
import decimal
import enum
import fractions
import json
import socket
import sys
import uuid
import warnings

import django
import redis
from django.conf import settings
from django.utils.functional import lazystr
from django.utils.module_loading import import_string

backend, port = sys.argv[1:]
url = f"redis://127.0.0.1:{port}/1"
settings.configure()
warnings.simplefilter("ignore")
server = redis.Redis.from_url(url)
outcomes = {}
# Nothing listens on this port, and nothing else can take it.
reserved = socket.socket()
reserved.bind(("127.0.0.1", 0))
down = "redis://127.0.0.1:%d/1" % reserved.getsockname()[1]


class Color(enum.IntEnum):
    RED = 1


class JsonSerializer:
    dumps, loads = staticmethod(json.dumps), staticmethod(json.loads)


def make_cache(LOCATION=url, **params):
    return import_string(backend)(LOCATION, params)


def observe(name, action):
    server.flushdb()
    try:
        result = repr(action())
    except Exception as error:
        outcomes[name] = {"error": repr(error)}
        return
    stored = {repr(key): [repr(server.get(key)), round(server.ttl(key) / 100)] for key in server.keys()}
    outcomes[name] = {"result": result, "stored": stored}


def fill(name, key="k", value="v", params={}, is_guarded=True, **arguments):
    cache = make_cache(**params)
    observe(name, lambda: [cache.get_or_set(key, lambda: each, **arguments) for each in [value, "again"]])
    if is_guarded and outcomes[name].get("stored"):
        server.flushdb()
        cache.get_or_set(key, lambda: server.flushdb() and value, **arguments)
        outcomes[name]["isStale"] = server.dbsize() > 0


for key in ["", "é *[", "k" * 300, b"\xff", 7, 1.5, None, True, ("a", 1), uuid.UUID(int=7), lazystr("k"), Color.RED]:
    fill(f"key {type(key).__name__} {key}", key=key)
for timeout in [None, 600, 600.5, "600", 0, -1, False, decimal.Decimal(600), fractions.Fraction(1201, 2),
                datetime.timedelta(minutes=10), float("inf")]:
    fill(f"timeout {timeout!r}", timeout=timeout)
for value in [None, 0, True, 1.5, 2**70, "", "7", b"\xff", Color.RED, {"a": [1]}]:
    fill(f"value {value!r}", value=value)
for version in [0, 2, "beta"]:
    fill(f"version {version!r}", version=version)
for params in [{"TIMEOUT": None}, {"TIMEOUT": 0}, {"TIMEOUT": "600"}, {"KEY_PREFIX": "a*[é"}, {"VERSION": 3},
               {"LOCATION": [url, url]}, {"LOCATION": f"{url},{url}"}, {"LOCATION": down}]:
    fill(f"settings {params}".replace(down, "down"), params=params)
fill("key function", params={"KEY_FUNCTION": lambda key, prefix, version: f"{version}/{key}"})

if "django_redis" in backend:
    for options in [
        {"SERIALIZER": "django_redis.serializers.json.JSONSerializer"},
        {"COMPRESSOR": "django_redis.compressors.zlib.ZlibCompressor"},
        {"PICKLE_VERSION": 2},
        {"SOCKET_TIMEOUT": 30, "CLOSE_CONNECTION": True},
    ]:
        fill(f"options {options}", value="v" * 100, params={"OPTIONS": options})
    sharded = {"OPTIONS": {"CLIENT_CLASS": "django_redis.client.ShardClient"}}
    fill("shards", params=sharded, is_guarded=False)
    fill("ignored outage", params={"LOCATION": down, "OPTIONS": {"IGNORE_EXCEPTIONS": True}})
    fill("writable replica", timeout=None, params={"LOCATION": [down, url], "OPTIONS": {"REPLICA_READ_ONLY": False}})
else:
    fill("serializer", params={"OPTIONS": {"serializer": JsonSerializer}})
    fill("decoded replies", params={"OPTIONS": {"serializer": JsonSerializer, "decode_responses": True}})
    fill("pool", params={"OPTIONS": {"pool_class": "redis.BlockingConnectionPool", "max_connections": 1}})
    fill("RESP3", params={"OPTIONS": {"protocol": 3}})

cache = make_cache()
calls = {
    "hit with an unusable timeout": lambda: cache.get_or_set("a", str, datetime.timedelta(1)),
    "keywords": lambda: cache.get_or_set(key="k", default=dict, timeout=600, version=2),
    "plain default": lambda: cache.get_or_set("k", "v"),
    "delete": lambda: [cache.delete("a"), cache.delete(key="b", version=1), cache.delete("c", 2)],
    "delete_many iterator": lambda: cache.delete_many(iter("ab")),
    "delete_many dict": lambda: cache.delete_many(keys={"a": 1}, version=1),
    "delete_many empty": lambda: cache.delete_many([]),
    "delete_many None": lambda: cache.delete_many(None),
    "incr_version": lambda: cache.incr_version("a"),
    "clear": cache.clear,
}
if django.VERSION >= (4, 0):
    calls["async"] = lambda: asyncio.run(cache.aget_or_set("k", lambda: "v", timeout=600))
if "django_redis" in backend:
    calls["pattern"] = lambda: [cache.delete_pattern(each) for each in [7, lazystr("a*"), "[bc]"]]
    calls["pattern with positions"] = lambda: cache.delete_pattern("a*", 1, "", server)
    calls["pattern with keywords"] = lambda: cache.delete_pattern(pattern="*", itersize=100, client=server)
    calls["pattern with shards"] = lambda: make_cache(**sharded).delete_pattern("a*", 1)
for name, call in calls.items():
    observe(name, lambda: [cache.set_many({"a": 1, "b": 2}), call()])
print(json.dumps(outcomes))
