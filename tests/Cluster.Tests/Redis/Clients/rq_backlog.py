"""Runs RQ's housekeeping on a large backlog in an empty database. Usage: rq_backlog.py PORT JOBS"""

import signal
import time
import uuid
from datetime import timedelta
from itertools import batched

from backlog_steps import assert_equal, report_halfway, run_steps, scaled, size, until, url
from redis import Redis
from rq import Queue, Retry, SimpleWorker
from rq.executions import Execution
from rq.job import Job
from rq.scheduler import RQScheduler

# enqueue_many has no default batch size. It sends one transaction with one key and three commands for each job.
JOBS_PER_CALL = 10_000
DAY_SECONDS = 86_400

redis = Redis.from_url(url)
queue = Queue(connection=redis)

# The arguments of each job that has not finished, by job ID.
pending = {}


def add(count, function="operator.neg", **options):
    jobs = []
    for numbers in batched(range(count), JOBS_PER_CALL):
        jobs += queue.enqueue_many([Queue.prepare_data(function, (number,), result_ttl=DAY_SECONDS, **options) for number in numbers])
    pending.update((job.id, job.args) for job in jobs)
    return jobs


def work(count, log_level="ERROR"):
    SimpleWorker([queue], connection=redis).work(burst=True, max_jobs=count, logging_level=log_level)
    # The worker leaves its signal handlers installed, which would keep this program from being stopped.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)


def finish(count):
    """Runs the jobs at the head of the queue, and checks their results."""
    ids = queue.get_job_ids(0, count)
    work(count)
    for job in Job.fetch_many(ids, redis):
        assert_equal(job.get_status(refresh=False), "finished")
        assert_equal(job.return_value(), -pending.pop(job.id)[0])
    assert_equal(queue.count, len(pending))
    assert_equal(queue.failed_job_registry.count, 0)


def enqueue():
    add(size)
    assert_equal(queue.count, size)


def process():
    finish(scaled(500))
    report_halfway()
    finish(scaled(500))


def delay():
    for number in range(scaled(1000)):
        job = queue.enqueue_in(timedelta(seconds=1), "operator.neg", number, result_ttl=DAY_SECONDS)
        pending[job.id] = job.args
    registry = queue.scheduled_job_registry
    until("all delayed jobs are due", lambda: len(registry.get_jobs_to_schedule()) == scaled(1000))
    scheduler = RQScheduler([queue], connection=redis, logging_level="ERROR")
    scheduler.acquire_locks()
    scheduler.enqueue_scheduled_jobs()
    scheduler.release_locks()
    assert_equal(registry.count, 0)
    assert_equal(queue.count, len(pending))


def stall():
    """Registers jobs as a worker does when it starts them, but sends no heartbeats."""
    jobs = add(scaled(600), at_front=True, retry=Retry(max=1))
    for _ in jobs:
        job = queue.fetch_job(queue.pop_job_id())
        with redis.pipeline() as pipeline:
            Execution.create(job, ttl=1, pipeline=pipeline)
            job.prepare_for_execution("stopped-worker", pipeline)
            pipeline.execute()
    registry = queue.started_job_registry
    until("the heartbeats have expired", lambda: len(registry.get_expired_job_ids()) == len(jobs))
    finish(1)
    assert_equal(registry.count, 0)


def retry():
    """The jobs fail, because a number has no length."""
    jobs = add(scaled(200), "builtins.len", at_front=True)
    work(len(jobs), log_level="CRITICAL")
    registry = queue.failed_job_registry
    assert_equal(set(registry.get_job_ids()), {job.id for job in jobs})
    for job in jobs:
        registry.requeue(job.id)
    assert_equal(registry.count, 0)
    assert_equal(queue.count, len(pending))


def fill_registry():
    """Adds the entries that twice as many earlier jobs would have left. A tenth of them have expired."""
    now = int(time.time())
    for numbers in batched(range(2 * size), 5000):
        entries = {str(uuid.uuid5(uuid.NAMESPACE_OID, str(n))): now - 1 if n < size // 5 else now + DAY_SECONDS + n for n in numbers}
        redis.zadd(queue.finished_job_registry.key, entries)


def expire():
    registry = queue.finished_job_registry
    before = registry.get_job_count(cleanup=False)
    finish(1)
    assert_equal(registry.get_job_count(cleanup=False), before + 1 - size // 5)
    registry.cleanup(time.time() + 365 * DAY_SECONDS)
    assert_equal(registry.count, 0)


def list_jobs():
    ids = queue.job_ids
    assert_equal(sorted(ids), sorted(pending))
    for page in batched(ids, size):
        assert_equal([job.args for job in Job.fetch_many(page, redis)], [pending[job_id] for job_id in page])


def empty():
    assert_equal(queue.empty(), len(pending))
    assert_equal(queue.count, 0)
    for ids in batched(pending, 1000):
        assert_equal(redis.exists(*map(Job.key_for, ids)), 0)


run_steps(enqueue, process, delay, stall, retry, fill_registry, expire, list_jobs, empty)
