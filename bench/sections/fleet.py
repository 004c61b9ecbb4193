# SPDX-License-Identifier: BSD-3-Clause
"""A crash in a simulated cluster of real size. bench/fleet/fleet.h says how that works."""
from typing import Any

from sections.rig import Bench, Result, number, table

PROGRAM = "build/bench/fleet/bench-fleet"
# Nodes, workers, partitions, clients.
CLUSTERS = [(3, 1, 64, 4), (3, 30, 1024, 500), (10, 30, 4096, 500), (10, 30, 16384, 50)]
TIMERS = ("--lease=400 --ms=100", "--lease=10 --ms=150")
READS = ("--lease=400 --rate=100000 --warm=60 --ms=40", "--lease=10 --rate=1000000 --warm=8 --ms=4")


def slowest_ms(seen: Any) -> float:
    return float(max(seen["slowest_put_ms"], seen["slowest_get_ms"]))


def fleet(bench: Bench) -> Result:
    """a simulation with up to 300 workers and 500 clients: the slowest call when a follower crashes"""
    rows = []
    for nodes, workers, partitions, clients in bench.size(CLUSTERS, CLUSTERS[:1]):
        cluster = f"--nodes={nodes} --workers={workers} --partitions={partitions} --clients={clients}"
        runs = [bench.json(f"{PROGRAM} {cluster} {timers} --cpu=100 crash") for timers in TIMERS]
        rows.append([f"{nodes} × {workers}, {partitions:,}, {clients}", *map(slowest_ms, runs),
                     str(sum(seen["elections"] for seen in runs))])
    heads = ["Simulated: nodes × workers, partitions, clients", "Slowest call, ms", "with `idle: poll`", "Elections"]
    cluster = bench.size("", "--nodes=3 --workers=1 --partitions=64")
    runs = [bench.json(f"{PROGRAM} {cluster} {load} --reads=100 none") for load in READS]
    waiting = [number(100 * seen["gets_confirmed"] / seen["gets"]) for seen in runs]
    packets = [number(seen["packets"] / seen["gets"]) for seen in runs]
    return Result(f"{table(heads, rows)}\n\n"
                  f"Without a fault, {waiting[0]} % of 100,000 gets/s on 10 × 30 workers wait for a confirmation, and "
                  f"there are {packets[0]} packets per get.\n"
                  f"With `idle: poll` and a million gets/s, {waiting[1]} % wait, and there are {packets[1]} packets.")
