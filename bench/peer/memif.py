# SPDX-License-Identifier: BSD-3-Clause
"""torc without the kernel's network: three torcd and a client as separate processes with DPDK's memif ports.

bench-switch joins their ports. It stands in for cards and cables, so its processor time counts for nobody.
"""
import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from peer.process import Failed, Group, Load
from peer.row import Row
from peer.torc import KEYS, Told

NAME = "torc, 3 nodes and a client as processes, DPDK memif"
NODES = 3
WINDOW = 800    # as many calls as the other rows have in flight
SUBNET = "10.77.0"


def port(group: Group, host: int, role: str) -> str:
    """One end of the link between a host and the switch."""
    return (f"net_memif{host},role={role},id={host},socket={group.path}/memif,socket-abstract=no,"
            f"mac=02:00:00:00:{1 if role == 'server' else 0:02}:{host:02}")


def start(bench: Any, group: Group) -> None:
    """The switch, then the nodes. With two cores or more, the client's is left free, since the client never sleeps."""
    cores = ",".join(map(str, sorted(os.sched_getaffinity(0))[1:] or os.sched_getaffinity(0)))
    ports = [f"--vdev={port(group, host, 'server')}" for host in range(1, NODES + 2)]
    group.start(bench.build / "bench/bench-switch", "--lcores", f"0@({cores})", "--no-huge", "--no-shconf", "--no-pci",
                "--no-telemetry", "-m", 64, f"--file-prefix=torc-{os.getpid()}", *ports)
    group.wait(lambda: "ready" in Path(group.path, "0.log").read_text(encoding="utf-8"), "bench-switch")
    members = [{"id": node, "name": f"n{node}", "address": f"{SUBNET}.{node}"} for node in range(1, NODES + 1)]
    for node in range(1, NODES + 1):
        file = Path(group.path, f"n{node}.yaml")
        file.write_text(json.dumps({
            "node": node, "memory": {"kv": "256MiB"},
            "cluster": {"name": "memif", "partitions": 64, "replicas": NODES, "lease": "1s", "members": members},
            "net": {"driver": "dpdk", "dpdk": {"device": port(group, node, "client")}}}), encoding="utf-8")
        group.start("taskset", "-c", cores, bench.build / "tools/torcd", "--config", file)
    group.wait(lambda: all("serving" in Path(group.path, f"{node}.log").read_text(encoding="utf-8")
                           for node in range(1, NODES + 1)), "torcd", 30)


def measure(bench: Any, group: Group, *options: object) -> tuple[Told, int, dict[str, float]]:
    """Puts by torc bench."""
    load = Load(group, ["taskset", "-c", min(os.sched_getaffinity(0)), bench.build / "tools/torc", "bench", "--json",
                        "--seed", f"{SUBNET}.1", "--net", "dpdk", "--device", port(group, NODES + 1, "client"),
                        "--address", f"{SUBNET}.{NODES + 1}/24", "--reads", 0, "--value", bench.value, "--keys", KEYS,
                        "--window", WINDOW, "--servers", ",".join(str(one.pid) for one in group.process[1:]), *options],
                bench.patience(), group.env)
    said = json.loads(load.output)
    trial, done = said["trials"][0], said["put"]["done"]
    return Told(load, trial, done), done, {"ops": trial["per_second"], "p50": trial["p50_us"], "p99": trial["p99_us"]}


def rows(bench: Any) -> Iterator[Row]:
    """One row."""
    row = Row(NAME, f"1 x {WINDOW}", "torc", acknowledged="all 3 have it in memory", persisted="nothing",
              replicas=NODES, tool="torc bench")
    with Group(dict(os.environ, TORC_KEYS="")) as group:
        try:
            start(bench, group)
            measure(bench, group, "--seconds", 0.01, "--warmup", 0)
            row.measured(bench, lambda: measure(bench, group, "--seconds", bench.seconds, "--warmup", 0.5, "--no-fill"))
        except (Failed, OSError) as error:
            row.error = str(error)
    yield row
