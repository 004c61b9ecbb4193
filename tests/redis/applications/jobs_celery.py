# SPDX-License-Identifier: BSD-3-Clause
"""Celery, with results, as queues.py runs it."""
import os
import sys

import celery
import redis

URL = os.environ["REDIS_URL"]
app = celery.Celery(broker=URL, backend=URL)
store = redis.from_url(URL)


@app.task(name="job")
def job(number):
    store.rpush("finished", number)
    return number


if sys.argv[1] == "work":
    app.worker_main(["--quiet", "worker", "--concurrency", "2", "--hostname", "worker@test"])
else:
    for line in sys.stdin:
        numbers = range(*map(int, line.split()))
        results = [job.apply_async([number], countdown=0.1 if number == 1 else None) for number in numbers]
        assert results[-1].get(timeout=120) == numbers[-1]
