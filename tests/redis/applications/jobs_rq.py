# SPDX-License-Identifier: BSD-3-Clause
"""RQ, as queues.py runs it."""
import datetime
import os
import sys

import redis
import rq

store = redis.from_url(os.environ["REDIS_URL"])


def job(number):
    store.rpush("finished", number)
    return number


if __name__ == "__main__":
    queue = rq.Queue(connection=store)
    if sys.argv[1] == "work":
        import jobs_rq  # noqa: F401  (else each forked process imports it again)
        rq.Worker([queue], connection=store).work(with_scheduler=True, logging_level="WARNING")
        sys.exit()
    before = None
    for line in sys.stdin:
        for number in range(*map(int, line.split())):
            if number == 1:
                # RQ schedules a job before it saves it, and drops one that is due in between. Also on Redis.
                queue.enqueue_in(datetime.timedelta(seconds=5), "jobs_rq.job", number)
            else:
                before = queue.enqueue("jobs_rq.job", number, depends_on=before if number == 3 else None)
