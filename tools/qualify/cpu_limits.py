# SPDX-License-Identifier: BSD-3-Clause
"""CPU limits. When a control group has used up its limit, the kernel stops all its threads for up to 100 ms."""
import re

from cluster import Torcd
from results import Step

# Prints how often each control group above process $pid has used up its limit. Both versions of cgroups count that.
STOPS = """while IFS=: read -r _ controllers path; do
    [[ ,$controllers, = ,, || ,$controllers, = *,cpu,* ]] || continue
    while grep -H nr_throttled "/sys/fs/cgroup/$controllers$path/cpu.stat"; [ -n "$path" ]; do path=${path%/*}; done
done </proc/$pid/cgroup"""
# Prints "infinity", or the processor time that the service may use in each second, such as "2.500000s" or "1min 4s".
SERVICE_QUOTA = "systemctl show --value --property CPUQuotaPerSecUSec torcd.service"
SECONDS = {"min": 60, "s": 1, "ms": 1e-3, "us": 1e-6}


class Stops:
    """Counts how often a limit stops a process from now on."""

    def __init__(self, process: Torcd) -> None:
        self.process = process
        self.before = self.total()

    def total(self) -> int:
        text = self.process.host.ask(f"pid=$(cat {self.process.job.number}.pid); {STOPS}")
        return sum(map(int, re.findall(r"nr_throttled (\d+)", text)))

    def judge(self, step: Step, what: str) -> int:
        name, stops = self.process.host.name, max(0, self.total() - self.before)
        if stops:
            step.find("FAIL", f"a CPU limit stopped the {what} on {name} {stops} times",
                      f"Remove the CPU limit on {name} (CPUQuota, cpu.max, or a container's limit).")
        return stops


def judge_service(step: Step, name: str, quota: str, workers: int) -> None:
    """The test's nodes run in an ssh session, so no measurement would show the limit of the real node's service."""
    processors = sum(float(count) * SECONDS[unit] for count, unit in re.findall(r"([\d.]+)(min|ms|us|s)", quota))
    if 0 < processors < workers + 1:
        step.find("FAIL", f"the service torcd on {name} has CPUQuota={processors:.0%}, but its workers and its "
                  f"control thread need {workers + 1:.0%}",
                  f"Remove CPUQuota on {name}; `systemctl cat torcd` shows the file that sets it.")
