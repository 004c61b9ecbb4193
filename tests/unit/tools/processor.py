#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""A processor that a build is not for is told so; no program ends with an illegal instruction.

usage: processor.py QEMU PROGRAM...
"""
import subprocess
import sys

OLD = "Nehalem"  # without AVX


def main(qemu: str, programs: list[str]) -> int:
    wrong = 0
    for program in programs:
        done = subprocess.run([qemu, "-cpu", OLD, program, "--version"], capture_output=True, text=True, check=False)
        if done.returncode != 1 or "torc: this processor has no avx2, which this build" not in done.stderr:
            print(f"WRONG: {program} ends with {done.returncode} and says {done.stdout!r}, {done.stderr!r}")
            wrong += 1
    return min(wrong, 1)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]))
