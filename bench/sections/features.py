# SPDX-License-Identifier: BSD-3-Clause
"""What is built on keys: Redis's types, job queues, transactions, ordered logs and tables."""
import csv
import json
import statistics
import sys
import time

from sections.rig import (ROOT, RUNS, Bench, Failed, Result, ahead, ahead_in_runs, installed, number, output, ratios,
                          spread, table)
from sections.stores import Proxy, Resp, Torc, Valkey

VALUE = "12345678"
AT_ONCE = 500       # elements of a command that fills a collection
JOBS = {"celery": 500, "rq": 100, "sidekiq": 4000}
# redis-benchmark replaces __rand_int__ by a number of 12 digits.
COMMANDS = [f"SET k:__rand_int__ {VALUE}", f"HSET hash __rand_int__ {VALUE}", "HGET hash __rand_int__",
            f"LPUSH list {VALUE}", "RPOP list"]
BYTES_PER_DOCUMENT = 800    # with its claim, and room for uneven partitions


def fill_collections(store: Resp, elements: int) -> None:
    for first in range(0, elements, AT_ONCE):
        store.call("HSET hash" + "".join(f" {field:012} {VALUE}" for field in range(first, first + AT_ONCE)))
        store.call("LPUSH list" + f" {VALUE}" * AT_ONCE)


def command_rate(store: Resp, command: str, elements: int) -> float:
    report = output(installed("redis-benchmark"), "-h", "127.0.0.1", "-p", store.ports[0], "-c", 50, "-P", 16,
                    "-n", store.bench.size(100_000, 4000), "-r", elements, "--csv", *command.split())
    return float(list(csv.DictReader(report.splitlines()))[-1]["rps"])


def redis(bench: Bench) -> Result:
    """collections through torc-redis, beside Valkey"""
    elements = bench.size(1_000_000, 1000)
    own: list[list[float]] = [[] for _ in COMMANDS]
    peer: list[list[float]] = [[] for _ in COMMANDS]
    with Torc(bench, bench.size(512, 64), partitions=4) as torc, Proxy(torc) as proxy, Valkey(bench) as valkey:
        fill_collections(proxy, elements)
        fill_collections(valkey, elements)
        for _ in range(bench.size(RUNS, 2)):
            for index, command in enumerate(COMMANDS):
                own[index].append(command_rate(proxy, command, elements))
                peer[index].append(command_rate(valkey, command, elements))
    names = [f"`{command.split()[0]}`" for command in COMMANDS]
    rates = table(["Commands/s", *names], [[proxy.name, *(statistics.median(runs) for runs in own)],
                                           [valkey.name, *(statistics.median(runs) for runs in peer)],
                                           ["relative to Valkey", *map(spread, map(ratios, own, peer))]])
    return Result(f"{rates}\n\n" + ahead_in_runs("Valkey", {"rate": dict(zip(names, map(ratios, peer, own)))}))


def job_rate(store: Resp, name: str) -> float:
    """The programs are those of tests/redis/lab_applications."""
    sys.path.insert(0, str(ROOT / "tests/redis"))
    from applications import catalog, queues as runner  # type: ignore[import]

    program = next(one for one in catalog.APPLICATIONS if one.name == name and one.source not in catalog.INSTALLERS)
    if reason := program.install():
        raise Failed(reason)
    store.call("DEL finished")
    with (store.folder / name).open("w") as file, \
            runner.running(program.command(), catalog.ENV, store.ports[0], file) as queue:
        count, begun = store.bench.size(JOBS[name], 5), time.monotonic()
        queue.add(count)
        queue.wait(queue.added)
        return count / (time.monotonic() - begun)


def queues(bench: Bench) -> Result:
    """Celery, RQ and Sidekiq on torc-redis and on Valkey"""
    with Torc(bench) as torc, Proxy(torc) as proxy, Valkey(bench) as valkey:
        own, peer = ([job_rate(store, name) for name in JOBS] for store in (proxy, valkey))
    rows = [[proxy.name, *own], [valkey.name, *peer]]
    return Result(table(["Empty jobs per second, with one worker", *JOBS], rows) + "\n\n" +
                  ahead("Valkey", {"rate": {name: (1 / a, 1 / b) for name, a, b in zip(JOBS, own, peer)}}))


