# SPDX-License-Identifier: BSD-3-Clause
"""What a call costs in a large cluster. bench/replay/replay.h explains how two cores can measure that."""
import math
import statistics
from typing import Any

from sections.rig import Bench, Result, number, ratios, spread, table

LOADS = {"put": "put", "get": "get", "mix": "half reads, hot keys"}
CLIENTS = {"with the cluster's key": "", "with an account": "--account"}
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
    return [*map(statistics.median, (own, signatures, floor)), spread(ratios(own, floor)),
            statistics.median(times(client, load))]


def link_cells(servers: Runs, load: str) -> list[Any]:
    """A link is full when its busier direction is. Packets and bytes are the same in each run."""
    counts, call_ns = servers[0][load], statistics.median(times(servers, load))
    wire_bytes = max(counts["bytes_in"], counts["bytes_out"])
    return [counts["packets"], counts["bytes_in"], counts["bytes_out"],
            *(str(workers_to_fill(gbit, wire_bytes, call_ns)) for gbit in LINKS_GBIT)]


def replay(bench: Bench) -> Result:
    """a signed call among 160 workers and 256 clients, beside its floor; the workers that fill a link"""
    def run(*words: str) -> Any:
        return bench.json(f"build/bench/bench-replay {bench.size('', TRIAL)} {' '.join(words)}")

    servers: dict[str, Runs] = {name: [] for name in CLIENTS}
    # The servers' keys cost a client nothing.
    client = {name: [run(option, "--client --keys 20000", *LOADS)] for name, option in CLIENTS.items()}
    for _ in range(bench.size(3, 1)):
        for name, option in CLIENTS.items():
            servers[name].append(run(option, *LOADS))
    costs = table(["Clients", "Call", "all servers, ns", "of which signatures", "floor, ns",
                   "servers relative to the floor", "client, ns"],
                  [[name if load == "put" else "", call, *cost_cells(servers[name], client[name], load)]
                   for name in CLIENTS for load, call in LOADS.items()], 2)
    usual = servers["with an account"]
    links = table(["Call, with an account", "packets", "bytes into the nodes", "bytes out of them",
                   *(f"workers that fill {gbit} GbE (calculated)" for gbit in LINKS_GBIT)],
                  [[call, *link_cells(usual, load)] for load, call in LOADS.items()])
    returned = run("--failures 1 --keys 1000")
    return Result(f"{costs}\n\n{links}\n\n"
                  f"The busiest worker has {number(usual[0]['busiest'])} times the mean work in a new cluster, and "
                  f"{number(returned['busiest'])} times after a node has failed and returned.")
