# SPDX-License-Identifier: BSD-3-Clause
"""The steps that run a cluster: loads, failover and disk."""
import collections
import json
import re
import shlex
import time
from collections.abc import Callable

from cards import facts_of
from cluster import Cluster, Json, Loads, Torcd, parse
from cpu_limits import Stops
from remote import Failed, Job, wait_until
from results import Bars, Step, Timeline, figure
from testbed import Testbed, prompt

REPORT_IT = "Do not use these servers yet. Test their memory, and send the archive to torc's developers."
LONGER_LEASE = "Correct what the steps pauses and wire have found, or else raise cluster.lease."
NUMA = r"""cat /proc/$pid/numa_maps
for task in $(grep -l '^worker-' /proc/$pid/task/*/comm); do
    echo /sys/devices/system/cpu/cpu$(cut -d ' ' -f 39 ${task%comm}stat)/node*
done"""
DISK = r"""read -r type source < <(findmnt -nv -o FSTYPE,SOURCE -T "$path" | tail -n 1)
echo "file system: $type"; echo "device: $source"
block=/sys/class/block/$(basename "$(readlink -f "$source")")
[ -e "$block/partition" ] && block=$block/..
echo "model: $(cat "$block/device/model")"
echo "sector bytes: $(cat "$block/queue/logical_block_size")"
echo "write cache: $(cat "$block/queue/write_cache")"
"""
TIMELINE_POINTS = 300
AWAITED_WRITES = 300


def lost_writes(history: list[Json], found: list[Json]) -> int:
    """Counts acknowledged writes that a scan did not find. A value begins with its number, lowest byte first."""
    values = {one["key"]: bytes.fromhex(one["value_hex"]) if one.get("value_hex") else one["value"].encode()
              for one in found if "key" in one}
    return sum(call["outcome"] == "done" and values.get(call["key"], b"")[:8] != bytes.fromhex(call["value"])[::-1]
               for call in history)


