# SPDX-License-Identifier: BSD-3-Clause
"""Redis, and Valkey where it is installed, with two replicas, driven by redis-benchmark; with WAIT by peer-redis-wait (redis_wait.c)."""
import collections
import csv
import io
import json
import re
import shutil
import socket
import subprocess
import time
from functools import partial

from peer.process import Group, Load, free_port
from peer.row import Row

CONNECTIONS = 50
KEYS = 1_000_000
Server = collections.namedtuple("Server", "name program env")


def servers(bench):
    """Debian's Redis, and the valkey-server on the PATH."""
    found = [Server(f"Redis {bench.version('redis-server')}", bench.programs / "redis-server", bench.env)]
    if valkey := shutil.which("valkey-server"):
        said = subprocess.run([valkey, "--version"], capture_output=True, text=True, check=True).stdout
        found.append(Server("Valkey " + re.search(r"v=(\S+)", said)[1], valkey, None))
    return found


def ask(port, command):
    """What a server answers to a command, as text."""
    with socket.create_connection(("127.0.0.1", port), timeout=2) as connection:
        connection.sendall(command.encode() + b"\r\n")
        return connection.recv(65536).decode()


def in_step(port):
    """Both replicas have what the primary has."""
    said = dict(line.split(":", 1) for line in ask(port, "INFO replication").splitlines() if ":" in line)
    offset = said["master_repl_offset"]
    return all(f"state=online,offset={offset}," in said.get(name, "") for name in ("slave0", "slave1"))


def settle(port):
    """Until replicas are in step, at most two seconds."""
    until = time.monotonic() + 2
    while not in_step(port) and time.monotonic() < until:
        time.sleep(0.01)


def start(group, server):
    """Three servers in memory; the primary's port."""
    ports = [free_port() for _ in range(3)]
    common = ["--save", "", "--appendonly", "no", "--bind", "127.0.0.1", "--repl-diskless-sync-delay", "0"]
    for number, port in enumerate(ports):
        group.start(server.program, "--port", port, "--dbfilename", f"{port}.rdb", *common,
                    *(["--replicaof", "127.0.0.1", ports[0]] if number else []))
    group.wait(lambda: in_step(ports[0]), server.name)
    return ports[0]


def by_benchmark(bench, group, port, pipeline, settled=settle):
    """SETs by Redis's own tool; then settled(port) waits for what servers still do for them."""
    def run(count):
        return Load(group, [bench.programs / "redis-benchmark", "-p", port, "-t", "set", "-d", bench.value,
                            "-n", count, "-c", CONNECTIONS, "-P", pipeline, "-r", KEYS, "--csv"],
                    bench.patience(), bench.env, lambda: settled(port))
    count = 10_000 * pipeline ** 0.5
    trial = run(int(count))     # the tool takes a number, not a time
    count = max(count, count / trial.seconds * bench.seconds)
    load = run(int(count))
    said = list(csv.DictReader(io.StringIO(load.output)))[-1]
    return load, int(count), {"ops": float(said["rps"]), "p50": float(said["p50_latency_ms"]) * 1e3,
                              "p99": float(said["p99_latency_ms"]) * 1e3}


def by_wait(bench, group, port, pipeline, keys=KEYS, seconds=None, value=None, reads=None, connections=CONNECTIONS):
    """SETs, and a WAIT for both replicas behind them. 0 seconds: each key once."""
    load = Load(group, [bench.build / "bench/peer-redis-wait", port, connections, pipeline, 2, value or bench.value,
                        keys, bench.seconds if seconds is None else seconds, *([] if reads is None else [reads])],
                bench.patience(), bench.env)
    said = json.loads(load.output)
    return load, said["sets"], {"ops": said["sets"] / said["seconds"], "p50": said["p50_us"],
                                "p99": said["p99_us"]}


def rows_of(bench, server, waits):
    """Two rows for each of `waits`, and with WAIT a third for one connection."""
    with Group(server.env) as group:
        port = start(group, server)
        for wait in waits:
            for connections, pipeline in [(CONNECTIONS, 1), (CONNECTIONS, 16)] + ([(1, 64)] if wait else []):
                row = Row(f"{server.name} + 2 replicas{', WAIT 2' if wait else ''}",
                          f"{connections} x {pipeline}", "peer",
                          acknowledged="all 3 have it in memory" if wait else "the primary alone has it",
                          persisted="nothing", replicas=3,
                          tool="peer-redis-wait" if wait else "redis-benchmark")
                way = partial(by_wait, connections=connections) if wait else by_benchmark
                yield row.measured(bench, lambda way=way, pipeline=pipeline: way(bench, group, port, pipeline))


def rows(bench):
    """Four rows of Redis, and two of Valkey."""
    first, *others = servers(bench)
    yield from rows_of(bench, first, (False, True))
    for server in others:
        yield from rows_of(bench, server, (True,))
