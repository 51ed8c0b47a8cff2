"""Reads a key through the cache, with a guarded fill."""
import logging
import os
import sys

import redis


def get_or_load(client, key, load, ttl=600, options=()):
    position, value = client.execute_command("TGCACHE", "GET", key)
    if value is not None:
        return value
    value = load()
    try:
        # The cluster refuses this if the key was written or deleted since the miss.
        client.execute_command("SET", key, value, "EX", ttl, "IFUNCHANGED", position, *options)
    except redis.RedisError as error:
        logging.warning("%s may not be cached: %s", key, error)
    return value


if __name__ == "__main__":
    url = os.environ.get("TGCACHE", "redis://127.0.0.1:7001")
    client = redis.Redis.from_url(url, decode_responses=True)
    print(get_or_load(client, sys.argv[1], lambda: input("row? ")))
