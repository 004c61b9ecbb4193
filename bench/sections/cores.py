# SPDX-License-Identifier: BSD-3-Clause
"""Bulk work in a simulated cluster whose nodes have a core each. bench/bulk/virtual.c says how that works."""
import json
import math
from typing import NamedTuple

from sections.rig import Bench, Figures, Result, number, output, table

LINK_MB_PER_S = 10_000      # of values of 1 KiB that 100 GbE carry beside their keys and headers
# The columns: a figure of a work, and its heading.
COLUMNS = {("join", "MB/s"): "MB/s: join", ("backup", "MB/s"): "backup", ("restore", "MB/s"): "restore",
           ("log", "MB/s"): "log appends", ("rest", "p99"): "p99 of calls, µs: at rest", ("join", "p99"): "join",
           ("backup", "p99"): "backup", ("division", "p99"): "split"}


class Case(NamedTuple):
    round_trip_us: int
    value_bytes: int
    sync_us: int = 0        # 0: in memory

    def __str__(self) -> str:
        return f"{self.round_trip_us:,} µs, {self.value_bytes:,} B" + (", disk" if self.sync_us else "")


NEAR, FAR = Case(20, 1024), Case(1000, 1024)
# The works of a case follow each other in one cluster. A restore replaces it, so it comes last.
WORKS = {NEAR: "rest join backup log restore",
         FAR: "rest join backup log restore",
         Case(20, 100): "rest join backup division restore",
         Case(20, 100, sync_us=100): "rest join restore"}


def simulate(bench: Bench, case: Case) -> dict[str, Figures]:
    said = output(bench.build / "tests/cluster/bench-virtual", "--keys", bench.size(200_000, 4000), "--seed", 1,
                  "--round-trip", case.round_trip_us, "--value", case.value_bytes, "--sync", case.sync_us,
                  *WORKS[case].split())
    return {figures.pop("work"): figures for figures in map(json.loads, said.splitlines())}


def cores(bench: Bench) -> Result:
    """a simulation with a core per node: rates of bulk work, and the latency of calls beside it"""
    seen = {case: simulate(bench, case) for case in WORKS}
    rows = [[str(case), *(works[work][figure] if work in works else "" for work, figure in COLUMNS)]
            for case, works in seen.items()]
    heads = ["Simulated: round trip, values", *COLUMNS.values()]
    near, far = (math.ceil(LINK_MB_PER_S / seen[case]["join"]["MB/s"]) for case in (NEAR, FAR))
    return Result(f"{table(heads, rows)}\n\n"
                  "Calculated from these rates, and not measured: 100 GbE carry "
                  f"about {number(LINK_MB_PER_S)} MB/s of values of 1 KiB, so a joining node needs {near} workers to "
                  f"fill them, or {far} at a round trip of 1 ms.")
