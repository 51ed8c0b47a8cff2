"""A redis-py client that a test drives: one JSON array a line in, one JSON object a line out.

Arguments: the mode (stock, cached, plain, cluster, sentinel) and the addresses of the nodes. The
variable REDIS_TLS holds more options of the client as JSON.
"""

import json
import logging
import os
import sys

import redis
from redis.backoff import ExponentialBackoff
from redis.cluster import ClusterNode, RedisCluster
from redis.retry import Retry
from redis.sentinel import Sentinel

TLS = json.loads(os.environ.get("REDIS_TLS", "{}"))
LOST = [redis.exceptions.ConnectionError, redis.exceptions.TimeoutError]


def patience():
    """Retries, as redis-py offers them, long enough for a node to come back."""
    return {"retry": Retry(ExponentialBackoff(cap=0.2, base=0.01), 50), "retry_on_error": LOST}


def counting_cache():
    """The default cache, which also counts the reads that it has answered."""
    from redis.cache import CacheConfig, CacheEntryStatus, DefaultCache

    class CountingCache(DefaultCache):
        hits = 0

        def get(self, key):
            entry = super().get(key)
            self.hits += entry is not None and entry.status == CacheEntryStatus.VALID
            return entry

    return CountingCache(CacheConfig())


def connect(mode, addresses):
    if mode == "stock":
        # A busy machine may take longer than the 5 seconds that it waits.
        return redis.Redis(*addresses[0], decode_responses=True, socket_timeout=60)
    if mode == "cached":
        return redis.Redis(*addresses[0], decode_responses=True, cache=counting_cache())
    if mode == "plain":
        return redis.Redis(*addresses[0], decode_responses=True, **patience(), **TLS)
    if mode == "cluster":
        nodes = [ClusterNode(host, port) for host, port in addresses]
        # Otherwise 4.3.4 cannot look for the cluster again once a node was lost: it then copies
        # itself, lock and all ("cannot pickle '_thread.lock' object").
        return RedisCluster(
            startup_nodes=nodes, dynamic_startup_nodes=False, decode_responses=True, **TLS
        )
    sentinel = Sentinel(addresses, decode_responses=True)
    return sentinel.master_for("tgcache", **patience())


def execute(client, words):
    if sys.argv[1] != "cached":
        return client.execute_command(*words)
    if words[0] == "HITS":
        return client.get_cache().hits
    # The cache goes by the keys.
    return client.execute_command(*words, keys=words[1:2])


def main():
    # It logs every error that it retries, with its stack.
    logging.getLogger().addHandler(logging.NullHandler())
    pairs = [address.split(":") for address in sys.argv[2:]]
    client = connect(sys.argv[1], [(host, int(port)) for host, port in pairs])
    for line in sys.stdin:
        try:
            words = json.loads(line)
            answer = {"reply": execute(client, words)}
        except Exception as error:  # RedisCluster hands on more than its own kinds.
            answer = {"error": f"{type(error).__name__}: {error}"}
        print(json.dumps(answer), flush=True)


main()
