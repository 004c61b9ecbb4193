# SPDX-License-Identifier: BSD-3-Clause
"""Hashes and lists through torc-redis, beside its SET. And Debian's job queues, on torc-redis and on Redis."""
import contextlib
import csv
import dataclasses
import io
import re
import sys
import time
import types
from collections.abc import Iterator
from typing import Any

from peer import door, redis, torc
from peer.process import Failed, Group, Load
from peer.row import Row

WINDOW = 16
SHORT, SHORT_LISTS = 1000, 100
WEIGHED_MAX = 100_000   # fields of a hash whose memory is measured
VALUE = "12345678"
AT_ONCE = 500       # elements of a command that fills a collection
JOBS = {"celery": 300, "rq": 60, "sidekiq": 2000}       # per second of a round
TORC = "torc-redis"
WITH_INDEX = 147 / 128      # bytes that a node has for each block of its store
FEW_PARTITIONS = ("--partitions", "4", "--kv", "512MiB")    # a collection has to fit into one


@contextlib.contextmanager
def opened(bench: Any, group: Group, *layout: tuple[str, ...]) -> Iterator[int]:
    try:
        yield door.start(group, bench, "connection", *layout)
    finally:
        group.foreign = []
        torc.lab(bench, group, "down")


def new_row(name: str, load: str, tool: str) -> Row:
    is_torc = name.startswith(TORC)
    return Row(name, load, "torc" if is_torc else "peer", persisted="nothing", replicas=3, tool=tool,
               acknowledged="all 3 have it in memory" if is_torc else "the primary alone has it")


def call(port: int, command: str) -> int:
    if not (answer := redis.ask(port, command)).startswith(":"):
        raise Failed(f"{command[:40]}: {answer.strip()}")
    return int(answer[1:])


def fill(port: int, command: str, element: str, count: int) -> None:
    """`element` is a format for the element's number."""
    for first in range(0, count, AT_ONCE):
        call(port, " ".join([command, *map(element.format, range(first, min(count, first + AT_ONCE)))]))


def used_memory(port: int) -> int:
    """Of one replica, as the nodes count it. INFO asks them once per second, and may answer before they have."""
    time.sleep(1.1)
    redis.ask(port, "INFO memory")
    time.sleep(0.3)
    if not (found := re.search(r"used_memory:(\d+)", redis.ask(port, "INFO memory"))):
        raise Failed("INFO lacks used_memory")
    return int(found[1])


def collections(bench: Any) -> Iterator[Row]:
    """The first row is SET. redis-benchmark replaces __rand_int__ by a number of 12 digits."""
    def measured(name: str, command: str, choices: int, count: int) -> Row:
        def measure() -> tuple[Load, int, dict[str, float]]:
            load = Load(group, [bench.programs / "redis-benchmark", "-p", port, "-n", count, "-c", redis.CONNECTIONS,
                                "-P", WINDOW, "-r", choices, "--csv", *command.split()], bench.patience(), bench.env)
            said = list(csv.DictReader(io.StringIO(load.output)))[-1]
            return load, count, {"ops": float(said["rps"]), "p50": float(said["p50_latency_ms"]) * 1e3,
                                 "p99": float(said["p99_latency_ms"]) * 1e3}
        row = new_row(f"{TORC}, {name}", f"{redis.CONNECTIONS} x {WINDOW}", "redis-benchmark")
        return row.measured(bench, measure)

    calls = int(30_000 * bench.seconds)
    with Group() as group, opened(bench, group, FEW_PARTITIONS) as port:
        yield measured("SET", f"SET k:__rand_int__ {VALUE}", 100_000, calls)
        for size in (SHORT, bench.keys):
            fill(port, f"HSET h{size}", "{:012} " + VALUE, size)
            row = measured(f"HSET, {size:,} fields", f"HSET h{size} __rand_int__ {VALUE}", size, calls)
            before, fields = used_memory(port), min(size, WEIGHED_MAX)
            fill(port, f"HSET m{size}", "{:08} " + VALUE, fields)
            row.bytes_per_key = (used_memory(port) - before) * WITH_INDEX / fields
            yield row
        for size, lists in ((SHORT, SHORT_LISTS), (bench.keys, 1)):
            count = min(calls, size * lists // 4 // bench.rounds)
            for i in range(lists):
                fill(port, f"LPUSH l{size}:{i:012}", VALUE, size)
            yield measured(f"LPUSH, {size:,} elements", f"LPUSH l{size}:__rand_int__ {VALUE}", lists, count)
            yield measured(f"RPOP, {size:,} elements", f"RPOP l{size}:__rand_int__", lists, count)


def queues_on(bench: Any, group: Group, port: int, name: str) -> Iterator[Row]:
    """The programs are those of tests/redis/lab_applications, which checks that each job runs once."""
    sys.path.insert(0, str(bench.source / "tests/redis"))
    from applications import catalog, queues  # type: ignore[import]

    def measure() -> tuple[Any, int, dict[str, float]]:
        count, before, begun = int(JOBS[program.name] * bench.seconds), group.cpu_s(), time.monotonic()
        queue.add(count)
        queue.wait(queue.added)
        load = types.SimpleNamespace(servers_s=group.cpu_s() - before, client_s=0, others=0)
        return load, count, {"ops": count / (time.monotonic() - begun), "p50": 0, "p99": 0}

    for program in [one for one in catalog.APPLICATIONS if one.name in JOBS and one.source not in catalog.INSTALLERS]:
        row = new_row(name, program.name, "its producer and worker")
        try:
            if reason := program.install():
                raise queues.Failed(reason)
            with open(f"{group.path}/{program.name}.log", "w", encoding="utf-8") as log, \
                    queues.running(program.command(), catalog.ENV, port, log) as queue:
                row.measured(bench, measure)
        except queues.Failed as failure:
            row.error = str(failure)
        call(port, "DEL finished")
        yield dataclasses.replace(row, client_cpu_us=None, p50_us=None, p99_us=None, others_share=None)


def job_queues(bench: Any) -> Iterator[Row]:
    with Group() as group, opened(bench, group) as port:
        yield from queues_on(bench, group, port, TORC)
    server = redis.servers(bench)[0]
    with Group(server.env) as group:
        yield from queues_on(bench, group, redis.start(group, server), f"{server.name} + 2 replicas")
