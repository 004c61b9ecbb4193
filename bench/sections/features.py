# SPDX-License-Identifier: BSD-3-Clause
"""What is built on keys: Redis's types, job queues, transactions, ordered logs and tables."""
import csv
import json
import sys
import time

from sections.rig import ROOT, Bench, Failed, Result, ahead, installed, number, output, series, table
from sections.stores import Proxy, Resp, Torc, Valkey

VALUE = "12345678"
AT_ONCE = 500       # elements of a command that fills a collection
JOBS = {"celery": 500, "rq": 100, "sidekiq": 4000}
# redis-benchmark replaces __rand_int__ by a number of 12 digits.
COMMANDS = [f"SET k:__rand_int__ {VALUE}", f"HSET hash __rand_int__ {VALUE}", "HGET hash __rand_int__",
            f"LPUSH list {VALUE}", "RPOP list"]
BYTES_PER_DOCUMENT = 800    # with its claim, and room for uneven partitions


def command_rates(store: Resp) -> list[float]:
    elements, count = store.bench.size((1_000_000, 200_000), (1000, 1600))
    for first in range(0, elements, AT_ONCE):
        store.call("HSET hash" + "".join(f" {field:012} {VALUE}" for field in range(first, first + AT_ONCE)))
        store.call("LPUSH list" + f" {VALUE}" * AT_ONCE)
    reports = [output(installed("redis-benchmark"), "-h", "127.0.0.1", "-p", store.ports[0], "-n", count, "-c", 50,
                      "-P", 16, "-r", elements, "--csv", *command.split()) for command in COMMANDS]
    return [float(list(csv.DictReader(report.splitlines()))[-1]["rps"]) for report in reports]


def redis(bench: Bench) -> Result:
    """collections through torc-redis, beside Valkey"""
    with Torc(bench, bench.size(512, 64), partitions=4) as torc, Proxy(torc) as proxy, Valkey(bench) as valkey:
        own, peer = command_rates(proxy), command_rates(valkey)
    names = [f"`{command.split()[0]}`" for command in COMMANDS]
    return Result(table(["Commands/s", *names], [[proxy.name, *own], [valkey.name, *peer]]) + "\n\n" +
                  ahead("Valkey", {"rate": {name: (1 / a, 1 / b) for name, a, b in zip(names, own, peer)}}))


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
    return Result(f"One worker of {' / '.join(JOBS)} runs {series(*own)} empty jobs per second, and on Valkey "
                  f"{series(*peer)}. " +
                  ahead("Valkey", {"rate": {name: (1 / a, 1 / b) for name, a, b in zip(JOBS, own, peer)}}))


def transactions(bench: Bench) -> Result:
    """transactions beside puts and under contention"""
    seconds = bench.size(1, 0.1)
    with Torc(bench, 64, partitions=8) as torc:
        lists = bench.json(f"build/bench/bench-lists {torc.seed} {seconds}")
        alone, crowd = (bench.json(f"build/tests/lab/transfers {torc.seed} {clients} {seconds}") for clients in (1, 50))
    rates, times = (series(*(lists[name][field] for name in ("put", "one_partition", "two_partitions")))
                    for field in ("per_second", "p50_us"))
    return Result(f"**Transactions.** A put / two in one partition / two in two partitions: {rates} per second with 64 "
                  f"in flight, and {times} µs alone.\n"
                  f"Between 10 accounts, one client makes {number(alone['per_second'])} transfers per second, and 50 "
                  f"make {number(crowd['per_second'])}, each {crowd['fewest']:,} to {crowd['most']:,}.")


def large(bench: Bench) -> Result:
    """large transactions beside the same writes in separate lists"""
    with Torc(bench, bench.size(512, 64), partitions=8) as torc:
        seen = bench.json(f"build/bench/bench-large-transactions {torc.seed} {bench.size(1, 0.01)}")
    keys, elements, values = (seen[name]["actions"] for name in ("keys", "elements", "bytes"))
    seconds, ratios = (series(*(one[field] for one in seen.values())) for field in ("transaction_s", "ratio"))
    return Result(f"One transaction of {keys:,} keys / {elements:,} elements / {values:,} values of 64 KiB takes "
                  f"{seconds} s, which is {ratios} times as long as separate lists.")


def log(bench: Bench) -> Result:
    """an ordered log beside libraft"""
    seen = bench.json("bench/log --json --build build --entries " + bench.size("64000", "12800 --rounds 1"))
    cpu, counts = seen["cpu_us"], seen["instructions"]
    us = {name: series(*(by[name] for by in cpu.values())) for name in cpu["64"]}
    return Result(
        f"**Ordered logs.** Three order books apply entries of 32 bytes, with {' / '.join(cpu)} in flight. All "
        f"processes together take {us['sockets']} µs of CPU per entry,\n{us['sockets, eager']} with eager readers, and "
        f"{us['one thread']} in one thread without a driver. libraft, with its log on tmpfs, takes {us['libraft']}.\n"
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
