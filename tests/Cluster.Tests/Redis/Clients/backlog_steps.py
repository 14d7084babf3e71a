"""The arguments and the step runner of the backlog programs. BacklogTests.cs describes the output."""

import math
import sys
import time
import traceback

WAIT_LIMIT_SECONDS = 600

port = int(sys.argv[1])
size = int(sys.argv[2])
url = f"redis://127.0.0.1:{port}"


def scaled(count):
    """Reduces a batch in proportion if the backlog has fewer than 10,000 jobs."""
    return math.ceil(count * min(1, size / 10_000))


def assert_equal(actual, expected):
    assert actual == expected, f"Expected {expected!r:.200}, but got {actual!r:.200}."


def until(description, condition):
    deadline = time.monotonic() + WAIT_LIMIT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"Timed out waiting until {description}."
        time.sleep(0.05)


def report_halfway():
    print("halfway", flush=True)


def run_steps(*steps):
    exit_code = 0
    for step in steps:
        started = time.monotonic()
        outcome = "ok"
        try:
            step()
        except Exception:
            outcome = f"FAILED\n{traceback.format_exc(limit=3)}"
            exit_code = 1
        print(f"step {step.__name__}: {time.monotonic() - started:.1f} s, {outcome}", flush=True)
    sys.exit(exit_code)
