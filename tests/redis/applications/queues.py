# SPDX-License-Identifier: BSD-3-Clause
"""Runs a job queue. Its program finds the server in REDIS_URL. With the argument `work` it is the worker.
With `produce` it reads lines "FIRST END", and adds a job for each number of that range. A job appends its
number to the list `finished`. Among the first four jobs are delayed, repeated and dependent ones."""
from __future__ import annotations

import collections
import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Iterator

from resp import Client, Refused

PATIENCE_S = 90


class Failed(Exception):
    """What went wrong, as a sentence."""


class Queue:
    """A worker and a producer."""

    def __init__(self, port: int, worker: subprocess.Popen, producer: subprocess.Popen) -> None:
        self.client, self.worker, self.producer, self.added = Client(port, PATIENCE_S), worker, producer, 0

    def add(self, count: int) -> None:
        """Returns at once."""
        print(self.added, self.added + count, file=self.producer.stdin, flush=True)
        self.added += count

    def missing(self) -> list[int] | str:
        """The first jobs that have not finished."""
        try:
            return sorted(set(range(self.added)) - set(map(int, self.client.call("LRANGE", "finished", 0, -1))))[:10]
        except Refused as error:
            return f"({error})"

    def wait(self, count: int) -> None:
        """Until that many jobs have finished in all."""
        finished, until = 0, time.monotonic() + PATIENCE_S
        while finished < count:
            if self.worker.poll() is not None or self.producer.poll() is not None or time.monotonic() > until:
                raise Failed(f"{finished} of {self.added} jobs have finished, but not {self.missing()}; exit status of "
                             f"the worker: {self.worker.poll()}, of the producer: {self.producer.poll()}")
            time.sleep(0.01)
            with contextlib.suppress(Refused):  # a node may have failed just now
                finished = self.client.call("LLEN", "finished")

    def check(self) -> None:
        """Each job has finished once."""
        self.wait(self.added)
        runs = collections.Counter(map(int, self.client.call("LRANGE", "finished", 0, -1)))
        if wrong := {number: runs[number] for number in range(self.added) if runs[number] != 1}:
            raise Failed(f"jobs that did not run once, and how often they ran: {wrong}")
        self.producer.stdin.close()
        if self.producer.wait(PATIENCE_S) != 0:
            raise Failed(f"the producer ended with {self.producer.returncode}")


@contextlib.contextmanager
def process_group(command: list[str], **options) -> Iterator[subprocess.Popen]:
    """A process that ends with the block, as do its children."""
    with subprocess.Popen(command, start_new_session=True, text=True, **options) as process:
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


@contextlib.contextmanager
def running(command: list[str], env: dict[str, str], port: int, log=None) -> Iterator[Queue]:
    """A queue whose first jobs have finished. At the end all jobs are checked."""
    options = {"env": {**env, "REDIS_URL": f"redis://127.0.0.1:{port}"}, "stdout": log, "stderr": log}
    with process_group([*command, "work"], stdin=subprocess.DEVNULL, **options) as worker, \
            process_group([*command, "produce"], stdin=subprocess.PIPE, **options) as producer:
        queue = Queue(port, worker, producer)
        with contextlib.closing(queue.client):
            queue.add(10)
            queue.wait(10)
            yield queue
            queue.check()
