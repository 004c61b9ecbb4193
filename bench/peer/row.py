# SPDX-License-Identifier: BSD-3-Clause
"""A row of the table: what was measured, several times, and its median."""
import dataclasses
import statistics
import subprocess

from peer.process import Failed


def percentile(ordered, percent):
    """Of numbers in order."""
    return float(ordered[min(len(ordered) - 1, len(ordered) * percent // 100)])


@dataclasses.dataclass
class Row:
    """Times are microseconds; None: not known, or not there."""
    name: str
    load: str               # clients x operations that each has under way
    kind: str               # torc, peer or limit
    acknowledged: str = ""
    persisted: str = ""
    replicas: int = 0
    tool: str = ""
    ops_per_s: float = None
    servers_cpu_us: float = None
    client_cpu_us: float = None
    p50_us: float = None
    p99_us: float = None
    others_share: float = None      # of the machine's processor time meanwhile: what others took
    to_torc_udp: float = None
    to_torc_dpdk: float = None
    to_redis_wait: float = None     # servers and client together, relative to Redis with WAIT 2 under the same load
    bytes_per_key: float = None
    error: str = None

    def measured(self, bench, measure):
        """measure() gives the load, its operations, and {ops, p50, p99}; the median of the rounds counts."""
        rounds = []
        try:
            for _ in range(bench.rounds):
                load, operations, told = measure()
                rounds.append({"ops_per_s": told["ops"], "p50_us": told["p50"], "p99_us": told["p99"],
                               "servers_cpu_us": load.servers_s / operations * 1e6,
                               "client_cpu_us": load.client_s / operations * 1e6,
                               "others_share": load.others})
        except (Failed, OSError, ValueError, KeyError, AttributeError, subprocess.SubprocessError) as error:
            self.error = str(error)
        for name in rounds[0] if rounds else []:
            setattr(self, name, statistics.median(one[name] for one in rounds))
        return self

    def total_us(self):
        """Of servers and client."""
        return None if self.servers_cpu_us is None else self.servers_cpu_us + (self.client_cpu_us or 0)
