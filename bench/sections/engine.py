# SPDX-License-Identifier: BSD-3-Clause
"""The engine alone: a client and its nodes in one process."""
import re
from typing import Any

from sections.rig import Bench, Result, output, series, table

COLUMNS = 3


def kinds(bench: Bench) -> Result:
    """instructions of each kind of call, of a local lookup, and of idle polls"""
    counts = bench.json("bench/instructions --json --kinds build/bench/bench-chain --keys 4000 --loops " +
                        bench.size("60", "5"))["kinds"]
    cells = [cell for name, count in counts.items() for cell in (name.replace("-", " "), f"{count:,.0f}")]
    cells += [""] * (-len(cells) % (2 * COLUMNS))
    rows = [cells[i:i + 2 * COLUMNS] for i in range(0, len(cells), 2 * COLUMNS)]
    loop = dict(re.findall(r"(\w+) +(\d+) instructions", output(*bench.words("bench/loop build/bench/bench-loop"))))
    return Result(f"{table(['Call', 'instructions'] * COLUMNS, rows, 2 * COLUMNS)}\n\n"
                  f"In [your own loop](../using/embedding.md), a local lookup takes {loop['lookup']} instructions, an "
                  f"idle poll of a node {loop['node_poll']}, and one of a client {loop['client_poll']}.")


def engine(bench: Bench) -> Result:
    """time of a put beside its floor; large values, two cores"""
    def run(command: str, size: str) -> Any:
        return bench.json(f"build/bench/{command} --json {bench.size(size, '--keys 4000 --seconds 0.1 --rounds 2')}")

    def chain(options: str) -> Any:
        return run(f"bench-chain --verify 1000 --floor-log 16 {options}", "--keys 100000 --seconds 0.3 --rounds 15")

    puts = {name: chain(options) for name, options in {
        "overwrite": "", "8 per packet": "--batch 8", "1 KiB": "--value 1024", "new key": "--kind new",
        "with an expiry": "--kind expiring"}.items()}
    rows = [[name, *(put[field] for put in puts.values())]
            for name, field in [("ns", "ns_per_put"), ("relative to the floor", "correct_ratio")]]
    large = [series(*(bench.json(f"build/bench/bench-cluster large --json --value {value} --mtu {mtu} " +
                                 bench.size("--seconds 0.4", "--keys 20 --seconds 0.1 --rounds 1"))["gb_per_s"]
                      for value in (16384, 1048576))) for mtu in (1500, 9000)]
    alone = run("bench-cluster unloaded", "--keys 1000 --seconds 1 --rounds 20")
    reads, cores = (run(f"bench-cluster {case}", "--keys 100000 --seconds 0.7") for case in ("reads", "workers"))
    return Result(
        f"{table(['Put', *puts], rows)}\n\n"
        f"A lone put has a p50 / p99 of {series(alone['p50_ns'] / 1e3, alone['p99_ns'] / 1e3)} µs in the best round. "
        f"Values of 16 KiB / 1 MiB pass at {large[0]} GB/s, and with an MTU of 9000 at {large[1]}.\n"
        f"Three replicas serve {reads['ratio']:.1f} times the reads of the tail alone. {cores['cores']} cores do "
        f"{cores['ratio']:.1f} times the puts of one if each packet stays on its core, "
        f"else {cores['cross_ratio']:.1f}.")


def packets(bench: Bench) -> Result:
    """system calls and packets per put, counted on a virtual clock"""
    small = {window: bench.json(f"build/bench/bench-syscalls --json --window {window}") for window in (1, 16, 256)}
    size = bench.size("", "--nodes 4 --workers 2 --partitions 64")
    large = {puts: bench.json(f"build/bench/bench-scale --json --puts {puts} {size}") for puts in (1, 4, 16)}
    few = table(["Puts in flight, over sockets", "system calls per put", "packets per put"],
                [[str(window), one["calls"], one["packets"]] for window, one in small.items()])
    many = table(["Puts per worker every 5 µs", "packets per put", "bytes on the wire per put"],
                 [[str(puts), one["packets"], one["bytes"]] for puts, one in large.items()])
    return Result(f"{few}\n\nIn a large cluster, fewer puts share a packet. On ten nodes of 16 workers:\n\n{many}")
