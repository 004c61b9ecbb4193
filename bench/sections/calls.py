# SPDX-License-Identifier: BSD-3-Clause
"""Puts and gets in a closed loop, beside other stores."""
from collections.abc import Callable
from typing import Any

from sections.etcd import Etcd
from sections.rig import RUNS, Bench, Figures, Result, ahead_in_runs, medians, ratios, series, spread, table
from sections.stores import PIPELINED, Bypass, Proxy, Store, Torc, Valkey

MAIN: dict[str, dict[str, Any]] = {
    "puts": {}, **{f"YCSB {name}": {"reads": reads, "draw": "zipf"} for name, reads in zip("ABC", (50, 95, 100))}}
MORE: dict[str, dict[str, Any]] = {"puts, 50 x 1": {"window": 1}, "puts of 1 KiB": {"value": 1024}}
HEADS = ["calls/s", "servers, CPU µs", "client, CPU µs", "p50 / p99 µs",
         "CPU relative to Valkey: servers", "servers and client"]
Runs = list[Figures]


def in_turns(bench: Bench, stores: list[Store], load: dict[str, Any]) -> dict[str, Runs]:
    keys, seconds = bench.size((100_000, 0.6), (2000, 0.4))
    for store in stores:
        store.fill(keys, value=load.get("value", 64))
    rounds = [[store.drive(keys=keys, warmup=0.3, seconds=seconds, **(PIPELINED | load)) for store in stores]
              for _ in range(bench.size(RUNS, 1))]
    return {store.name: list(own) for store, own in zip(stores, zip(*rounds))}


def cpu(seen: Figures) -> float:
    return seen["servers"] + seen["client"]


def relative(cost: Callable[[Figures], float], own: Runs, peer: Runs) -> list[float]:
    return ratios([cost(run) for run in own], [cost(run) for run in peer])


def cells(runs: Runs, peer: Runs) -> list[Any]:
    seen = medians(runs)
    figures = [seen["rate"], seen["servers"], seen["client"], series(seen["p50"], seen["p99"])]
    if runs is peer:
        return [*figures, "", ""]
    return [*figures, spread(relative(lambda one: one["servers"], runs, peer)), spread(relative(cpu, runs, peer))]


def verdict(seen: dict[str, dict[str, Runs]], own: str, peer: str) -> str:
    costs: dict[str, Callable[[Figures], float]] = {
        "rate": lambda one: 1 / one["rate"], "CPU of servers and client": cpu, "p99": lambda one: one["p99"]}
    return ahead_in_runs("Valkey", {
        name: {load: relative(cost, by[own], by[peer]) for load, by in seen.items() if own in by}
        for name, cost in costs.items()})


def calls(bench: Bench) -> Result:
    """puts and YCSB A, B and C beside Valkey: over sockets, with DPDK, and through torc-redis"""
    with Valkey(bench) as valkey, Torc(bench) as torc:
        with Proxy(torc) as proxy:
            seen = {name: in_turns(bench, [valkey, torc, proxy], load) for name, load in MAIN.items()}
        seen |= {name: in_turns(bench, [valkey, torc], load) for name, load in MORE.items()}
    with Bypass(bench) as bypass:   # alone, since its switch polls
        for name, load in MAIN.items():
            seen[name] |= in_turns(bench, [bypass], load)
    rows = [[load if store == valkey.name else "", store, *cells(one, by[valkey.name])]
            for load, by in seen.items() for store, one in by.items()]
    verdicts = [f"{words}, {verdict(seen, store.name, valkey.name)}" for words, store in
                [("Over sockets", torc), ("With DPDK", bypass), ("Through `torc-redis`", proxy)]]
    return Result("\n".join([table(["Load", "Store", *HEADS], rows, 2), "", *verdicts]))


def disk(bench: Bench) -> Result:
    """puts that are synced, beside Valkey and etcd"""
    with Valkey(bench, disk=True) as valkey, Torc(bench, disk=True) as torc:
        seen = in_turns(bench, [valkey, torc], {})
    with Etcd(bench) as etcd:
        seen[etcd.name] = [etcd.puts(PIPELINED["clients"], PIPELINED["window"], 3) for _ in seen[valkey.name]]
    rows = [[name, *cells(one, seen[valkey.name])] for name, one in seen.items()]
    return Result(f"{table(['Synced puts', *HEADS], rows)}\n\n{verdict({'puts': seen}, torc.name, valkey.name)}")
