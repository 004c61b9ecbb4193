# SPDX-License-Identifier: BSD-3-Clause
"""Pipelined commands on one hash and one list, through torc-redis and on Valkey."""
from typing import Any

from sections.calls import Runs, relative
from sections.rig import RUNS, Bench, Failed, Result, ahead_in_runs, medians, spread, table
from sections.stores import PIPELINED, Proxy, Resp, Torc, Valkey, lag_note

ELEMENT: dict[str, Any] = {"key": 12, "value": 8}
COMMANDS: dict[str, dict[str, Any]] = {
    "`HSET`": {"type": "hash"}, "`HGET`": {"type": "hash", "reads": 100},
    "`LPUSH`": {"type": "list"}, "`RPOP`": {"type": "list", "deletes": 100}}


def in_turns(bench: Bench, stores: list[Resp], elements: int) -> dict[str, list[Runs]]:
    """Returns each store's runs, by command."""
    seen: dict[str, list[Runs]] = {name: [[] for _ in stores] for name in COMMANDS}
    for store in stores:
        store.call("DEL hash list")
        for kind in "hash", "list":
            store.fill(elements, type=kind, **ELEMENT)
    for _ in range(bench.size(RUNS, 1)):
        for name, load in COMMANDS.items():
            for store, runs in zip(stores, seen[name]):
                runs.append(store.measure(keys=elements, calls=bench.size(32_000, 1600),
                                          **PIPELINED, **ELEMENT, **load))
    for store in stores:
        if {store.call("HLEN hash"), store.call("LLEN list")} != {str(elements)}:
            raise Failed(f"{store.name}: a collection does not have its {elements} elements")
    return seen


def redis(bench: Bench) -> Result:
    """collections through torc-redis, beside Valkey with WAIT 2"""
    with Torc(bench, bench.size(512, 64), partitions=4) as torc, Proxy(torc) as proxy, Valkey(bench) as valkey:
        seen = {f"{name} on {elements:,}": runs for elements in (1000, bench.size(1_000_000, 5000))
                for name, runs in in_turns(bench, [proxy, valkey], elements).items()}
    rows = [[name, *(medians(runs)[figure] for figure in ("rate", "servers") for runs in (own, peer)),
             spread(relative("servers", own, peer))] for name, (own, peer) in seen.items()]
    heads = ["Command, on so many elements", f"commands/s: {proxy.name}", valkey.name,
             f"servers' CPU µs: {proxy.name}", "Valkey", "CPU relative to Valkey"]
    verdict = ahead_in_runs("Valkey", {
        "rate": {name: relative("rate", peer, own) for name, (own, peer) in seen.items()},
        "CPU": {name: relative("servers", own, peer) for name, (own, peer) in seen.items()}})
    return Result(f"{table(heads, rows)}\n\n{verdict}\n{lag_note(run for own, _ in seen.values() for run in own)}")
