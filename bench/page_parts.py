# SPDX-License-Identifier: BSD-3-Clause
"""What bench/page runs: each part is one command of another benchmark."""
import dataclasses
import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

PROGRAMS = ["tools/torc", "tools/torcd", "tools/torc-redis", "bench/bench-chain", "bench/bench-cluster",
            "bench/bench-control", "bench/bench-disk", "bench/bench-micro", "bench/bench-syncs",
            "bench/bench-scale", "bench/bench-syscalls", "bench/bench-switch", "drivers/host/libtorc-dpdk.so",
            "bench/bench-lists", "tests/lab/transfers", "bench/bench-tables", "bench/peer-redis-wait",
            "bench/slow_sync.so"]
PEERS = ["udp", "disk", "memif", "door", "redis", "etcd", "memcached"]
BATCHES = [1, 8]
VALUES = [64, 1024]
# The kinds of bench/instructions that are also timed, with their options of bench-chain.
KINDS = {"overwrite": "", "value-104": "--value 104", "value-256": "--value 256", "value-1024": "--value 1024",
         "new": "--kind new", "expiring": "--kind expiring"}
LARGE = [(16384, 1500), (16384, 9000), (1048576, 1500), (1048576, 9000)]       # bytes of a value, and the MTU
SLOW_SYNC_US = 500
SCALE_PUTS = [1, 4, 16]
WINDOWS = [1, 16, 256]
CONTROL_COLUMNS = ["seconds", "packets", "mb", "sent", "sent_mb", "received", "received_mb", "others", "lost",
                   "leader_ms", "longest_ms"]


@dataclasses.dataclass
class Part:
    command: str                    # as a reader types it at the top of the repository
    options: str = "--json"         # that only bench/page needs; they follow the program's name
    parse: Callable[[str], Any] = json.loads

    def arguments(self, build: Path) -> list[str]:
        program, *rest = self.command.split()
        return [re.sub(r"^build(?=/|$)", lambda _: str(build), word)
                for word in [program, *self.options.split(), *rest]]


def micro_ms(output: str) -> dict[str, float]:
    """Processor time of each benchmark in Google Benchmark's JSON, which counts nanoseconds."""
    return {one["name"]: one["cpu_time"] / 1e6 for one in json.loads(output)["benchmarks"]}


def control_phases(output: str) -> dict[str, dict[str, float]]:
    """The table of bench-control, by phase."""
    rows = re.findall(rf"^(\S.*?)((?: +[\d.]+){{{len(CONTROL_COLUMNS)}}})$", output, re.M)
    if not rows or "NOT DONE" in output:
        raise ValueError(f"a phase did not end:\n{output}")
    return {name: dict(zip(CONTROL_COLUMNS, map(float, numbers.split()))) for name, numbers in rows}


def parts(quick: bool) -> dict[str, Part]:
    """By name, in the order in which they run. The full sizes add up to a quarter of an hour."""
    def size(full: str, moment: str) -> str:
        return moment if quick else full

    def script(command: str) -> Part:
        return Part(command.strip(), "--json --build build")

    def chain(options: str, length: str) -> Part:
        length = size(length, "--keys 20000 --seconds 0.1 --rounds 2 --floor-log 16")
        return Part(" ".join(f"build/bench/bench-chain {options} {length}".split()), "--json --verify 1000")

    def cluster(case: str, options: str) -> Part:
        return Part(f"build/bench/bench-cluster {case} {size(options, '--keys 4000 --seconds 0.1 --rounds 1')}")

    found = {f"peers-{name}": script(f"bench/peers {name} {size('', '--quick')}")
             for name in [*PEERS, "workloads", "memory", "collections", "queues"]}
    for batch in BATCHES:
        found[f"put-{batch}"] = chain(f"--batch {batch}", "--seconds 1 --rounds 50")
        found[f"sign-{batch}"] = chain(f"--batch {batch} --protect sign", "--seconds 1 --rounds 5")
        found[f"instructions-{batch}"] = Part(f"bench/instructions build/bench/bench-chain --batch {batch} " +
                                              size("--keys 20000 --loops 200", "--keys 4000 --loops 20"))
    found["kinds"] = Part("bench/instructions --kinds build/bench/bench-chain " +
                          size("--keys 20000 --loops 200", "--keys 4000 --loops 20"))
    for kind, options in KINDS.items():
        found[f"kind-{kind}"] = chain(options, "--keys 100000 --seconds 0.3 --rounds 15 --floor-log 16")
    found["partitions"] = chain("--partitions 65536", "--seconds 1 --rounds 50")
    for value, mtu in LARGE:
        found[f"large-{value}-{mtu}"] = cluster(f"large --value {value} --mtu {mtu}", "--seconds 1")
    found["unloaded"] = cluster("unloaded", "--keys 1000 --seconds 2 --rounds 20")
    found["reads"] = cluster("reads", "--seconds 1")
    found["keys"] = cluster("keys --value 8", "--keys 10000000 --seconds 0.1")
    found["workers"] = cluster("workers", "--seconds 2")
    durable = size("--rounds 3 --seconds 1", "--rounds 1 --seconds 0.2")
    found["disk"] = script(f"bench/durable {durable}")
    found["slow-disk"] = script(f"bench/durable {durable} --sync {SLOW_SYNC_US}")
    for value, mib in zip(VALUES, [128, 256]):
        found[f"recovery-{value}"] = script(
            f"bench/restart --value {value} {size(f'--mib {mib}', '--mib 16 --rounds 1')}")
    found["join"] = script(f"bench/join {size('--keys 200000 --joins 2', '--keys 5000 --joins 1')}")
    found["transactions"] = script(f"bench/transactions {size('', '--seconds 0.1')}")
    found["log"] = script(f"bench/log {size('', '--entries 12800 --rounds 1')}")
    found["tables"] = script(f"bench/tables {size('--documents 1000000', '--documents 10000 --seconds 0.1')}")
    for puts in SCALE_PUTS:
        found[f"scale-{puts}"] = Part(
            f"build/bench/bench-scale --puts {puts}{size('', ' --nodes 4 --workers 2 --partitions 64')}")
    for window in WINDOWS:
        found[f"syscalls-{window}"] = Part(f"build/bench/bench-syscalls --window {window}")
    found["plan"] = Part("build/bench/bench-micro --benchmark_filter=^plan/",
                         f"--benchmark_format=json --benchmark_min_time={size('0.2', '0.001')}", micro_ms)
    found["control"] = Part(
        f"build/bench/bench-control {size('--nodes 1000 --partitions 16384', '--nodes 20 --partitions 64')}",
        "", control_phases)
    return found
