# SPDX-License-Identifier: BSD-3-Clause
"""Celery, as lab_backlog runs it. Its producer subscribes to a channel for each job's result."""
import os
import sys
import time

import celery

app = celery.Celery(broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])
app.conf.update(broker_transport_options={"visibility_timeout": 60})


@app.task(name="job")
def job(number):
    with open(os.environ["JOURNAL"], "a", encoding="ascii") as journal:
        print(number, file=journal)
    while not os.path.exists("go"):
        time.sleep(0.05)


if sys.argv[1] == "work":
    app.worker_main(["--quiet", "worker", "--concurrency", "2", "--hostname", os.environ["JOURNAL"]])
else:
    results = [job.delay(number) for number in range(int(sys.argv[2]))]
    os._exit(0)
