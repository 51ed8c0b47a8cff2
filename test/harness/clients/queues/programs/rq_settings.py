"""What `rq worker` reads with `-c`."""

from job import URL

# Without the option, a worker ends when its connection breaks while it reports a job.
REDIS_URL = f"{URL}?retry_on_error=ConnectionError"
