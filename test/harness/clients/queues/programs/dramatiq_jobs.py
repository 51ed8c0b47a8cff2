"""Jobs of Dramatiq: `dramatiq dramatiq_jobs` runs them, `dramatiq_jobs.py producer` adds them."""

import dramatiq
from dramatiq.brokers.redis import RedisBroker

from job import URL, produce, run_job

# Without the option, a worker whose connection breaks keeps its delayed jobs until it ends.
dramatiq.set_broker(RedisBroker(url=f"{URL}?retry_on_error=ConnectionError"))
run = dramatiq.actor(run_job, min_backoff=500)

if __name__ == "__main__":
    OPTIONS = {"delayed": {"delay": 500}}
    produce(lambda name, kind: run.send_with_options(args=[name], **OPTIONS.get(kind, {})))
