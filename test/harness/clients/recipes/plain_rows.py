"""Reads rows with redis-py and examples/guarded-fills, driven through process-client.ts."""
import json
import os
import subprocess
import sys

import redis
from cache import get_or_load


class Client:
    """Follows MOVED to another shard."""

    def execute_command(self, *words):
        try:
            return self.at(sys.argv[2]).execute_command(*words)
        except redis.ResponseError as error:
            if not str(error).startswith("MOVED "):
                raise
            return self.at(str(error).split()[-1]).execute_command(*words)

    def at(self, address):
        return redis.Redis.from_url(f"redis://{address}", decode_responses=True)


def log_in():
    Client().execute_command("SET", "session:1", "ada")


def read_session():
    return Client().execute_command("GET", "session:1")


def read(pk):
    origin = "hit"

    def load():
        nonlocal origin
        origin = "miss"
        query = f"SELECT price FROM products WHERE id = {pk}"
        return subprocess.check_output([os.environ["PSQL"], os.environ["DATABASE_URL"], "-XAtc", query], text=True).strip()

    price = get_or_load(Client(), f"plain:product:{pk}", load, options=["RELAYED"])
    return f"{price} {origin}"


for line in sys.stdin:
    name, *arguments = json.loads(line)
    try:
        print(json.dumps({"reply": globals()[name](*arguments)}), flush=True)
    except Exception as error:
        print(json.dumps({"error": repr(error)}), flush=True)
