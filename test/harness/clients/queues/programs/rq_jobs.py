"""Jobs of RQ: `rq worker` runs them, and `rq_jobs.py producer` adds them."""

from datetime import timedelta

from job import URL, produce, run_job

if __name__ == "__main__":
    from redis import Redis
    from rq import Queue, Repeat, Retry

    OPTIONS = {
        "failing": {"retry": Retry(max=3)},
        "prioritised": {"at_front": True},
        "repeated": {"repeat": Repeat(times=10_000, interval=1)},
    }
    queue = Queue("jobs", connection=Redis.from_url(URL))

    def add(name, kind):
        if kind == "delayed":
            return queue.enqueue_in(timedelta(seconds=0.5), run_job, name)
        return queue.enqueue(run_job, name, **OPTIONS.get(kind, {}))

    produce(add)
