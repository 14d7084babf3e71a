"""Runs Celery's housekeeping on a large backlog in an empty database. Usage: celery_backlog.py PORT JOBS

The program starts its workers by running itself with two more arguments: a queue and a visibility timeout in seconds.
"""

import json
import os
import subprocess
import sys
import threading
import warnings
from contextlib import contextmanager
from itertools import batched

from backlog_steps import WAIT_LIMIT_SECONDS, assert_equal, report_halfway, run_steps, scaled, size, until, url
from celery import Celery, chord, group, states
from redis import Redis

BACKLOG = "celery"

# Celery only appends to a queue, so tasks that must run before the backlog need their own.
URGENT = "urgent"

app = Celery("backlog", broker=url, backend=url)
redis = Redis.from_url(url)
backlog_ids = []


@app.task(bind=True)
def echo(task, number, fails_once=False):
    if fails_once and task.request.retries == 0:
        raise task.retry(countdown=0.1)
    return number


@app.task
def total(numbers):
    return sum(numbers)


def run_worker(queue, visibility_seconds):
    def exit_with_parent():
        os.read(0, 1)
        os._exit(1)

    threading.Thread(target=exit_with_parent, daemon=True).start()
    warnings.filterwarnings("ignore", message=".*superuser privileges")
    app.conf.broker_transport_options = {"visibility_timeout": int(visibility_seconds)}
    app.worker_main(["--quiet", "worker", "--pool=solo", "--loglevel=ERROR", f"--queues={queue}", "--hostname=worker@localhost"])


@contextmanager
def worker(queue, visibility_seconds=3600):
    with subprocess.Popen([sys.executable, "-B", *sys.argv, queue, str(visibility_seconds)], stdin=subprocess.PIPE) as child:
        try:
            yield child
        finally:
            child.terminate()
            child.wait(WAIT_LIMIT_SECONDS)


def add(count, queue, fails_once=False, **options):
    tasks = group([echo.s(number, fails_once) for number in range(count)])
    return [result.id for result in tasks.apply_async(queue=queue, **options).results]


def wait_for(child, ids, state=states.SUCCESS):
    """Returns the results of the tasks."""
    for task_id in ids:
        until("a task has finished", lambda: child.poll() is not None or app.backend.get_state(task_id) in states.READY_STATES)
        assert_equal(app.backend.get_state(task_id), state)
    return [app.backend.get_result(task_id) for task_id in ids]


def finish(ids, **options):
    with worker(URGENT, **options) as child:
        assert_equal(wait_for(child, ids), list(range(len(ids))))


def enqueue():
    backlog_ids.extend(add(size, BACKLOG))
    assert_equal(redis.llen(BACKLOG), size)


def process():
    count = scaled(1000)
    with worker(BACKLOG) as child:
        wait_for(child, backlog_ids[: count // 2])
        report_halfway()
        assert_equal(wait_for(child, backlog_ids[:count]), list(range(count)))


def delay():
    finish(add(scaled(1000), URGENT, countdown=1))


def stall():
    """Takes messages as a worker does, but neither acknowledges nor returns them."""
    ids = add(scaled(600), URGENT)
    with app.connection_for_read() as connection:
        channel = connection.default_channel
        channel.qos.restore_at_shutdown = False
        for _ in ids:
            channel.basic_get(URGENT)
    assert_equal(redis.llen(URGENT), 0)
    finish(ids, visibility_seconds=0)


def retry():
    finish(add(scaled(200), URGENT, fails_once=True))


def expire():
    ids = add(scaled(200), URGENT, expires=0.001)
    with worker(URGENT) as child:
        wait_for(child, ids, states.REVOKED)


def join_chord():
    numbers = range(scaled(1100))
    result = chord([echo.s(number).set(queue=URGENT) for number in numbers])(total.s().set(queue=URGENT))
    with worker(URGENT) as child:
        assert_equal(wait_for(child, [result.id]), [sum(numbers)])


def list_jobs():
    """Celery cannot list a queue, so this reads the broker's list."""
    waiting = set()
    for page in batched(range(size), 10_000):
        waiting.update(json.loads(message)["headers"]["id"] for message in redis.lrange(BACKLOG, page[0], page[-1]))
    for task_id in set(backlog_ids) - waiting:
        assert_equal(app.backend.get_state(task_id), states.SUCCESS)


def empty():
    waiting = redis.llen(BACKLOG) + redis.llen(URGENT)
    assert_equal(app.control.purge(), waiting)
    assert_equal(redis.exists(BACKLOG, URGENT, "unacked"), 0)


if len(sys.argv) > 3:
    run_worker(*sys.argv[3:])
else:
    run_steps(enqueue, process, delay, stall, retry, expire, join_chord, list_jobs, empty)
