"""Renews the positions of slow fills, because a busy cluster refuses a position that is too old."""
import logging
import os
import threading
from contextlib import contextmanager

INTERVAL_SECONDS = 1

logger = logging.getLogger(__name__)
# A forked worker doesn't inherit its parent's thread, so each process has its own set of fills.
fills_by_pid = {}


class Fill:
    def __init__(self, client, key, position):
        self.client, self.key, self.position = client, key, position


@contextmanager
def renewing(fill):
    """Keeps fill.position recent for as long as its key is unchanged."""
    fills = fills_of_this_process()
    fills.add(fill)
    try:
        yield
    finally:
        fills.discard(fill)


def fills_of_this_process():
    new = set()
    fills = fills_by_pid.setdefault(os.getpid(), new)
    if fills is new:
        try:
            threading.Thread(target=renew_forever, args=[fills], name="tgcache-renewal", daemon=True).start()
        except RuntimeError:
            del fills_by_pid[os.getpid()]
            logger.exception("Couldn't start the thread that renews slow fills")
    return fills


def renew_forever(fills):
    while True:
        earlier = fills.copy()
        threading.Event().wait(INTERVAL_SECONDS)
        connections = {}
        for fill in earlier & fills.copy():
            try:
                position = renew(fill, connections)
            except Exception:
                logger.warning("Couldn't renew a slow fill, and will try again", exc_info=True)
                continue
            if position is None:
                # The fill keeps its old position, which tgcache will refuse.
                fills.discard(fill)
            else:
                fill.position = position
        for connection in connections.values():
            connection.disconnect()


def renew(fill, connections):
    """Connects outside the pool, because taking its last connection would make a request fail."""
    pool = fill.client.connection_pool
    options = pool.connection_kwargs
    # With Sentinel, the pool takes the place of an address.
    database = (id(options.get("connection_pool")), *map(options.get, ["host", "port", "path", "db", "username"]))
    if database not in connections:
        connections[database] = pool.connection_class(**options)
    connections[database].send_command("TGCACHE", "UNCHANGED", fill.key, fill.position)
    return connections[database].read_response()
