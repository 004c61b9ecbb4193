# SPDX-License-Identifier: BSD-3-Clause
"""What an operator plans with: large nodes and large clusters."""
import re
import sys

from sections.rig import Bench, Failed, Result, finish, number, output, running, table

CONTROL_COLUMNS = ["seconds", "packets", "mb", "sent", "sent_mb", "received", "received_mb", "others", "lost",
                   "leader_ms", "longest_ms"]


def control(bench: Bench) -> Result:
    """the leader's traffic and its longest step with 1,000 nodes"""
    nodes, partitions = bench.size((1000, 16384), (20, 64))
    said = output(bench.build / "bench/bench-control", "--nodes", nodes, "--partitions", partitions)
    if "NOT DONE" in said:
        raise Failed(f"a phase did not end:\n{said}")
    phases = {name: dict(zip(CONTROL_COLUMNS, map(float, numbers.split()))) for name, numbers in
              re.findall(rf"^(\S.*?)((?: +[\d.]+){{{len(CONTROL_COLUMNS)}}})$", said, re.M)}
    rest = phases["at rest"]
    events = [phases[name] for name in ("a member dies", "its replicas move", "it returns, and joins")]
    return Result(
        f"With {nodes:,} simulated nodes, {partitions:,} partitions and a heartbeat of 10 ms, the leader at rest\n"
        f"sends {number(rest['sent'])} packets/s with {rest['leader_ms'] / 1e3 / rest['seconds']:.2f} of a core, and "
        f"each other node {number(rest['others'])}. When a member fails and\nreturns, the leader's longest step takes "
        f"{max(one['longest_ms'] for one in events):.1f} ms.")


def size_table(said: str) -> str:
    """Of what bench/size prints."""
    report = said.rpartition("memory.total ")[2]
    steps = re.findall(r"^  ([a-z ]+?) +([\d.]+) +([\d.]+) +([\d.]+) +([\d.]+)$", report, re.M)
    names, *figures = zip(*steps)
    measures = ["seconds", "MB/s", "CPU seconds per GB", "bytes written per byte"]
    rows = [[name, *row] for name, row in zip(measures, figures)]
    return table([f"Nodes of {report.splitlines()[0]}", *names], rows)


def size(bench: Bench) -> Result:
    """restarts, a replacement, divisions, backup and restore at 4 GiB; needs 12 GiB of memory and 28 of disk"""
    said = ""
    with running(*bench.words(f"bench/size --once --memory {bench.size(4096, 276)} build")) as process:
        for line in process.stdout or ():
            print(line, end="", file=sys.stderr, flush=True)
            said += line
        finish(process)
    return Result(size_table(said))
