"""What the programs of all libraries for Python share; `libraries.ts` says what they must do."""

import json
import os
import signal
import sys

DIR = os.environ["JOBS_DIR"]
URL = f"{os.environ['REDIS_SCHEME']}://{os.environ['JOBS_SERVER']}"


def is_first(job):
    try:
        open(f"{DIR}/{job}", "x", encoding="utf-8").close()
        return True
    except FileExistsError:
        return False


def run_job(job):
    if job == "killing" and is_first(job):
        # Group 0 is that of the worker, with all its processes.
        os.killpg(0, signal.SIGKILL)
    if job.startswith("failing") and is_first(job):
        raise RuntimeError("the first attempt fails")
    with open(f"{DIR}/done", "a", encoding="utf-8") as file:
        file.write(f"{job}\n")


def produce(add):
    """Calls `add` for each job that the test sends, and replies when it is acknowledged."""
    for line in sys.stdin:
        [job] = json.loads(line)
        try:
            add(job, job.split("-")[0])
            answer = {"reply": job}
        except Exception as error:
            answer = {"error": f"{type(error).__name__}: {error}"}
        print(json.dumps(answer), flush=True)