class Writer:
    """Writes a new key each millisecond. No key is written twice, so no later write can hide the loss of one."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster, self.prefix, self.file = cluster, f"{name}:", f"{name}.jsonl"
        self.history: list[Json] = []
        self.begun = time.monotonic()
        self.job = cluster.torc("bench", "--rate", 1000, "--arrivals", "constant", "--reads", 0, "--no-fill",
                                "--distribution", "sequential", "--keys", 10**9, "--value", 16, "--window", 4096,
                                "--warmup", 0, "--seconds", 900, "--timeout", 60, "--prefix", self.prefix,
                                "--history", self.file)
        cluster.writers.append(self.job)
        self.await_writes()

    def await_writes(self) -> None:
        """Waits until further writes are acknowledged. On a busy machine, the history can grow
        faster than it is read. So this skips the old lines, and stops once it has seen enough."""
        client = self.cluster.client
        offset = int(client.ask(f"stat -c %s {self.file}") or 0)
        count = f"tail -c +{offset + 1} {self.file} | grep -c -m {AWAITED_WRITES} '\"done\"'"

        def are_acknowledged() -> bool:
            if self.job.ended.is_set():
                raise Failed(f"the client has stopped writing: {self.job.wait().errors}")
            return int(client.ask(count) or 0) >= AWAITED_WRITES
        if not wait_until(are_acknowledged):
            raise Failed("the cluster takes no writes")

    def read_lines(self, job: Job) -> list[Json]:
        """The longer the writes have gone on, the longer it takes to read them back."""
        return [json.loads(line) for line in job.text(time.monotonic() - self.begun).split("\n")]

    def end(self) -> None:
        self.job.signal("TERM").wait()
        self.job.wait()
        self.history = self.read_lines(self.cluster.client.start(f"cat {self.file}"))

    def count(self, outcome: str) -> int:
        return sum(call["outcome"] == outcome for call in self.history)

    def count_lost(self) -> int:
        scan = self.cluster.torc("scan", "--prefix", self.prefix, "--timeout", 60)
        return lost_writes(self.history, self.read_lines(scan))

    def timeline(self) -> list[tuple[float, float]]:
        """The longest latency in each slice of the time."""
        starts = [call["start_ns"] for call in self.history]
        first, slice_ns = min(starts), (max(starts) - min(starts)) // TIMELINE_POINTS + 1
        longest: dict[int, float] = collections.defaultdict(float)
        for call in self.history:
            index = (call["start_ns"] - first) // slice_ns
            longest[index] = max(longest[index], (call["end_ns"] - call["start_ns"]) / 1e6)
        return [(index * slice_ns / 1e9, ms) for index, ms in sorted(longest.items())]


def verify(bed: Testbed, step: Step, cluster: Cluster, remedy: str, *more: str) -> None:
    """Writes all keys unless `more` says otherwise, and compares each byte that it reads back."""
    keys = bed.options.keys
    said = parse(cluster.torc("load", "--verify", "--keys", keys, "--value", bed.options.value, "--timeout", 60, *more),
                 keys / 1000)
    if said["put"] and said["put"]["done"] < keys:
        raise Failed(f"only {said['put']['done']} of {keys} keys could be written",
                     "If the nodes' logs say that they are full, raise memory.total or lower --keys.")
    if wrong := said["get"]["wrong"] + said["get"]["not_found"]:
        step.find("FAIL", f"{wrong} of {keys} values were missing or wrong", remedy)
    elif said["get"]["done"] < keys:
        raise Failed(f"only {said['get']['done']} of {keys} keys could be read")


def compare(step: Step, cluster: Cluster) -> None:
    def is_compared() -> bool:
        job = cluster.torc("compare", "--timeout", 30).wait()
        if job.status == 1 and parse(job)["differences"]:
            step.find("FAIL", "torc compare has found replicas that differ", REPORT_IT)
            return True
        return job.status == 0
    if len(cluster.nodes) > 1 and not wait_until(is_compared):
        raise Failed("torc compare could not compare all partitions")


def judge_failovers(step: Step, events: list[str]) -> None:
    for event in events[:5]:
        step.find("FAIL", f"a failover that the test did not cause: {event}",
                  "Exchange that node's disk." if "its disk" in event else LONGER_LEASE)


def judge_numa(step: Step, name: str, text: str) -> None:
    workers = set(re.findall(r"^/sys/.*/node(\d+)$", text, re.M))
    kib: collections.Counter[str] = collections.Counter()
    for line, page in re.findall(r"^(.*\b(?:anon=|huge\b).*) kernelpagesize_kB=(\d+)", text, re.M):
        kib.update({node: int(pages) * int(page) for node, pages in re.findall(r" N(\d+)=(\d+)", line)})
    step.add_row("NUMA", {"server": name, "workers on node": ", ".join(sorted(workers)),
                          **{f"MiB on node {node}": size >> 10 for node, size in sorted(kib.items())}})
    remote = sum(size for node, size in kib.items() if node not in workers) / max(1, sum(kib.values()))
    if workers and remote > 0.25:
        step.find("SLOW", f"{remote:.0%} of the memory of {name} is on a NUMA node without workers",
                  "Lower memory.total to what the workers' NUMA node has, or spread `cores` over the NUMA nodes.")


def loads(bed: Testbed, step: Step) -> None:
    options, client, cluster = bed.options, bed.client, bed.start_cluster("loads")
    words: list[object] = ["--net", client.file.driver, "--keys", options.keys, "--value", options.value]
    words += ["--address", client.host.address] * (client.file.driver == "xdp") + ["--spin"] * client.file.polls
    rows: list[Json] = step.tables.setdefault("Loads", [])
    limits = [Stops(node) for node in cluster.nodes]    # a node that sleeps when idle meets its limit only now
    try:
        verify(bed, step, cluster, REPORT_IT)
        five = Loads(cluster, words, options.clients, options.seconds)
        rows.extend(five.rows())
        five.read_back(options.keys)
        verify(bed, step, cluster, REPORT_IT, "--no-fill")
        compare(step, cluster)
    finally:
        for stops in limits:
            stops.judge(step, "busy node")
        judge_failovers(step, [event for _, event in cluster.failovers()])
    for node in cluster.nodes:
        judge_numa(step, node.host.name, node.host.ask(f"pid=$(cat {node.job.number}.pid); {NUMA}"))
    for row in rows:
        if row["lost packets"] > 0.001 * row["packets/s per node"] * len(bed.nodes) * options.seconds:
            step.find("SLOW", f"the nodes dropped {figure(row['lost packets'])} packets during \"{row['load']}\"",
                      "Enlarge the receive buffers (net.dpdk.descriptors, `ethtool -G`, or net.core.rmem_max).")
    put, get, _, puts, gets = rows
    if get["p99 µs"] > (limit := 4 * bed.round_trip_limit_us(*bed.nodes, client)):
        step.find("SLOW", f"the p99 of a lone get is {figure(get['p99 µs'])} µs; the limit is {figure(limit)} µs",
                  "Give the workers and the client processors of their own, and set idle: poll.")
    step.charts += [Bars("Throughput", "calls/s", {row["load"]: row["calls/s"] for row in rows}),
                    Bars("Latency of one call at a time", "µs", {f"{row['load'][:3]} {rank}": row[f"{rank} µs"]
                         for row in (put, get) for rank in ("p50", "p99", "p99.9")})]
    step.conclude(f"{figure(puts['calls/s'])} puts/s, {figure(gets['calls/s'])} gets/s, a lone put in "
                  f"{figure(put['p50 µs'])} µs; all values are right")


def try_fault(bed: Testbed, step: Step, title: str, victim: Torcd, cause: Callable[[], Callable[[], object]]) -> None:
    """`cause` begins the fault, and returns the function that ends it."""
    assert bed.cluster
    cluster: Cluster = bed.cluster

    def is_replaced() -> bool:
        return any(member["node"] == victim.config["node"] and member["state"] == "down"
                   for member in cluster.status(without=victim).get("members", []))
    was_leader = cluster.settle()["cluster.leader"] == victim.config["node"]
    writer = Writer(cluster, f"fault{len(step.charts)}")
    repair = cause()
    try:
        if not wait_until(is_replaced):
            raise Failed(f"{title}: the other nodes did not take over")
        writer.await_writes()
    finally:
        repair()
    cluster.settle()
    writer.await_writes()
    writer.end()
    points, lost = writer.timeline(), writer.count_lost()
    pause_ms, failed = max(ms for _, ms in points), len(writer.history) - writer.count("done")
    others = [event for node, event in cluster.failovers() if node is not victim and (node or not was_leader)]
    step.add_row("Faults", {"fault": title, "pause ms": pause_ms, "acknowledged writes": writer.count("done"),
                            "lost writes": lost, "failed writes": failed, "unprovoked failovers": len(others)})
    step.charts.append(Timeline(title, points))
    if lost:
        step.find("FAIL", f"{title}: {lost} acknowledged writes were lost", REPORT_IT)
    judge_failovers(step, others)
    if failed:
        step.find("FAIL", f"{title}: {failed} writes were refused or got no answer", LONGER_LEASE)
    if pause_ms > 10 * bed.lease_ms + 100:
        step.find("SLOW", f"{title}: writes paused for {figure(pause_ms)} ms, with a lease of {bed.lease_ms:g} ms",
                  "A failover waits for the voters' disks. Put data_dir on a disk that syncs faster.")


def try_link(bed: Testbed, step: Step, cluster: Cluster) -> None:
    machine = bed.link_victim
    victim = cluster.nodes[bed.nodes.index(machine)]

    def pull_cable() -> Callable[[], object]:
        prompt(f"Unplug the fast card of {machine.name} now, or shut its switch port.\n")
        return lambda: prompt("Connect it again now.\n")

    def take_down() -> Callable[[], object]:
        repairs = [card.take_down() for card in machine.cards]
        return lambda: [repair() for repair in repairs]
    if why := bed.why_link_stays_up:
        step.untested.append(f"No link was taken down, because {why}.")
    else:
        cause = pull_cable if bed.options.pull_cable else take_down
        try_fault(bed, step, f"link of {machine.name} down", victim, cause)


def failover(bed: Testbed, step: Step) -> None:
    cluster = bed.start_cluster("failover")
    verify(bed, step, cluster, REPORT_IT)

    def find_leader() -> Torcd:
        return cluster.nodes[int(cluster.settle()["cluster.leader"]) - 1]

    def kill() -> Callable[[], object]:
        follower.job.signal("KILL").wait()
        follower.job.wait()
        return lambda: cluster.start(follower)

    def stop() -> Callable[[], object]:
        leader.job.signal("STOP").wait()
        return lambda: leader.job.signal("CONT").wait()
    follower = cluster.nodes[1 if find_leader() is cluster.nodes[0] else 0]
    try_fault(bed, step, f"node on {follower.host.name} killed", follower, kill)
    leader = find_leader()
    try_fault(bed, step, f"leader on {leader.host.name} stopped", leader, stop)
    try_link(bed, step, cluster)
    verify(bed, step, cluster, REPORT_IT, "--no-fill")
    compare(step, cluster)
    pauses = ", ".join(figure(float(row["pause ms"])) for row in step.tables["Faults"])
    step.conclude(f"writes paused for {pauses} ms; none was lost, and no other failover happened")


def disk(bed: Testbed, step: Step) -> None:
    if not all(node.file.data_dir for node in bed.nodes):
        step.skip("a node has no data_dir; name one with --data-dir")
        return
    cluster, limit, medians = bed.start_cluster("disk", durability="disk"), bed.options.max_sync, {}
    remedy = "The disk or its file system has lost synced data. Read the kernel's log, and exchange the disk."
    verify(bed, step, cluster, remedy)
    writer = Writer(cluster, "disk")
    time.sleep(min(60, bed.options.seconds))
    for number, node in enumerate(bed.nodes, 1):
        sync = parse(cluster.torc("stats", number, "--timeout", 30))["nodes"][0]["durations"]["sync"]
        facts = facts_of(node.host.ask(f"path={shlex.quote(node.folder)}; {DISK}"))
        step.add_row("Disks", {"server": node.name, **facts, "syncs": sync["count"], "p50 µs": sync["p50_us"],
                               "p99 µs": sync["p99_us"], "longest µs": sync["max_us"]})
        medians[node.name] = sync["p50_us"]
        if facts["file system"] in ("tmpfs", "ramfs"):
            step.find("FAIL", f"the data_dir of {node.name} is in memory", "Put data_dir on a disk.")
    for name, median in sorted(medians.items(), key=lambda item: -item[1]):
        if median > limit:
            step.find("SLOW", f"a sync on {name} takes {figure(median)} µs; the limit is {figure(limit)} µs",
                      f"Give {name} an SSD with power-loss protection. Each write waits for its slowest replica.")
    step.charts.append(Bars("Median time of a sync", "µs", medians, limit))
    judge_failovers(step, [event for _, event in cluster.failovers()])
    cluster.kill()
    writer.job.signal("TERM").wait()    # it ends once the nodes are back, and have answered its last calls
    for node in bed.nodes:  # so that the nodes read the disk, and not the page cache
        node.host.ask(f"find {shlex.quote(node.folder)} -type f -exec dd if={{}} iflag=nocache count=0 ';'")
    cluster.start()
    cluster.settle()
    writer.end()
    if lost := writer.count_lost():
        step.find("FAIL", f"{lost} acknowledged writes were lost when all nodes were killed", remedy)
    verify(bed, step, cluster, remedy, "--no-fill")
    compare(step, cluster)
    step.conclude(f"the slowest disk syncs in {figure(max(medians.values()))} µs, and all "
                  f"{bed.options.keys + writer.count('done'):,} writes survived a kill of all nodes")
