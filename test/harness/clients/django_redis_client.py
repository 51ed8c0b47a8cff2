"""django-redis as an application has it, driven by a test: one JSON array a line in, one JSON
object a line out. ["INCR", key] adds one; ["INCRS", key, count] adds so many ones at once.

Arguments: the mode, which is not used, and the addresses of the nodes, which it asks as Sentinels.
"""

import json
import sys
import threading

from django.conf import settings

SENTINELS = [address.split(":") for address in sys.argv[2:]]

settings.configure(
    DJANGO_REDIS_CONNECTION_FACTORY="django_redis.pool.SentinelConnectionFactory",
    CACHES={
        "default": {
            "BACKEND": "django_redis.cache.RedisCache",
            "LOCATION": "redis://tgcache/0",
            "OPTIONS": {
                "CLIENT_CLASS": "django_redis.client.SentinelClient",
                "SENTINELS": [(host, int(port)) for host, port in SENTINELS],
            },
        }
    },
)

from django.core.cache import cache  # noqa: E402  It reads the settings.


def together(key, count):
    failed = []

    def add():
        try:
            cache.incr(key)
        except Exception as error:
            failed.append(f"{type(error).__name__}: {error}")

    threads = [threading.Thread(target=add) for _ in range(count)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if failed:
        raise RuntimeError(failed[0])


def carry_out(name, key, *rest):
    if name == "ADD":
        return str(cache.add(key, 0, timeout=None))
    if name == "GET":
        return str(cache.get(key))
    if name == "INCRS":
        return together(key, int(rest[0]))
    return str(cache.incr(key))


for line in sys.stdin:
    try:
        answer = {"reply": carry_out(*json.loads(line))}
    except Exception as error:
        answer = {"error": f"{type(error).__name__}: {error}"}
    print(json.dumps(answer), flush=True)