def transactions(bench: Bench) -> Result:
    """transactions beside puts and under contention"""
    seconds = bench.size(1, 0.1)
    with Torc(bench, 64, partitions=8) as torc:
        lists = bench.json(f"build/bench/bench-lists {torc.seed} {seconds}")
        alone, crowd = (bench.json(f"build/tests/lab/transfers {torc.seed} {clients} {seconds}") for clients in (1, 50))
    kinds = {"put": "a plain put", "one_partition": "two puts in one partition",
             "two_partitions": "two puts in two partitions"}
    rows = [[words, lists[name]["per_second"], lists[name]["p50_us"]] for name, words in kinds.items()]
    return Result(f"{table(['Call', 'per second, with 64 in flight', 'p50 of a lone call, µs'], rows)}\n\n"
                  f"One client that moves money between 10 accounts makes {number(alone['per_second'])} transfers per "
                  f"second. When 50 clients contend for these accounts, they make {number(crowd['per_second'])} "
                  f"together,\nand each completes between {crowd['fewest']:,} and {crowd['most']:,}.")


def large(bench: Bench) -> Result:
    """large transactions beside the same writes in separate batches"""
    with Torc(bench, bench.size(512, 64), partitions=8) as torc:
        seen = bench.json(f"build/bench/bench-large-transactions {torc.seed} {bench.size(1, 0.01)}")
    rows = [[f"{seen[name]['actions']:,} {words}", seen[name]["transaction_s"], seen[name]["ratio"]]
            for name, words in {"keys": "keys", "elements": "elements", "bytes": "values of 64 KiB"}.items()]
    return Result(table(["One transaction that writes", "seconds", "time relative to separate batches"], rows))


def log(bench: Bench) -> Result:
    """an ordered log beside libraft"""
    seen = bench.json("bench/log --json --build build --entries " + bench.size("64000", "12800 --rounds 1"))
    cpu, counts = seen["cpu_us"], seen["instructions"]
    cases = {"sockets": "torc, sockets", "sockets, eager": "the same, with eager readers",
             "one thread": "torc in one thread, without a driver", "libraft": "libraft, with its log on tmpfs"}
    rows = [[words, *(by[name] for by in cpu.values())] for name, words in cases.items()]
    heads = ["CPU of all processes per entry, µs", *(f"{window} in flight" for window in cpu)]
    return Result(
        f"{table(heads, rows)}\n\n"
        f"Workers run {counts['no reader']:,} instructions per entry, {counts['two readers']:,} with two readers, and "
        f"{counts['two readers, eager']:,} if those are eager. " +
        ahead("libraft", {"CPU": {f"{name}, {window} in flight": (by[name], by["libraft"])
                                  for window, by in cpu.items() for name in by}}))


def tables(bench: Bench) -> Result:
    """a table beside local SQLite"""
    count, seconds = bench.size((100_000, 0.5), (10_000, 0.1))
    with Torc(bench, 64 + (count * BYTES_PER_DOCUMENT >> 20)) as torc:
        seen = json.loads(output("env", f"TORC_SEED={torc.seed}", bench.build / "bench/bench-tables", count, seconds,
                                 torc.folder / "sqlite"))
    own, peer = seen["torc"], seen["sqlite"]
    calls = {"find_one": "`findOne`", "insert": "`insertOne`", "insert_unique": "with a unique index",
             "update_one": "`updateOne`", "find": "`find` of 20"}
    rows = [[name, *(one[field] for field in [*calls, "bytes"])] for name, one in [("torc", own), ("SQLite", peer)]]
    return Result(table([f"Calls/s, {count:,} documents", *calls.values(), "bytes per document"], rows) + "\n\n" +
                  ahead("SQLite", {"rate": {name: (1 / own[call], 1 / peer[call]) for call, name in calls.items()},
                                   "size": {"one replica": (own["bytes"], peer["bytes"])}}))
