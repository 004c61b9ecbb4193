# SPDX-License-Identifier: BSD-3-Clause
"""The tables that bench/page writes, as Markdown, and the documents that they belong in."""
import dataclasses
import math
from collections.abc import Callable
from typing import Any

from page_parts import BATCHES, LARGE, PEERS, SCALE_PUTS, SLOW_SYNC_US, VALUES, WINDOWS, Part
from peer.table import number

# The parts of bench/instructions, grouped by how their names begin. All others count as "other".
GROUPS = {"client": ("client",), "packets and CRCs": ("wire",), "driver": ("driver", "DPDK"),
          "replication": ("chain", "vnode", "log", "link"), "sessions": ("session",), "store": ("kv",),
          "benchmark": ("the bench",)}
PLANS = {"no_chains": "first plan", "one_added": "1 node added", "one_lost": "1 lost", "one_drains": "1 draining",
         "50_lost": "50 lost", "50_added": "50 added"}
PHASES = {"at rest": "at rest", "elects, leases": "all nodes restart", "a member dies": "a member is declared down",
          "its replicas move": "its replicas move", "it returns, and joins": "it returns and gets them back"}
CALLS = {"overwrite": "overwrite, 64 bytes", "value-104": "104 bytes", "value-256": "256 bytes",
         "value-1024": "1,024 bytes", "new": "new key", "expiring": "overwrite with a time to live",
         "beside-expiring": "overwrite beside keys that expire", "beside-service": "overwrite beside a service",
         "beside-prepared": "overwrite beside prepared branches", "get": "get",
         "get-beside-prepared": "get beside prepared branches"}
DPDK = "torc, client and 3 nodes in one process on one core, DPDK ring ports"


@dataclasses.dataclass
class Run:
    machine: str
    parts: dict[str, Part]
    results: dict[str, Any]

    def __getitem__(self, name: str) -> Any:
        return self.results[name]

    def commands(self, *names: str) -> str:
        return ", ".join(f"`{self.parts[name].command}`" for name in names)


def table(heads: list[str], rows: list[list[str]], texts: int = 1) -> str:
    """The first `texts` columns are aligned left, the others right."""
    lines = ["| " + " | ".join(cells) + " |" for cells in [heads, *rows]]
    return "\n".join([lines[0], "|" + "---|" * texts + "---:|" * (len(heads) - texts), *lines[1:]])


def per_packet(batch: int) -> str:
    return f"{batch} request{'' if batch == 1 else 's'} per packet"


def figures(row: dict[str, Any], *names: str) -> list[str]:
    return [number(row[name]) for name in names]


def one_core(run: Run, batch: int) -> list[str]:
    """Writes per second, and microseconds per write."""
    put = run[f"put-{batch}"]
    return [number(put["puts_per_s"]), number(put["ns_per_put"] / 1e3)]


def machine(run: Run) -> str:
    return f"Machine: {run.machine}."


def peer_table(found: list[dict[str, Any]], unit: str, more: list[list[str]]) -> str:
    """The last column compares servers and client together with those of Redis with WAIT 2 under the same load."""
    def total(row: dict[str, Any]) -> float:
        return float(row["servers_cpu_us"] + row["client_cpu_us"])

    redis = {row["load"]: total(row) for row in found if row["name"].startswith("Redis") and "WAIT" in row["name"]}
    rows = [[row["name"], row["load"],
             *figures(row, "ops_per_s", "servers_cpu_us", "client_cpu_us", "p50_us", "p99_us"),
             f"{total(row) / redis[row['load']]:.2f}" if row["load"] in redis else "-"] for row in found]
    heads = ["", "load", unit, "servers, CPU µs", "client, CPU µs", "p50 µs", "p99 µs", "CPU relative to Redis"]
    return table(heads, rows + more, 2)


def peers(run: Run) -> str:
    found = [row for name in PEERS for row in run[f"peers-{name}"]["rows"]]
    more = [[DPDK, per_packet(batch), *one_core(run, batch), "included", "-", "-", "-"] for batch in BATCHES]
    return (f"{peer_table(found, 'writes/s', more)}\n\n"
            f"Commands: `bench/peers {' '.join(PEERS)}`, {run.commands('put-1', 'put-8')}.")


def workloads(run: Run) -> str:
    found = sorted(run["peers-workloads"]["rows"], key=lambda row: row["load"])
    return f"{peer_table(found, 'calls/s', [])}\n\nCommand: {run.commands('peers-workloads')}."


