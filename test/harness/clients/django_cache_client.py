"""The cache of Django, driven by a test: one JSON array a line in, one JSON object a line out.

Arguments: the mode, which is not used, and the address of a node.
"""

import json
import os
import sys

from django.conf import settings

settings.configure(
    CACHES={
        "default": {
            "BACKEND": "django.core.cache.backends.redis.RedisCache",
            "LOCATION": f"{os.environ.get('REDIS_SCHEME', 'redis')}://{sys.argv[2]}",
        }
    }
)

from django.core.cache import cache  # noqa: E402  It reads the settings.


def execute(name, key, value=None):
    return cache.set(key, value) if name == "SET" else cache.get(key)


for line in sys.stdin:
    try:
        answer = {"reply": execute(*json.loads(line))}
    except Exception as error:
        answer = {"error": f"{type(error).__name__}: {error}"}
    print(json.dumps(answer), flush=True)
