# SPDX-License-Identifier: BSD-3-Clause
"""torc behind torc-redis, with the same program and the same commands as Redis with WAIT 2."""
import json
import subprocess
from functools import partial

from peer.process import Failed, Group, free_port
from peer.redis import CONNECTIONS, ask, by_wait
from peer.row import Row
from peer.torc import lab


def start(group, bench, order, layout=("--kv", "256MiB")):
    """Three nodes and the door; its port."""
    lab(bench, group, "up", "--net", "socket", "--build", bench.build, *layout)
    nodes = json.loads(lab(bench, group, "status", "--json"))["nodes"]
    group.foreign = [node["pid"] for node in nodes]
    seed = lab(bench, group, "exec", "sh", "-c", "echo $TORC_SEED").strip()
    port = free_port()
    group.start(bench.build / "tools/torc-redis", "--port", port, "--seed", seed, "--order", order,
                "--config", bench.source / "debian/redis.yaml")
    group.wait(lambda: ask(port, "SET k v").startswith("+OK"), "torc-redis")
    return port


def rows(bench):
    """Four rows. The default order is by connection."""
    for order, connections, pipeline in (("connection", CONNECTIONS, 1), ("connection", CONNECTIONS, 16),
                                         ("key", CONNECTIONS, 16), ("connection", 1, 64)):
        row = Row(f"torc-redis, order: {order}", f"{connections} x {pipeline}", "torc", persisted="nothing",
                  acknowledged="all 3 have it in memory", replicas=3, tool="peer-redis-wait")
        with Group() as group:
            try:
                port = start(group, bench, order)
                yield row.measured(bench, partial(by_wait, bench, group, port, pipeline, connections=connections))
            except (Failed, subprocess.TimeoutExpired) as error:
                row.error = str(error)
                yield row
            finally:
                group.foreign = []
                lab(bench, group, "down")
