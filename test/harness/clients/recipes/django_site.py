"""A Django site with its sessions and cached rows in one cache, driven through process-client.ts."""
import json
import sys
from concurrent.futures import ThreadPoolExecutor

import django
from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache

settings.configure(
    CACHES={"default": {"BACKEND": "guarded_cache.builtin.GuardedCache", "LOCATION": f"redis://{sys.argv[2]}/1"}},
    SECRET_KEY="test",
)
django.setup()
cookies = {}
requests = ThreadPoolExecutor(20)


def log_in(user, cart):
    session = SessionStore()
    session["cart"] = cart
    session.save()
    cookies[user] = session.session_key


def read_session(user):
    return SessionStore(cookies[user]).get("cart")


def load(size, *rows):
    list(requests.map(lambda row: cache.get_or_set(row, lambda: row.ljust(int(size), "."), 3600), rows))


for line in sys.stdin:
    name, *arguments = json.loads(line)
    print(json.dumps({"reply": globals()[name](*arguments)}), flush=True)
