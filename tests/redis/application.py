#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""An application that knows only Redis, with Debian's redis-py as it comes: a cache, sessions, a lock and a counter,
from four threads. It catches no error. It runs until its standard input ends.

usage: application.py PORT
"""
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import redis

THREADS = 4


def visit(store: redis.Redis, user: int, number: int) -> int:
    """Serves one request. Returns the number of the visit."""
    store.set(f"page:{user}", number, ex=60)
    assert store.get(f"page:{user}") == b"%d" % number
    assert store.pipeline().setex(f"session:{user}", 60, number).ttl(f"page:{user}").execute()[1] > 50
    with store.lock("lock:account", timeout=30, sleep=0.01):
        store.set("account", int(store.get("account")) + 1)
    return int(store.incr("visits"))


def serve(store: redis.Redis, user: int, ended: threading.Event) -> tuple[list[int], float]:
    """Returns the numbers of its visits, and the longest time that one took."""
    visits, longest = [], 0.0
    while not ended.wait(0.02):
        begun = time.monotonic()
        visits.append(visit(store, user, len(visits)))
        longest = max(longest, time.monotonic() - begun)
    return visits, longest


def main() -> None:
    store, ended = redis.Redis(port=int(sys.argv[1])), threading.Event()
    store.mset({"visits": 0, "account": 0})
    with ThreadPoolExecutor(THREADS) as pool:
        users = [pool.submit(serve, store, user, ended) for user in range(THREADS)]
        sys.stdin.read()
        ended.set()
    visits = sorted(number for user in users for number in user.result()[0])
    assert visits and visits == list(range(1, len(visits) + 1)), "a visit counted twice, or not at all"
    assert int(store.get("account")) == len(visits), "two had the lock at the same time"
    print(f"redis-py: cache, sessions, lock, counter; {len(visits)} visits, the longest took "
          f"{max(user.result()[1] for user in users) * 1000:.0f} ms")


main()
