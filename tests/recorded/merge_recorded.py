#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Checks each file of a recorded series of backups. The merge of the last one must equal the full backup `expected`.

usage: merge_recorded.py TORC ARCHIVE
"""
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from back_up_recorded import read_backup


def main(torc: str, recording: str) -> None:
    with tempfile.TemporaryDirectory(prefix="torc-recorded-") as folder, tarfile.open(recording) as archive:
        archive.extractall(folder)
        series = sorted(Path(folder).glob("*.torc"))
        for file in series:
            subprocess.run([torc, "backup", "--verify", file], check=True)
        merged = read_backup(subprocess.check_output([torc, "backup", "-", "--merge", series[-1]]))[0]
        assert merged and merged == read_backup(Path(folder, "expected").read_bytes())[0]


main(*sys.argv[1:])
