# SPDX-License-Identifier: BSD-3-Clause
"""What a call costs in a large cluster. bench/replay/replay.h explains how two cores can measure that."""
import math
import statistics
from typing import Any

from sections.rig import Bench, Result, ratios, spread, table

LOADS = {"put": "put", "get": "get", "mix": "half reads, hot keys"}
LINKS_GBIT = (25, 100)
TRIAL = "--nodes 4 --workers 2 --clients 8 --keys 2000 --steps 40 --passes 3"
Runs = list[Any]    # what bench-replay has printed


def times(runs: Runs, load: str, whose: str = "ns") -> list[float]:
    return [run[load][whose]["total"] for run in runs]


def workers_to_fill(gbit: int, wire_bytes: float, call_ns: float) -> int:
    """The bytes and the time are those of one call, at all servers together. A bit per ns is 1 Gbit/s."""
    return math.ceil(gbit * call_ns / (8 * wire_bytes))


def cost_cells(servers: Runs, client: Runs, load: str) -> list[Any]:
    own, floor = times(servers, load), times(servers, load, "floor_ns")
    signatures = [run[load]["ns"]["verify"] + run[load]["ns"]["sign"] for run in servers]
    return [statistics.median(own), statistics.median(signatures), spread(ratios(own, floor)),
            statistics.median(times(client, load))]


def link_cells(servers: Runs, load: str) -> list[Any]:
    """A link is full when its busier direction is. The bytes are the same in each run."""
    counts, call_ns = servers[0][load], statistics.median(times(servers, load))
    wire_bytes = max(counts["bytes_in"], counts["bytes_out"])
    return [counts["bytes_in"], counts["bytes_out"],
            *(str(workers_to_fill(gbit, wire_bytes, call_ns)) for gbit in LINKS_GBIT)]


def replay(bench: Bench) -> Result:
    """a signed call among 160 workers and 256 clients, beside its floor; the workers that fill a link"""
    def run(options: str = "") -> Any:
        return bench.json(f"build/bench/bench-replay {bench.size('', TRIAL)} --account {options} {' '.join(LOADS)}")

    client = [run("--client --keys 20000")]     # the servers' keys cost a client nothing
    servers = [run() for _ in range(bench.size(3, 1))]
    heads = ["Call", "all servers, ns", "of which signatures", "relative to the floor", "client, ns",
             "bytes into the nodes", "bytes out of them",
             *(f"workers that fill {gbit} GbE (calculated)" for gbit in LINKS_GBIT)]
    return Result(table(heads, [[call, *cost_cells(servers, client, load), *link_cells(servers, load)]
                                for load, call in LOADS.items()]))