def memory(run: Run) -> str:
    found = run["peers-memory"]["rows"]
    heads = [f"One replica, {found[0]['load']}", *(row["name"] for row in found)]
    rows = [["bytes of memory per key", *(number(row["bytes_per_key"]) for row in found)]]
    return f"{table(heads, rows)}\n\nCommand: {run.commands('peers-memory')}."


def collections(run: Run) -> str:
    found = run["peers-collections"]["rows"]
    rows = [[row["name"], row["load"], *figures(row, "ops_per_s", "servers_cpu_us"),
             f"{row['ops_per_s'] / found[0]['ops_per_s']:.2f}", number(row["bytes_per_key"])] for row in found]
    heads = ["", "load", "commands/s", "servers, CPU µs", "rate relative to `SET`", "bytes per field"]
    return f"{table(heads, rows, 2)}\n\nCommand: {run.commands('peers-collections')}."


def queues(run: Run) -> str:
    rates: dict[str, list[float]] = {}
    for row in run["peers-queues"]["rows"]:     # those of torc come first
        rates.setdefault(row["load"], []).append(row["ops_per_s"])
    rows = [[name, number(own), number(other), f"{own / other:.2f}"] for name, (own, other) in rates.items()]
    heads = ["Jobs per second", "torc-redis, 3 nodes", "Redis + 2 replicas", "relative to Redis"]
    return f"{table(heads, rows)}\n\nCommand: {run.commands('peers-queues')}."


def large(run: Run) -> str:
    rows = []
    for value, mtu in LARGE:
        seen = run[f"large-{value}-{mtu}"]
        rows.append([f"{value // 1024:,} KiB, MTU {mtu}",
                     *figures(seen, "packets", "gb_per_s", "floor_gb_per_s", "ratio")])
    heads = ["Value", "packets per put", "GB/s", "floor, GB/s", "relative to the floor"]
    return f"{table(heads, rows)}\n\nCommand: {run.commands('large-{}-{}'.format(*LARGE[0]))}."


def headline(run: Run) -> str:
    def pipelined(name: str, part: str, word: str = "", load: str = "x 16") -> list[str]:
        row = [one for one in run[part]["rows"] if one["load"].endswith(load) and word in one["name"]][0]
        calls = math.prod(int(factor) for factor in row["load"].split(" x "))
        return [name.format(row["name"]), str(calls), *figures(row, "ops_per_s", "servers_cpu_us", "p50_us", "p99_us")]

    rows = [pipelined("**torc**, 3 nodes, UDP sockets", "peers-udp"),
            pipelined("**torc**, 3 nodes, UDP sockets, all sync to one disk", "peers-disk"),
            pipelined("**torc**, 3 nodes and a client as processes, DPDK over shared memory", "peers-memif", load=""),
            [DPDK.replace("torc", "**torc**"), str(run["put-1"]["window"]), *one_core(run, 1), "-", "-"],
            pipelined("{}", "peers-redis", "WAIT"),
            pipelined("{}, all sync to one disk", "peers-etcd")]
    heads = ["", "calls in flight", "writes/s", "server CPU, µs per write", "p50 µs", "p99 µs"]
    return f"{table(heads, rows)}\n\n{machine(run)}"


def put(run: Run) -> str:
    rows = []
    for batch in BATCHES:
        plain, signed = run[f"put-{batch}"], run[f"sign-{batch}"]
        added = signed["protect_ns_per_put"]
        rows.append([per_packet(batch), f"{plain['correct_ratio']:.1f}", f"{plain['store_ratio']:.1f}",
                     f"{added:.0f} ns, {100 * added / (signed['ns_per_put'] - added):.0f} %"])
    many = run["partitions"]
    rows.append([f"{per_packet(many['batch'])}, {many['partitions']:,} partitions", f"{many['correct_ratio']:.1f}",
                 f"{many['store_ratio']:.1f}", "-"])
    heads = ["Time per put", "relative to the correct floor", "relative to the store floor", "signing adds"]
    commands = run.commands("sign-1", "sign-8", "partitions")
    return f"{table(heads, rows)}\n\nCommands: those of the DPDK rows, {commands}."


def instructions(run: Run) -> str:
    rows = []
    for batch in BATCHES:
        counts = run[f"instructions-{batch}"]["parts"]
        total = sum(counts.values())
        groups = [sum(count for part, count in counts.items() if part.startswith(starts)) for starts in GROUPS.values()]
        rows.append([per_packet(batch), *(f"{count:,.0f}" for count in [total, *groups, total - sum(groups)])])
    return (f"{table(['Instructions per put', 'all', *GROUPS, 'other'], rows)}\n\n"
            f"Commands: {run.commands('instructions-1', 'instructions-8')}.")


