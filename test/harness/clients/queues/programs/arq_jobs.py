"""Jobs of arq: `arq arq_jobs.Worker` runs them, and `arq_jobs.py producer` adds them."""

import asyncio

import arq
import redis
from arq.connections import RedisSettings
from redis.asyncio.retry import Retry
from redis.backoff import ExponentialBackoff

from job import URL, produce, run_job


async def run(_, name):
    try:
        run_job(name)
    except RuntimeError as error:
        raise arq.Retry(defer=0.5) from error


class Worker:
    functions = [run]
    # A job whose worker has ended waits so long. The test does not wait for the default of 300 s.
    job_timeout = 20
    redis_settings = RedisSettings.from_dsn(URL)
    # Without these, a worker ends whenever its connection breaks. With them, it only ends if that
    # happens while it takes a job.
    redis_settings.retry = Retry(ExponentialBackoff(), 10)
    redis_settings.retry_on_error = [redis.ConnectionError]


if __name__ == "__main__":
    loop = asyncio.new_event_loop()
    pool = loop.run_until_complete(arq.create_pool(Worker.redis_settings))

    def add(name, kind):
        delay = 0.5 if kind == "delayed" else None
        loop.run_until_complete(pool.enqueue_job("run", name, _defer_by=delay))

    produce(add)
