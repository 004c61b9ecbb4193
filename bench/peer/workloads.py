# SPDX-License-Identifier: BSD-3-Clause
"""torc beside Redis and Valkey with WAIT 2, under other loads than small writes: YCSB A, B and C, and values of
1 KiB. Also the memory that a key takes."""
import json
import subprocess
from collections.abc import Iterator
from typing import Any

from peer import redis, torc
from peer.process import Group
from peer.row import Row

KEYS = 100_000
WINDOW = 16
# By name: reads of 100, with a Zipf distribution; or else the bytes of values that are written to uniform keys.
LOADS: dict[str, tuple[int | None, int | None]] = {
    "YCSB A": (50, None), "YCSB B": (95, None), "YCSB C": (100, None), "1 KiB": (None, 1024)}
KEY_BYTES = {"Redis": 16, "torc": 8}      # that the load tools write


def new_row(name: str, load: str, kind: str, tool: str) -> Row:
    return Row(name, f"{load}, {redis.CONNECTIONS} x {WINDOW}", kind, acknowledged="all 3 have it in memory",
               persisted="nothing", replicas=3, tool=tool)


def of_torc(bench: Any) -> Iterator[Row]:
    with Group() as group, torc.nodes(bench, group, "--kv", "512MiB"):
        torc.measure(bench, group, 0, fill=True)
        for load, (reads, value) in LOADS.items():
            options = ["--value", value] if reads is None else ["--reads", reads, "--distribution", "zipfian"]
            row = new_row(torc.IN_MEMORY, load, "torc", "torc bench")
            yield row.measured(bench, lambda options=options: torc.measure(bench, group, WINDOW, more=options))


def of_server(bench: Any, server: redis.Server) -> Iterator[Row]:
    with Group(server.env) as group:
        port = redis.start(group, server)
        redis.by_wait(bench, group, port, WINDOW, keys=KEYS, seconds=0)
        for load, (reads, value) in LOADS.items():
            row = new_row(f"{server.name} + 2 replicas, WAIT 2", load, "peer", "peer-redis-wait")
            yield row.measured(bench, lambda reads=reads, value=value: redis.by_wait(
                bench, group, port, WINDOW, keys=KEYS, value=value, reads=reads))


def rows(bench: Any) -> Iterator[Row]:
    yield from of_torc(bench)
    for server in redis.servers(bench):
        yield from of_server(bench, server)


def used_bytes(port: int) -> int:
    """Without the buffer for replicas."""
    fields = dict(line.split(":", 1) for line in redis.ask(port, "INFO memory").splitlines() if ":" in line)
    return int(fields["used_memory"]) - int(fields["mem_replication_backlog"])


def memory(bench: Any) -> Iterator[Row]:
    """Bytes of one replica for each key, with as many bytes of key and value together."""
    load = f"keys of {KEY_BYTES['Redis']} and values of {bench.value} bytes"
    value = bench.value + KEY_BYTES["Redis"] - KEY_BYTES["torc"]
    done = subprocess.run([bench.build / "bench/bench-cluster", "keys", "--json", "--value", str(value), "--keys",
                           str(4 * bench.keys), "--seconds", "0.01"], capture_output=True, text=True, check=True)
    yield Row("torc", load, "torc", tool="bench-cluster", bytes_per_key=json.loads(done.stdout)["bytes_a_key"])
    for server in redis.servers(bench):
        with Group(server.env) as group:
            port = redis.start(group, server)
            before = used_bytes(port)
            redis.by_wait(bench, group, port, 64, keys=bench.keys, seconds=0)
            yield Row(server.name, load, "peer", tool="INFO memory",
                      bytes_per_key=(used_bytes(port) - before) / bench.keys)
