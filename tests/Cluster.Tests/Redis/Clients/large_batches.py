"""Sends large batches with Django and redis-py to an empty database. Usage: large_batches.py PORT SIZE"""

import hashlib
from itertools import batched

from backlog_steps import assert_equal, report_halfway, run_steps, scaled, size, url
from django.conf import settings
from django.core.cache import cache
from redis import Redis

settings.configure(CACHES={"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": url}})
redis = Redis.from_url(url, decode_responses=True)


def text(number, length):
    return hashlib.shake_128(b"%d" % number).hexdigest(length // 2)


def fill_sorted_set(key, count, length):
    for numbers in batched(range(count), 5000):
        assert_equal(redis.zadd(key, {text(number, length): number for number in numbers}), len(numbers))


def cache_many():
    values = {f"page:{number}": number for number in range(scaled(10_000))}
    assert_equal(cache.set_many(values, timeout=3600), [])
    assert_equal(cache.get_many(values), values)
    cache.delete_many(values)
    assert_equal(cache.get_many(values), {})


def pipeline_reads():
    values = {f"key:{number}": str(number) for number in range(scaled(2000))}
    redis.mset(values)
    pipeline = redis.pipeline()
    for key in values:
        pipeline.get(key)
    assert_equal(pipeline.execute(), list(values.values()))


def pipeline_pushes():
    lengths = list(range(1, scaled(20_000) + 1))
    pipeline = redis.pipeline()
    for length in lengths:
        pipeline.rpush("pushed", length)
    assert_equal(pipeline.execute(), lengths)


def store_union():
    report_halfway()
    fill_sorted_set("ids", size, 36)
    assert_equal(redis.zunionstore("union", ["ids"]), size)
    assert_equal(redis.zrange("union", 0, -1), [text(number, 36) for number in range(size)])


def expire():
    count = size * 2 // 5
    expired = count // 5
    fill_sorted_set("scheduled", count, 300)
    assert_equal(redis.zremrangebyscore("scheduled", "-inf", f"({expired}"), expired)
    assert_equal(redis.zrange("scheduled", 0, -1), [text(number, 300) for number in range(expired, count)])
    assert_equal(redis.zscore("scheduled", text(0, 300)), None)


def remove_oldest():
    jobs = [text(number, 300) for number in range(size)]
    for batch in batched(jobs, 5000):
        redis.lpush("jobs", *batch)
    assert_equal(redis.lrem("jobs", 1, jobs[0]), 1)
    assert_equal(redis.lrange("jobs", 0, -1), list(reversed(jobs[1:])))


run_steps(cache_many, pipeline_reads, pipeline_pushes, store_union, expire, remove_oldest)
