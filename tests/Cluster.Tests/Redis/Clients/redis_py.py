"""Runs redis-py against a node. Usage: redis_py.py URL PROTOCOL"""

import sys

import redis

url, protocol = sys.argv[1], int(sys.argv[2])
client = redis.Redis.from_url(url, protocol=protocol, socket_timeout=60)
prefix = f"python{protocol}:"


def expect(actual, expected):
    if actual != expected:
        raise AssertionError(f"Expected {expected!r}, but got {actual!r}.")


def strings(key):
    expect(client.get(key), None)
    expect(client.set(key, b"\x00\xff\r\n"), True)
    expect(client.set(key, "other", nx=True), None)
    expect(client.getdel(key), b"\x00\xff\r\n")
    expect([client.incrby(key, 5), client.incrbyfloat(key, 0.5)], [5, 5.5])
    expect(client.mget(key, key + ":missing"), [b"5.5", None])


def hashes(key):
    expect(client.hset(key, mapping={"name": "Zoë", "photo": b"\xff"}), 2)
    expect(client.hincrby(key, "visits", 2), 2)
    expect(client.hgetall(key), {b"name": "Zoë".encode(), b"photo": b"\xff", b"visits": b"2"})
    try:
        client.get(key)
    except redis.ResponseError as error:
        expect(str(error).split()[0], "WRONGTYPE")
    else:
        raise AssertionError("GET returned a hash.")


def expiry(key):
    client.set(key, "v", ex=1000)
    expect(900 < client.ttl(key) <= 1000, True)
    expect([client.persist(key), client.ttl(key)], [True, -1])
    expect([client.pexpireat(key, 1), client.exists(key)], [True, 0])


def pipeline(key):
    commands = client.pipeline(transaction=False)
    for number in range(100):
        commands.incr(f"{key}:{number % 2}")
    expect(commands.execute(), [number // 2 + 1 for number in range(100)])


def transaction(key):
    expect(client.pipeline().incr(key).expire(key, 1000).execute(), [1, True])
    expect(client.pipeline().set(key + ":a", 1).set(key + ":b", 2).mget(key + ":a", key + ":b").execute(), [True, True, [b"1", b"2"]])
    with client.pipeline() as watched:
        watched.watch(key)
        client.set(key, "changed")
        watched.multi()
        watched.set(key, "lost")
        try:
            watched.execute()
        except redis.WatchError:
            pass
    expect(client.get(key), b"changed")


def script(key):
    add = client.register_script("return {redis.call('INCRBY', KEYS[1], ARGV[1]), redis.call('GET', KEYS[1])}")
    expect(add(keys=[key], args=[3]), [3, b"3"])
    lock = client.lock(key + ":lock", timeout=1000)
    expect([lock.acquire(blocking=False), client.lock(key + ":lock").acquire(blocking=False), lock.extend(10)], [True, False, True])
    lock.release()
    expect(lock.locked(), False)


def scan(key):
    keys = {f"{key}:{number}".encode() for number in range(25)}
    client.mset(dict.fromkeys(keys, "v"))
    expect(set(client.scan_iter(match=key + ":*", count=10)), keys)


def pubsub(channel):
    with client.pubsub() as subscriber:
        subscriber.subscribe(channel)
        expect(subscriber.get_message(timeout=60)["type"], "subscribe")
        expect(client.publish(channel, "hello"), 1)
        expect(subscriber.get_message(timeout=60)["data"], b"hello")


for check in [strings, hashes, expiry, pipeline, transaction, script, scan, pubsub]:
    check(prefix + check.__name__)
    print(check.__name__)
