#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Backs up recorded data directories (README.md here) with `torc backup --data-dir`. The file must have every
acknowledged key with its value and version, from each directory alone and from all together. No file may change.

usage: back_up_recorded.py TORC RECORDING...      (files NAME.json, each beside its NAME.tar.xz)
"""
import hashlib
import json
import struct
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import Any

from open_recorded import is_right

BUCKET, RECORDS, GAP, ITEMS = 2, 3, 5, 6
EXPIRES, PAGE = 0x800, 0x4000
INCOMPLETE = 5
MEMBERS = b"\xff" * 4  # in place of a partition's number


def read_backup(data: bytes) -> tuple[dict[tuple[str, str], list[Any]], set[int]]:
    """Returns [version, value, expiry or None] by (bucket, key), and the kinds of all blocks. Leaves pages out."""
    names, keys, kinds = {}, {}, set()
    item: list[Any] = []
    while data:
        kind, length = struct.unpack_from("<HI", data, 14)
        body, data = data[32:32 + length], data[32 + length:]
        kinds.add(kind)
        if kind == BUCKET:
            names[struct.unpack_from("<H", body)[0]] = body[32:64].rstrip(b"\0").decode()
        at = 8
        while kind in (RECORDS, ITEMS) and body[4:8] != MEMBERS and at < length:
            version, _, start, key_bytes, part, bucket = struct.unpack_from("<QIIHHH", body, at)
            at += 24
            if start == 0:
                expiry = struct.unpack_from("<Q", body, at)[0] if key_bytes & EXPIRES else None
                at += (8 if expiry else 0) + key_bytes % EXPIRES
                item = [version, "", expiry]
                if not key_bytes & PAGE:
                    keys[names[bucket], body[at - key_bytes % EXPIRES:at].decode()] = item
            item[1] += body[at:at + part].decode("latin-1")
            at += part
    return keys, kinds


def fingerprint(folder: Path) -> dict[Path, tuple[int, bytes]]:
    return {path: (path.stat().st_mtime_ns, hashlib.sha1(path.read_bytes()).digest() if path.is_file() else b"")
            for path in folder.rglob("*")}


def back_up(torc: str, directories: list[Path]) -> tuple[dict[tuple[str, str], list[Any]], list[str]]:
    """Returns the keys, and the reasons of the gaps."""
    done = subprocess.run([torc, "backup", "-", "--json", *(f"--data-dir={path}" for path in directories)],
                          capture_output=True, check=False)
    assert done.returncode in (0, INCOMPLETE), done.stderr
    report = json.loads(done.stderr.splitlines()[-1])
    keys, kinds = read_backup(done.stdout)
    assert report["keys"] == len(keys) and report["bytes"] == len(done.stdout), report
    assert (done.returncode == INCOMPLETE) == (GAP in kinds) == (not report["complete"]), report
    return keys, [gap["reason"] for gap in report["gaps"]]


def check(keys: dict[tuple[str, str], list[Any]], said: dict[str, Any]) -> None:
    for key, right in said["keys"].items():
        found = keys.get(("default", key))
        assert any(is_right(found and found[:2], each) for each in right or [None]), (key, found, right)
    assert {key for _, key in keys if key.startswith("c:")} == set(said.get("collections", {}))
    assert not any(("default", key) in keys for held in said.get("branches", {}).values() for key in held)
    expiries = said.get("expiries", {})
    for bucket, values in said.get("buckets", {}).items():
        saved = {key: item[1] for (name, key), item in keys.items() if name == bucket and key not in expiries}
        assert saved == values, bucket
    for key, expiry in expiries.items():
        found = keys.get(("tagged", key))
        assert (found and found[2]) == expiry, (key, found, expiry)


def check_stop_mark(torc: str, directory: Path) -> None:
    """Only the mark shows that a log has lost its newest segment's batches."""
    verify = [torc, "log", "verify", str(directory)]
    subprocess.run(verify, capture_output=True, check=True)
    with open(max(directory.glob("00001-*.seg")), "r+b") as segment:
        segment.truncate(4096)
    assert subprocess.run(verify, capture_output=True, check=False).returncode == 1


def back_up_recording(torc: str, recording: Path) -> None:
    said = json.loads(recording.read_text(encoding="ascii"))
    with tempfile.TemporaryDirectory(prefix="torc-recorded-", dir="/var/tmp") as name:
        with tarfile.open(recording.with_suffix(".tar.xz")) as archive:
            archive.extractall(name)
        before = fingerprint(Path(name))
        directories = sorted(Path(name).glob("d[0-9]"))
        keys, gaps = back_up(torc, directories)
        check(keys, said)
        assert gaps == said.get("gaps", []), gaps
        for directory in directories if len(directories) > 1 else []:
            if directory.name in (f"d{said.get('witness')}", f"d{said.get('outdated')}"):
                continue
            keys, gaps = back_up(torc, [directory, directory])  # twice the same is no majority
            check(keys, said)
            assert set(gaps) == {"behind", *said.get("gaps", [])}, gaps
        assert fingerprint(Path(name)) == before
        for mark in Path(name).glob("d[0-9]/stopped") if recording.stem.endswith("stopped") else []:
            check_stop_mark(torc, mark.parent)
    print(f"{recording.stem}: {len(keys)} keys")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    for argument in sys.argv[2:]:
        back_up_recording(sys.argv[1], Path(argument))
