#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Writes the seeds that need no code of torc to FOLDER/NAME-corpus, and then STAMP. usage: seeds.py FOLDER STAMP"""
import json
import struct
import sys
import tarfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def interleaved_backup():
    """Three sections, of which the second is never committed. The fuzz target fills in numbers and checksums."""
    def block(kind, section, body):
        return struct.pack("<8sIHHIIQ", b"TORCBKUP", 0, 2 if section else 1, kind, len(body), section, 0) + body

    def key(section, name):
        return block(3, section, struct.pack("<HHIQIIHHHH", 0, 0, section, 1, 1, 0, 1, 1, 0, 0) + name + b"v")

    return b"".join([block(1, 0, bytes(32)), block(2, 0, bytes(96)),
                     key(1, b"a"), key(2, b"b"), key(3, b"c"), key(1, b"d"),
                     block(7, 3, b""), block(7, 1, b""), block(4, 0, struct.pack("<5Q24x", 3, 3, 1, 0, 2))])


def backups():
    yield interleaved_backup()
    for recording, name in (("67958b8a/three-nodes-every-feature", "backup"),
                            ("level-3/three-nodes-every-feature", "backup"),
                            ("level-3/pair-applications", "backup-small")):
        with tarfile.open(ROOT / f"tests/recorded/{recording}.tar.xz") as archive:
            yield archive.extractfile(name).read()


def commands():
    for kind in range(1, 64):
        for count in range(2):
            yield bytes([3, kind, count, 32, 1]) + bytes(31 + 4)


def configurations():
    for name in "docs/torc.yaml", "debian/torc.yaml":
        lines = (line.partition("#")[0].rstrip() for line in (ROOT / name).read_text().splitlines())
        yield "\n".join(filter(None, lines))
    yield ("node: 1\ndata_dir: /d\nmemory: {total: 8GiB}\ncluster:\n name: c\n partitions: auto\n replicas: 1\n"
           " members: [{id: 1, name: a, address: db1}, {id: 2, name: w, address: 10.0.0.2, witness: true}]")
    yield "seeds=db1 bucket=b prefix=xa/ timeout_ms=5 read_only=release"
    yield "port: 1\nlisten: '*'\norder: key\ntimeout: 2s\nflush: true\nmemory: 1GiB\nsentinel-name: m\npassword: p"
    yield "xa/4660.6162.63"


def records():
    for kind in range(1, 14):
        yield bytes([kind, 3, 64]) + bytes(64)
    for part in 1, 2, 4, 256:  # a DELTA, and CHANGES
        yield bytes([12, 3, 8, 3]) + bytes(7) + bytes([13, 4, 8]) + part.to_bytes(8, "little")


def resp(value):
    """A text that begins with + or - is a status or an error."""
    if isinstance(value, list):
        return b"*%d\r\n" % len(value) + b"".join(map(resp, value))
    if isinstance(value, int):
        return b":%d\r\n" % value
    return (f"{value}\r\n" if value[0] in "+-" else f"${len(value)}\r\n{value}\r\n").encode()


def replies():
    alone = [["\ndb0:keys=1"]] * 2
    cluster = [["\ncluster_enabled:1", [[0, 16383, ["127.0.0.1", 1]]]], ["\ncluster_enabled:1", "nodes"]]
    stream = ["+stream", [["1-1", ["a", "b"]]], -1, ["length", 1, "groups", 1, "last-generated-id", "1-1"],
              [["name", "g", "last-delivered-id", "1-1"]], [["name", "c", "idle", 5]], [["1-1", "c", 5, 1]]]
    for key in (["+string", "v", 9], ["+list", ["a"], -1], ["+set", ["0", ["a"]], -1],
                ["+zset", ["0", ["a", "1.5"]], -1], ["+hash", ["0", ["a", "b"]], [-1], -1], stream):
        for survey in alone, cluster:
            yield b"\xff".join(b"".join(map(resp, ["+PONG", *each])) for each in [*survey, [["0", ["k"]], *key]])
    yield "rediss://user:p%41ss@[::1]:6380/2"


def queries():
    document = {"n": 1, "t": ["a", 2], "o": [{"p": 1.5}, {"p": None}], "d": {"e": True}}
    description = {"torc_table": 2, "incarnation": 1, "revision": 1, "removed": False, "numbers": 1, "shards": [0],
                   "indexes": [{"fields": "o[].p,-n", "unique": False, "state": "ready", "number": 1}]}
    for query, update in (({"n": {"gt": 0, "in": [1]}, "d.e": True}, {"$set": {"d.f": 1}, "$unset": {"n": 1}}),
                          ({"$or": [{"t": {"$all": ["a"]}}, {"n": {"$nin": [[1]]}}]}, {"$inc": {"n": 2}}),
                          ({"o": {"$elemMatch": {"p": {"$gte": 1, "$ne": 2}}}}, {"$push": {"t": {"$each": [3]}}}),
                          ({"$and": [{"o.p": {"$exists": True, "$eq": 1}}]}, {"$pull": {"o": {"p": {"$lt": 2}}}})):
        for order in ("-n", ""), ("-n", "efed"), ("t", "40610000290100"):  # with a cursor that lacks its check
            yield "\n".join([*map(json.dumps, (document, query, update)), "n,o.p", *order, json.dumps(description)])


def scan_edits():
    yield bytes(3)
    for place in range(0, 88, 2):
        yield bytes([0, place, 1, 2, place, 1])


def texts():
    yield '# c\nbucket b\nget k\nput "k\\u0000" v 3\ndelete k\nadd n -1\nexpire k 5m\nexpect k 7\n'
    yield "get k\r\n".encode("utf-16")
    yield "condition.0 disk_full critical node full\ncondition.1 no_leader warning cluster none\ndiffers.1 nodes=2"
    for n in 2, 2**63 - 1:
        yield f"chain.{n} last=3 writes=refused\nchains.short {n}\nchains.waiting 1\nbucket.1 replicas=3"
        yield f"node.level_max 9\nmember.1 role=leader heads={n} replicas={n}\nmember.2 state=down heads=1 replicas=1"
        yield f"round_trip.us {n}\nround_trip.lease_us 1\ncluster.critical_rack 1\nduration.get.counts 1023:{n}"


for fuzzer, seeds in {"backup": backups, "cluster-state": commands, "config": configurations, "journal": records,
                      "redis-import": replies, "scan-trains": scan_edits,
                      "table-query": queries, "tool-texts": texts}.items():
    for folder in "found", "corpus":
        Path(sys.argv[1], f"{fuzzer}-{folder}").mkdir(exist_ok=True)
    for number, seed in enumerate(seeds()):
        Path(sys.argv[1], f"{fuzzer}-corpus/{number}").write_bytes(seed.encode() if isinstance(seed, str) else seed)
Path(sys.argv[2]).touch()
