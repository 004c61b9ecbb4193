# SPDX-License-Identifier: BSD-3-Clause
"""torc behind torc-redis, with the same program and the same commands as Redis with WAIT 2."""
import json
import subprocess

from peer.process import Failed, Group, free_port
from peer.redis import CONNECTIONS, ask, by_wait
from peer.row import Row
from peer.torc import lab


def start(group, bench, order):
    """Three nodes and the door; its port."""
    lab(bench, group, "up", "--net", "socket", "--build", bench.build, "--kv", "256MiB")
    nodes = json.loads(lab(bench, group, "status", "--json"))["nodes"]
    group.foreign = [node["pid"] for node in nodes]
    seed = lab(bench, group, "exec", "sh", "-c", "echo $TORC_SEED").strip()
    port = free_port()
    group.start(bench.build / "tools/torc-redis", "--port", port, "--seed", seed, "--order", order)
    group.wait(lambda: ask(port, "SET k v").startswith("+OK"), "torc-redis")
    return port


def rows(bench):
    """Three rows. The default order is by connection."""
    for order, pipeline in (("connection", 1), ("connection", 16), ("key", 16)):
        row = Row(f"torc-redis, order: {order}", f"{CONNECTIONS} x {pipeline}", "torc", persisted="nothing",
                  acknowledged="all 3 have it in memory", replicas=3, tool="peer-redis-wait")
        with Group() as group:
            try:
                port = start(group, bench, order)
                yield row.measured(bench, lambda port=port, group=group, pipeline=pipeline: by_wait(
                    bench, group, port, pipeline))
            except (Failed, subprocess.TimeoutExpired) as error:
                row.error = str(error)
                yield row
            finally:
                group.foreign = []
                lab(bench, group, "down")
