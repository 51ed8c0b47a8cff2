"""Jobs of Celery: `celery -A celery_jobs worker` runs them, `celery_jobs.py producer` adds them."""

import os

from celery import Celery

from job import URL, produce, run_job

# Without the option, Celery does not check the certificate of the server.
CHECKED = "?ssl_cert_reqs=required" if URL.startswith("rediss:") else ""
app = Celery("celery_jobs", broker=URL + CHECKED)
# The scheduler that runs in a worker keeps its state in a file.
app.conf.beat_schedule_filename = f"{os.environ['JOBS_DIR']}/beat-{os.getpid()}"
app.conf.beat_schedule = {"each second": {"task": "job", "schedule": 1, "args": ["repeated"]}}
OPTIONS = {"delayed": {"countdown": 0.5}, "prioritised": {"priority": 3}}


@app.task(name="job", autoretry_for=(RuntimeError,), default_retry_delay=0.5)
def run(name):
    run_job(name)


if __name__ == "__main__":
    produce(lambda name, kind: run.apply_async([name], **OPTIONS.get(kind, {})))
