#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Every command of tools/ and bench/ answers --help with what it is for, and does nothing else.

usage: help.py ROOT
"""
import os
import pathlib
import subprocess
import sys

TOPS = ("tools", "bench")


def fault(command):
    """What is wrong with its answer, or None."""
    try:
        done = subprocess.run([command, "--help"], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=20, check=False)
    except subprocess.TimeoutExpired:
        return "goes on for 20 s"
    if done.returncode != 0:
        return f"ends with {done.returncode}: {(done.stderr.strip().splitlines() or ['nothing'])[-1]}"
    return None if "usage" in done.stdout else "does not say 'usage'"


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    commands = [path for top in TOPS for path in sorted(pathlib.Path(sys.argv[1], top).iterdir())
                if path.is_file() and os.access(path, os.X_OK)]
    faults = [(command, fault(command)) for command in commands]
    for command, wrong in faults:
        if wrong:
            print(f"{command.parent.name}/{command.name} --help {wrong}", file=sys.stderr)
    print(f"{len(commands)} asked")
    sys.exit(1 if not commands or any(wrong for _, wrong in faults) else 0)


main()