def kinds(run: Run) -> str:
    counts, rows = run["kinds"]["kinds"], []
    for kind, name in CALLS.items():
        timed = run.results.get(f"kind-{kind}")
        times = [f"{timed['ns_per_put']:,.0f}", f"{timed['correct_ratio']:.1f}"] if timed else ["-", "-"]
        rows.append([name, f"{counts[kind]:,.0f}", f"{counts[kind] / counts['overwrite']:.2f}", *times])
    heads = ["Call", "instructions", "relative to the first", "ns", "relative to the correct floor"]
    return (f"{table(heads, rows)}\n\n"
            f"Commands: {run.commands('kinds', 'kind-overwrite')}, and the latter with `--value` or `--kind`.")


def engine(run: Run) -> str:
    unloaded, keys = run["unloaded"], run["keys"]
    rows = [["One put at a time, from call to answer, in the best round", run.commands("unloaded"),
             f"p50 {unloaded['p50_ns'] / 1e3:.2f}, p99 {unloaded['p99_ns'] / 1e3:.2f} µs"],
            ["Read capacity of three replicas, relative to the tail alone", run.commands("reads"),
             f"{run['reads']['ratio']:.1f}"],
            ["A node's memory per key, with keys and values of 8 bytes", run.commands("keys"),
             f"{keys['bytes_a_key']:.0f} bytes"]]
    return table(["", "command", "result"], rows, 2)


def cores(run: Run) -> str:
    seen = run["workers"]
    return (f"{seen['cores']} cores do {seen['ratio']:.1f} times as many puts as one if each packet stays on its core, "
            f"and {seen['cross_ratio']:.1f} times if any core sends to any other\n({run.commands('workers')}).")


def disk(run: Run) -> str:
    def cell(seen: dict[str, float]) -> str:
        return f"{seen['per_second']:,.0f}/s, p50 {seen['p50_us'] / 1e3:.2f}, p99 {seen['p99_us'] / 1e3:.2f} ms"

    names = {"disk": f"one disk for all three, {run['disk']['free']['p50_us'] / 1e3:.2f} ms per sync",
             "slow-disk": f"a simulated disk for each, {SLOW_SYNC_US / 1e3} ms per sync"}
    rows = [[name, cell(run[part]["disk"]), cell(run[part]["polled"]), f"{run[part]['in step']['per_second']:,.0f}/s"]
            for part, name in names.items()]
    return f"{table(['Puts', 'kernel sockets', 'polled', 'syncs alone'], rows)}\n\nCommands: {run.commands(*names)}."


def recovery(run: Run) -> str:
    rates = " and\n".join(f"{run[f'recovery-{value}']['gb_per_core_second']:.1f} GB/s with values of {value:,} bytes "
                          f"({run.commands(f'recovery-{value}')})" for value in VALUES)
    return f"**Recovery.** Apart from the time for reading the disk, one core replays its log at\n{rates}."


def join(run: Run) -> str:
    seen = run["join"]
    joining, well = seen["joining"], seen["well"]
    return (f"A join takes {seen['seconds']:.1f} s. Meanwhile a put has a p50 of {joining['p50_us']:,.0f} and a p99 of "
            f"{joining['p99_us']:,.0f} µs, otherwise of {well['p50_us']:,.0f} and {well['p99_us']:,.0f} µs\n"
            f"({run.commands('join')}).")


def transactions(run: Run) -> str:
    seen = run["transactions"]
    put, alone, crowd = seen["put"], seen["one_client"], seen["many_clients"]
    rows = [[words, f"{seen[name]['per_second']:,.0f}", f"{seen[name]['per_second'] / put['per_second']:.2f}",
             f"{seen[name]['p50_us']:,.0f}", f"{seen[name]['p50_us'] / put['p50_us']:.2f}"]
            for name, words in [("put", "a put"), ("one_partition", "two puts in one partition"),
                                ("two_partitions", "two puts in two partitions")]]
    return (table(["Call", "Per second", "Relative", "p50 alone, µs", "Relative"], rows) +
            f"\n\nBetween 10 accounts, one client makes {alone['per_second']:,.0f} transfers per second, and "
            f"{crowd['clients']} clients together {crowd['per_second']:,.0f}.\n"
            f"Of those, each made {crowd['fewest']:,} to {crowd['most']:,} ({run.commands('transactions')}).")


