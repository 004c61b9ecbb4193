# SPDX-License-Identifier: BSD-3-Clause
"""torc: as three processes over kernel UDP, in memory and on disk; and on one core over DPDK."""
import contextlib
import json
import os
import subprocess

from peer.process import Failed, Group, Load
from peer.row import Row

CLIENTS = 50
KEYS = 100_000
IN_MEMORY = "torc, 3 nodes, kernel UDP"


def lab(bench, group, *arguments, seconds=60):
    """tools/lab, with a folder of its own."""
    group.env = dict(os.environ, TORC_LAB_DIR=os.path.join(group.path, "lab"))
    done = subprocess.run([bench.source / "tools/lab", *arguments], env=group.env, capture_output=True, text=True,
                          timeout=seconds, check=False)
    if done.returncode != 0:
        raise Failed((done.stderr.strip().splitlines() or ["tools/lab said nothing"])[-1])
    return done.stdout


class Told:
    """As process.Load has it, of a tool that looks at the servers itself, once every client has its sessions."""

    def __init__(self, load, trial, operations):
        self.others = load.others
        self.servers_s = (trial["servers_cpu_us"] or 0) * operations / 1e6
        self.client_s = trial["client_cpu_us"] * operations / 1e6


def measure(bench, group, window, fill=False, more=()):
    """Puts by torc bench, unless `more` of its options say otherwise; all clients in one thread."""
    clients = ["--clients", 1, "--window", 1024, "--seconds", 0.01] if fill else \
        ["--clients", CLIENTS, "--window", window, "--together", "--seconds", bench.seconds, "--warmup", 1, "--no-fill"]
    load = Load(group, [bench.source / "tools/lab", "exec", bench.build / "tools/torc", "bench", "--json", "--reads", 0,
                        "--value", bench.value, "--keys", KEYS, "--servers", ",".join(map(str, group.foreign)),
                        *clients, *more], bench.patience(), group.env)
    said = json.loads(load.output)
    trial = said["trials"][0]
    done = sum(said[kind]["done"] for kind in ("put", "get") if said.get(kind))
    return Told(load, trial, done), done, {
        "ops": trial["per_second"], "p50": trial["p50_us"], "p99": trial["p99_us"]}


@contextlib.contextmanager
def nodes(bench, group, *options):
    """Three torcd on loopback, whose processor time counts as that of the group."""
    try:
        lab(bench, group, "up", "--net", "socket", "--build", bench.build, *options)
        group.foreign = [node["pid"] for node in json.loads(lab(bench, group, "status", "--json"))["nodes"]]
        yield
    finally:
        group.foreign = []
        lab(bench, group, "down")


def cluster(bench, name, persisted, windows, *options):
    """Rows of three torcd on loopback."""
    waiting = [Row(name, f"{CLIENTS} x {window}", "torc", acknowledged="all 3 have it " +
                   ("in memory" if persisted == "nothing" else "on disk"), persisted=persisted, replicas=3,
                   tool="torc bench") for window in windows]
    with Group() as group:
        try:
            with nodes(bench, group, "--kv", "256MiB", *options):
                measure(bench, group, 0, fill=True)
                for row, window in zip(waiting, windows):
                    yield row.measured(bench, lambda window=window: measure(bench, group, window))
        except (Failed, subprocess.TimeoutExpired) as error:
            for row in waiting:
                if row.ops_per_s is None and row.error is None:
                    row.error = str(error)
                    yield row


def in_memory(bench):
    """Two rows."""
    yield from cluster(bench, IN_MEMORY, "nothing", (1, 16))


def on_disk(bench):
    """One row."""
    yield from cluster(bench, "torc, 3 nodes, kernel UDP, disk", "each put, group commit", (16,),
                       "--durability", "disk")


def on_one_core(bench):
    """bench-chain: two rows of torc and, of the same runs, the floors under them."""
    for batch in (1, 8):
        row = Row("torc, client and 3 nodes on 1 core, DPDK", f"{batch} a packet", "torc",
                  acknowledged="all 3 have it in memory", persisted="nothing", replicas=3, tool="bench-chain")
        floors = [Row(f"floor: {what}", f"{batch} a packet", "limit", replicas=3, tool="bench-chain",
                      acknowledged="nothing is lost, and nothing looks")
                  for what in ("packets, copies, CRCs", "the same, with an index of the keys")]
        try:
            done = subprocess.run([bench.build / "bench/bench-chain", "--json", "--batch", str(batch), "--value",
                                   str(bench.value), "--keys", str(bench.keys), "--seconds",
                                   str(3 * bench.seconds), "--rounds", "3", "--verify", "1000"],
                                  capture_output=True, text=True, timeout=bench.patience(), check=False)
            said = json.loads(done.stdout)
            for one, name in zip([row, *floors], ["ns_per_put", "floor_ns_per_put", "store_floor_ns_per_put"]):
                one.servers_cpu_us = said[name] / 1e3
                one.ops_per_s = 1e9 / said[name]
        except (OSError, ValueError, KeyError, subprocess.SubprocessError) as error:
            row.error = f"bench-chain: {error}"
            floors = []
        yield row
        yield from floors
