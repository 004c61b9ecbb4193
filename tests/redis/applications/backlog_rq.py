# SPDX-License-Identifier: BSD-3-Clause
"""RQ, as lab_backlog runs it. Its worker does not fork, which would take most of the time."""
import os
import sys
import time

import redis
import rq


def job(number):
    with open(os.environ["JOURNAL"], "a", encoding="ascii") as journal:
        print(number, file=journal)
    while not os.path.exists("go"):
        time.sleep(0.05)


if __name__ == "__main__":
    store = redis.from_url(os.environ["REDIS_URL"])
    queue = rq.Queue(connection=store)
    if sys.argv[1] == "work":
        rq.SimpleWorker([queue], connection=store).work(logging_level="WARNING")
    else:
        count, bulk = map(int, sys.argv[2:])
        jobs = [queue.prepare_data("backlog_rq.job", [number]) for number in range(count)]
        for first in range(0, len(jobs), bulk):
            queue.enqueue_many(jobs[first:first + bulk])
