# SPDX-License-Identifier: BSD-3-Clause
"""The table: as text, as Markdown, as JSON."""
import dataclasses
import json

HEADS = ["", "under way", "operations/s", "servers, CPU µs", "client, CPU µs", "p50 µs", "p99 µs", "x torc UDP",
         "x torc DPDK", "x Redis WAIT 2", "bytes/key"]
NOTE = """CPU µs: processor time an operation, summed over all servers, as the kernel counts it; that of one core that plays
all includes the client. Under way: connections or clients x operations of each. x torc UDP: the servers' CPU µs beside
those of three torcd over kernel UDP with as much under way a client, on disk where the peer is. x torc DPDK: servers and
client beside torc's on one core over DPDK, 8 requests a packet. x Redis WAIT 2: servers and client
relative to those of Redis with WAIT 2 under the same load."""


def compare(rows):
    """Fills in the ratios."""
    def torc(start, load):
        found = [row for row in rows if row.kind == "torc" and row.name.endswith(start) and
                 row.load.endswith(load) and "," not in row.load and row.servers_cpu_us]
        return found[0].servers_cpu_us if found else None
    waits = {row.load: row.total_us() for row in rows if row.name.startswith("Redis") and "WAIT" in row.name}
    for row in rows:
        if waits.get(row.load) and row.servers_cpu_us:
            row.to_redis_wait = row.total_us() / waits[row.load]
        if row.kind != "peer" or not row.servers_cpu_us or "," in row.load:
            continue
        own = "UDP, disk" if "disk" in row.acknowledged else "UDP"
        udp, dpdk = torc(own, "x 1" if row.load.endswith("x 1") else "x 16"), torc("DPDK", "8 a packet")
        row.to_torc_udp = row.servers_cpu_us / udp if udp else None
        row.to_torc_dpdk = row.total_us() / dpdk if dpdk else None


def number(value):
    """Three digits that count."""
    if value is None:
        return "-"
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def cells(row):
    """As the heads say."""
    return [row.name, row.load, *(number(value) for value in (
        row.ops_per_s, row.servers_cpu_us, row.client_cpu_us, row.p50_us, row.p99_us, row.to_torc_udp,
        row.to_torc_dpdk, row.to_redis_wait, row.bytes_per_key))]


def fairness(rows):
    """What each promises when it says that a write is done."""
    seen = {row.name: row for row in rows if row.acknowledged and row.kind != "limit"}
    for name, row in seen.items():
        yield f"{name}: acknowledged once {row.acknowledged}; persisted: {row.persisted}; driven by {row.tool}"


def failures(rows):
    """Rows that could not be measured, and why."""
    return [f"{row.name}, {row.load}: {row.error}" for row in rows if row.error]


def text(head, rows):
    """For a terminal."""
    lines = [HEADS, *map(cells, rows)]
    width = [max(len(line[i]) for line in lines) for i in range(len(HEADS))]
    for line in lines:
        print("  ".join([line[0].ljust(width[0]), line[1].ljust(width[1]),
                         *(cell.rjust(size) for cell, size in zip(line[2:], width[2:]))]))
    print(f"\n{NOTE}\n")
    print("\n".join([*fairness(rows), *(f"FAILED: {one}" for one in failures(rows)), "", *head.values()]))


def markdown(head, rows):
    """For a README."""
    print(f"{head['machine']}, {head['date']}, `{head['command']}`; {head['busy']}.\n")
    print("|" + "|".join(f" {name} " for name in HEADS) + "|\n|" + "---|---|" + "---:|" * (len(HEADS) - 2))
    for row in rows:
        print("| " + " | ".join(cells(row)) + " |")
    print(f"\n{NOTE}\n")
    print("\n".join(f"- {line}" for line in fairness(rows)))


def as_json(head, rows):
    """All fields, always."""
    print(json.dumps({**head, "rows": [dataclasses.asdict(row) for row in rows]}, indent=2, ensure_ascii=False))
