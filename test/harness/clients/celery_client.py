"""Celery with its results in a cluster, driven by a test: one JSON array a line in, one JSON object
a line out. ["SUM", n] doubles the numbers below n, each in a task of its own, and returns the sum of
their results, which another task adds up when all of them are there.

Arguments: the mode, which is not used, and the addresses of the nodes, which it asks as Sentinels.
"""

import json
import logging
import sys

from celery import Celery, chord
from celery.contrib.testing.worker import start_worker

app = Celery("test", broker="memory://")
app.conf.broker_transport_options = {"polling_interval": 0.01}
app.conf.result_backend = ";".join(f"sentinel://{address}" for address in sys.argv[2:])
app.conf.result_backend_transport_options = {"master_name": "tgcache"}
PATIENCE = 10


@app.task
def double(number):
    return 2 * number


@app.task
def total(numbers):
    return sum(numbers)


def carry_out(_name, count):
    result = chord(double.s(number) for number in range(int(count)))(total.s())
    return str(result.get(timeout=PATIENCE))


def main():
    # It logs every lost connection, with its stack.
    logging.disable(logging.CRITICAL)
    with start_worker(app, perform_ping_check=False):
        for line in sys.stdin:
            try:
                answer = {"reply": carry_out(*json.loads(line))}
            except Exception as error:
                answer = {"error": f"{type(error).__name__}: {error}"}
            print(json.dumps(answer), flush=True)


main()