def log(run: Run) -> str:
    cpu, counts = run["log"]["cpu_us"], run["log"]["instructions"]
    rows = [[name, *(f"{figure:.2f}" for us in cpu.values() for figure in (us[name], us[name] / us["libraft"]))]
            for name in cpu["64"]]
    heads = [head for window in cpu for head in (f"CPU µs per entry, {window} in flight", "Relative")]
    return (table(["Three books over", *heads], rows) +
            f"\n\nWith 64 in flight, the workers run {counts['no reader']:,} instructions per entry; with two "
            f"readers {counts['two readers']:,}, or {counts['two readers, eager']:,} if those are eager "
            f"({run.commands('log')}).")


def scale(run: Run) -> str:
    kinds = ["packets", "requests", "entries", "others", "replies"]
    rows = [[str(puts), *(f"{run[f'scale-{puts}'][kind]:.2f}" for kind in kinds),
             f"{run[f'scale-{puts}']['bytes']:,.0f}"] for puts in SCALE_PUTS]
    heads = ["Puts per worker and step", "packets per put", *kinds[1:], "bytes on the wire"]
    return f"{table(heads, rows)}\n\nCommand: {run.commands(f'scale-{SCALE_PUTS[0]}')}."


def syscalls(run: Run) -> str:
    rows = [[str(window), *(f"{run[f'syscalls-{window}'][kind]:.2f}" for kind in ("calls", "packets"))]
            for window in WINDOWS]
    heads = ["Puts in flight", "system calls per put", "packets per put"]
    return f"{table(heads, rows)}\n\nCommand: {run.commands(f'syscalls-{WINDOWS[0]}')}."


def plan(run: Run) -> str:
    rows = [[f"{replicas} replicas", *(f"{run['plan'][f'plan/{event}/replicas:{replicas}']:.0f}" for event in PLANS)]
            for replicas in (3, 8)]
    return f"{table(['CPU ms per plan', *PLANS.values()], rows)}\n\nCommand: {run.commands('plan')}."


def control(run: Run) -> str:
    rows = []
    for phase, name in PHASES.items():
        seen = run["control"][phase]
        rows.append([name, "-" if phase == "at rest" else f"{seen['seconds'] * 1e3:,.0f}",
                     *figures(seen, "packets", "mb", "sent", "others"),
                     f"{seen['leader_ms'] / 1e3 / seen['seconds']:.2f}", f"{seen['longest_ms']:.1f}"])
    heads = ["", "simulated ms", "packets/s", "MB/s", "leader sends, packets/s", "each other node",
             "leader's CPU s per simulated s", "its longest step, ms"]
    return f"{table(heads, rows)}\n\nCommand: {run.commands('control')}."


def table_calls(result: dict[str, Any]) -> str:
    """The figures of bench/tables."""
    torc, sqlite, count = result["torc"], result["sqlite"], result["documents"]
    rates = {"find_one": ("`findOne` by `_id`", "get"), "insert": ("`insertOne`", "put"),
             "insert_unique": ("`insertOne`, one index unique", "put"), "update_one": ("`updateOne` by `_id`", "put")}
    rows = [[f"{name}, calls/s", number(torc[call]), f"1/{torc[plain] / torc[call]:.1f} of {plain}s",
             number(sqlite[call])] for call, (name, plain) in rates.items()]
    rows += [[f"`find` of 20 by an index among {documents:,}, µs", number(1e6 / torc[call]), "",
              number(1e6 / sqlite[call])] for call, documents in (("find_tenth", count // 10), ("find", count))]
    rows += [[f"`find` of 20 by an index on items among {documents:,}, µs", number(1e6 / torc[call]), "", ""]
             for call, documents in (("find_items_tenth", count // 10), ("find_items", count)) if call in torc]
    rows.append(["bytes per document and replica", number(torc["bytes"]), "", number(sqlite["bytes"])])
    return (f"{table(['', 'torc, 3 nodes', 'relative', 'local SQLite'], rows)}\n\n"
            f"With the same {result['window']} calls in flight, the client makes {number(torc['put'])} plain puts or "
            f"{number(torc['get'])} gets per second.")


def tables(run: Run) -> str:
    return f"{table_calls(run['tables'])} Command: {run.commands('tables')}."


DOCUMENTS: dict[str, dict[str, Callable[[Run], str]]] = {
    "docs/reference/performance.md": {block.__name__: block for block in (
        machine, peers, workloads, memory, collections, queues, put, instructions, kinds, large, engine, cores, disk,
        recovery, join, transactions, log, tables, scale, syscalls, plan, control)},
    "README.md": {"headline": headline},
}
