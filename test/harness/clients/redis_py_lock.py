"""Threads that add one to a number, each step under redis-py's Lock."""
import sys
import threading

from redis import Redis

threads, steps = 4, 50
client = Redis(host="127.0.0.1", port=int(sys.argv[1]))


def add():
    for _ in range(steps):
        with client.lock("py-lock", timeout=30, sleep=0.001):
            count = int(client.get("py-count") or 0)
            client.set("py-count", count + 1)


client.delete("py-count")
all_threads = [threading.Thread(target=add) for _ in range(threads)]
for thread in all_threads:
    thread.start()
for thread in all_threads:
    thread.join()
print(int(client.get("py-count")), "of", threads * steps)
