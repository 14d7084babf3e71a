"""A Celery producer or worker. Usage: celery_jobs.py produce|work PORT

ScriptedQueue.cs describes the input and the output.
"""

import os
import sys

from celery import Celery
from kombu.exceptions import OperationalError
from redis import RedisError

role, port = sys.argv[1:]
url = f"redis://127.0.0.1:{port}"
app = Celery("jobs", broker=url, backend=url)


def report(line):
    # A worker redirects sys.stdout to its log.
    os.write(1, f"{line}\n".encode())


@app.task(bind=True)
def run(task, name):
    if name.startswith("retried") and task.request.retries == 0:
        raise task.retry(countdown=0.1)
    report(f"completed {name}")
    return name


def produce():
    results = {}
    for line in sys.stdin:
        if line == "count\n":
            report(f"succeeded {sum(result.result == name for name, result in results.items())}")
        else:
            for name in line.split():
                try:
                    results[name] = run.apply_async([name], countdown=1 if name.startswith("delayed") else None)
                    report(f"queued {name}")
                except (OperationalError, RedisError) as error:
                    report(f"error: {error}")
        report("end of reply")


if role == "produce":
    produce()
else:
    # By default, a worker starts one process for each CPU.
    app.worker_main(["--quiet", "worker", "--concurrency=2", f"--hostname=worker{port}@localhost"])
