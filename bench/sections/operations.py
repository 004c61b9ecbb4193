# SPDX-License-Identifier: BSD-3-Clause
"""What an operator plans with: disks, large nodes and large clusters."""
import re
import sys

from sections.rig import Bench, Failed, Result, finish, number, output, running, series, table

CONTROL_COLUMNS = ["seconds", "packets", "mb", "sent", "sent_mb", "received", "received_mb", "others", "lost",
                   "leader_ms", "longest_ms"]


def syncs(bench: Bench) -> Result:
    """puts on slow disks beside the limit of their syncs; replaying a log"""
    slow = bench.json("bench/durable --json --build build --sync 500 --rounds 1 --seconds " + bench.size("1", "0.2"))
    sockets, polled, limit = (number(slow[name]["per_second"]) for name in ("disk", "polled", "in step"))
    replay = [bench.json(f"bench/restart --json --build build --value {value} --rounds 1 --mib {bench.size(128, 8)}")
              for value in (64, 1024)]
    return Result(f"With a simulated disk per node, 0.5 ms per sync and 64 in flight, torc takes {sockets} puts/s over "
                  f"sockets and {polled} polled. A program that only writes and syncs reaches {limit}.\n"
                  "Apart from reading the disk, one core replays its log at "
                  f"{series(*(one['gb_per_core_second'] for one in replay))} GB/s with values of 64 / 1,024 bytes.")


def control(bench: Bench) -> Result:
    """planning and control traffic with 1,000 nodes"""
    plans = [one["cpu_time"] / 1e6 for one in bench.json(
        "build/bench/bench-micro --benchmark_filter=^plan/ --benchmark_format=json --benchmark_min_time=0.02"
    )["benchmarks"]]
    nodes, partitions = bench.size((1000, 16384), (20, 64))
    said = output(bench.build / "bench/bench-control", "--nodes", nodes, "--partitions", partitions)
    if "NOT DONE" in said:
        raise Failed(f"a phase did not end:\n{said}")
    phases = {name: dict(zip(CONTROL_COLUMNS, map(float, numbers.split()))) for name, numbers in
              re.findall(rf"^(\S.*?)((?: +[\d.]+){{{len(CONTROL_COLUMNS)}}})$", said, re.M)}
    rest = phases["at rest"]
    events = [phases[name] for name in ("a member dies", "its replicas move", "it returns, and joins")]
    return Result(
        f"Placing 65,536 partitions on 1,000 nodes takes {min(plans):.0f} to {max(plans):.0f} ms. With {nodes:,} "
        f"simulated nodes, {partitions:,} partitions and a heartbeat of 10 ms, the leader at rest\nsends "
        f"{number(rest['sent'])} packets/s with {rest['leader_ms'] / 1e3 / rest['seconds']:.2f} of a core, and each "
        f"other node {number(rest['others'])}. When a member fails / its replicas move / it returns,\nthe leader takes "
        f"{series(*(one['leader_ms'] for one in events))} ms of CPU, in steps of up to "
        f"{max(one['longest_ms'] for one in events):.1f} ms.")


def size_table(said: str) -> str:
    """Of what bench/size prints."""
    larger = said.rpartition("memory.total ")[2]
    steps = re.findall(r"^  ([a-z ]+?) +([\d.]+) +([\d.]+) +([\d.]+) +([\d.]+)$", larger, re.M)
    relative = {name: " / ".join(both) for name, *both in
                re.findall(r"^  ([a-z ]+?) +([\d.-]+) +([\d.-]+)$", larger, re.M)}
    names, *figures = zip(*steps)
    measures = ["seconds", "MB/s", "CPU seconds per GB", "bytes written per byte"]
    rows = [[name, *row] for name, row in zip(measures, figures)]
    rows.append(["CPU / bytes, relative to a tenth of the size", *(relative[name] for name in names)])
    return table([f"Nodes of {larger.splitlines()[0]}", *names], rows)


def size(bench: Bench) -> Result:
    """restarts, a replacement, divisions, backup and restore at 4 GiB; needs 12 GiB of memory and 28 of disk"""
    said = ""
    with running(*bench.words(f"bench/size --memory {bench.size(4096, 276)} build")) as process:
        for line in process.stdout or ():
            print(line, end="", file=sys.stderr, flush=True)
            said += line
        finish(process)
    return Result(size_table(said))
