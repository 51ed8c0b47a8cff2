"""A Django site whose rows PostgreSQL invalidates, driven through process-client.ts."""
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import django
from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import caches

readme = (Path(__file__).parents[4] / "examples/django/README.md").read_text()
configuration = {}
for block in re.findall(r"```python\n(CACHES.*?)```", readme, re.DOTALL):
    backend = os.environ.get("BACKEND_MODULE", "builtin")
    exec(block.replace("127.0.0.1:7001", sys.argv[2]).replace("builtin", backend), configuration)
settings.configure(CACHES=configuration["CACHES"], SECRET_KEY="test")
django.setup()
session = SessionStore()


def log_in():
    session.flush()
    session["user"] = "ada"
    session.save()


def read_session():
    return SessionStore(session.session_key).get("user")


def store(pk, price):
    caches["rows"].set_many({f"product:{pk}": price})
    caches["rows"].set(f"product:{pk}", price)


def read(pk):
    origin = "hit"

    def load():
        nonlocal origin
        origin = "miss"
        query = f"SELECT price FROM products WHERE id = {pk}"
        return subprocess.check_output([os.environ["PSQL"], os.environ["DATABASE_URL"], "-XAtc", query], text=True).strip()

    price = caches["rows"].get_or_set(f"product:{pk}", load)
    return f"{price} {origin}"


for line in sys.stdin:
    name, *arguments = json.loads(line)
    try:
        print(json.dumps({"reply": globals()[name](*arguments)}), flush=True)
    except Exception as error:
        print(json.dumps({"error": repr(error)}), flush=True)
