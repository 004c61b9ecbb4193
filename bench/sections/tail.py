# SPDX-License-Identifier: BSD-3-Clause
"""Latency in an open loop: against load, and during background work.

A kind of work is a generator. It prepares, yields the time of day at which it begins (0: any), and then does the work.
Only the calls that are due during that last part are counted.
"""
import time
from collections.abc import Callable, Iterator
from typing import Any

from sections.calls import YCSB, in_turns
from sections.rig import Bench, Failed, Figures, Result, cost_cell, finish, installed, legend, medians, running
from sections.rig import table
from sections.stores import Store, Torc, Valkey, checked

OPEN: dict[str, Any] = {"window": 4096, "connections": 50}
PERCENTILES = ("p50", "p99", "p99.9")
WARMUP_S = 0.5
Work = Callable[[Any, int], Iterator[float]]    # gets the store and the number of its keys


def rest(store: Store, _: int) -> Iterator[float]:
    yield 0
    time.sleep(store.bench.size(3, 0.5))


def fill_expiring(store: Store, keys: int) -> float:
    """Adds keys that all expire at the time that it returns. A trial tells how long adding them takes."""
    trial = store.fill(keys // 10, prefix="e", expiry=int(time.time() + 3600) * 1000)
    due = time.time() + 20 * trial["seconds"] + 1
    while True:
        took = store.fill(keys, prefix="e", expiry=int(due * 1000))["seconds"]
        if time.time() + WARMUP_S < due:
            return due
        due = time.time() + 1.5 * took + 2


# ---- torc ----

def keys_of(torc: Torc, bucket: str) -> int:
    return int(torc.ask("bucket", "show", bucket)["keys"])


def torc_backup(torc: Torc, _: int) -> Iterator[float]:
    yield 0
    torc.torc("backup", torc.folder / "backup")


def torc_expiry(torc: Torc, keys: int) -> Iterator[float]:
    yield fill_expiring(torc, keys)
    torc.wait("the expiry", lambda: keys_of(torc, "default") < 1.01 * keys)


def torc_eviction(torc: Torc, keys: int) -> Iterator[float]:
    torc.torc("bucket", "create", "cache", "--evict", "oldest", "--partitions", 16, "--memory", f"{keys // 7}KiB")
    torc.fill(keys, prefix="e", bucket="cache")
    torc.wait("the cache's count", lambda: keys_of(torc, "cache") > 0.99 * keys)
    used = torc.ask("bucket", "show", "cache")["used"]
    yield 0
    torc.torc("bucket", "change", "cache", "--memory", f"{used // 2048}KiB")
    torc.wait("the eviction", lambda: keys_of(torc, "cache") < 0.55 * keys)


def torc_division(torc: Torc, _: int) -> Iterator[float]:
    yield 0
    torc.torc("bucket", "change", "default", "--partitions", torc.partitions + torc.bench.size(16, 2))
    torc.wait("the divisions", lambda: torc.ask("transfers")["finished"])


def torc_join(torc: Torc, _: int) -> Iterator[float]:
    torc.torc("transfers", "pause")
    torc.start_node(4)
    torc.torc("member", "add", 4, "--address", torc.addresses[3], "--name", "n4")
    torc.wait("transfers to wait", lambda: not torc.ask("transfers")["finished"])
    yield 0
    torc.torc("transfers", "resume")
    torc.wait("the join", lambda: torc.ask("transfers")["finished"])


def torc_compaction(torc: Torc, _: int) -> Iterator[float]:
    yield 0
    torc.torc("snapshot")


# ---- Valkey ----

def valkey_backup(valkey: Valkey, _: int) -> Iterator[float]:
    yield 0
    valkey.call("BGSAVE")
    valkey.wait("the backup", lambda: valkey.info("persistence")["rdb_bgsave_in_progress"] == "0")


def valkey_expiry(valkey: Valkey, keys: int) -> Iterator[float]:
    yield fill_expiring(valkey, keys)
    valkey.wait("the expiry", lambda: int(valkey.call("DBSIZE")) < 1.01 * keys)


def valkey_eviction(valkey: Valkey, keys: int) -> Iterator[float]:
    """Only the further keys have an expiry, so the load loses none of its own."""
    valkey.fill(keys, prefix="e", expiry=int(time.time() + 3600) * 1000)
    half = keys // 2 * int(valkey.call(f"MEMORY USAGE e{0:015}"))
    yield 0
    info = valkey.info("memory")
    limit = int(info["used_memory"]) - int(info["mem_not_counted_for_evict"]) - half
    valkey.call(f"CONFIG SET maxmemory-policy volatile-lru maxmemory {limit}")
    valkey.wait("the eviction", lambda: int(valkey.info("stats")["evicted_keys"]) > keys / 4 and
                valkey.info("stats")["current_eviction_exceeded_time"] == "0")
    valkey.call("CONFIG SET maxmemory 0")


def valkey_join(valkey: Valkey, _: int) -> Iterator[float]:
    valkey.start_server()
    yield 0
    valkey.replicate()


def valkey_compaction(valkey: Valkey, _: int) -> Iterator[float]:
    yield 0
    for server in range(valkey.nodes):
        valkey.call("BGREWRITEAOF", server)
    valkey.wait("the rewrite", lambda: all(valkey.info("persistence", server)["aof_rewrite_in_progress"] == "0"
                                           for server in range(valkey.nodes)))


# ---- measuring ----

IN_MEMORY: dict[str, list[Work]] = {
    "at rest": [rest, rest], "backup": [torc_backup, valkey_backup], "mass expiry": [torc_expiry, valkey_expiry],
    "eviction": [torc_eviction, valkey_eviction], "split": [torc_division], "join": [torc_join, valkey_join]}
ON_DISK: dict[str, list[Work]] = {"on disk, at rest": [rest, rest], "compaction": [torc_compaction, valkey_compaction]}


def capacity(store: Store, keys: int) -> float:
    store.fill(keys)
    return medians(in_turns([store], 3, keys=keys, **YCSB["YCSB A"])[store.name])["rate"]


def during(store: Store, work: Work, keys: int, rate: float) -> Figures:
    parts = work(store, keys)
    due = next(parts) or time.time() + WARMUP_S
    with running(*store.command(keys=keys, rate=rate, cued=1, **OPEN, **YCSB["YCSB A"])) as load:
        time.sleep(max(0, due - time.time()))
        if load.poll() is not None:
            raise Failed(f"the load ended early: {finish(load)}")
        print(file=load.stdin, flush=True)
        next(parts, None)
        return checked(finish(load))


def tail(bench: Bench) -> Result:
    """latency at half the capacity, at rest and during background work, beside Valkey"""
    keys, rows, seen, rates = bench.size(250_000, 50_000), [], {}, []
    for disk, works in (False, IN_MEMORY), (True, ON_DISK):
        with Torc(bench, bench.size(192, 64), disk=disk, spare_partitions=32) as torc, \
                Valkey(bench, disk=disk) as valkey:
            rates.append(min(capacity(torc, keys), capacity(valkey, keys)) / bench.size(2, 10))
            for name, work in works.items():
                seen[name] = [store.watched(lambda: during(store, own, keys, rates[-1]))
                              for store, own in zip((torc, valkey), work)]
                cells = [cell for one in seen[name] for cell in
                         (" / ".join(cost_cell(one[p], seen[name][-1][p]) for p in PERCENTILES), one["seconds"])]
                rows.append([name, rates[-1], *cells, *[""] * (4 - len(cells))])
    heads = ["", "calls/s", *(head for name in ("torc", valkey.name)
                              for head in (f"{name}: p50 / p99 / p99.9 µs", "seconds"))]
    notes = legend("Valkey")
    if lagged := [name for name, both in seen.items() if not both[0]["whole"]]:
        notes += f"\nA replica of torc lagged during these rows, or their preparation: {'; '.join(lagged)}."
    return Result(f"{table(heads, rows)}\n\n{notes}")


def picture(curves: dict[str, list[Figures]]) -> str:
    lines = [(name, colour, p, dashes) for name, colour in zip(curves, ("#0072b2", "#d55e00"))
             for p, dashes in zip(PERCENTILES, ("solid", "(8,4)", "(2,3)"))]
    script = ["set terminal svg size 820,400 font 'sans-serif,13' background 'white'", "set encoding utf8",
              "set title 'YCSB A in an open loop, three replicas'", "set xlabel 'offered load, 1,000 calls per second'",
              "set ylabel 'latency, ms'", "set logscale y", "set xrange [0:]", "set grid lt 1 lc '#e4e4e4'",
              "set border 3", "set tics nomirror", "set key outside right top Left reverse",
              "plot " + ", ".join(f"'-' with linespoints lw 2 pt 7 ps 0.4 lc '{colour}' dt {dashes} title '{name}: {p}'"
                                  for name, colour, p, dashes in lines)]
    for name, _, p, _ in lines:
        script += [*(f"{one['offered'] / 1e3} {one[p] / 1e3}" for one in curves[name]), "e"]
    with running(installed("gnuplot")) as plot:
        print("\n".join(script), file=plot.stdin)
        return "".join(line.strip() + "\n" for line in finish(plot).splitlines() if line.strip())


def curve(bench: Bench) -> Result:
    """the picture of latency against load"""
    keys = bench.size(100_000, 2000)
    with Torc(bench) as torc, Valkey(bench) as valkey:
        most = max(capacity(torc, keys), capacity(valkey, keys))
        curves: dict[str, list[Figures]] = {torc.name: [], valkey.name: []}
        for share in (0.05, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2):
            for store in torc, valkey:
                points = curves[store.name]
                if len(points) < 3 or points[-1]["rate"] > 0.95 * points[-1]["offered"]:    # until it falls behind
                    rounds = [store.drive(keys=keys, rate=share * most, warmup=0.1, seconds=0.5, **OPEN,
                                          **YCSB["YCSB A"]) for _ in range(bench.size(3, 1))]
                    points.append(medians(rounds) | {"offered": share * most})
    return Result("![Latency of torc and Valkey against load](latency.svg)", files={"latency.svg": picture(curves)})
