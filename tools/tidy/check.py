#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs clang-tidy for tools/lint, on the sources that standard input names.

usage: check.py COMPILE_COMMANDS [OPTION OF CLANG-TIDY...]

Run it in the folder that has .clang-tidy. A thorough check of all sources takes over an hour of
processor time, so ~/.cache/torc/tidy remembers those that were clean. A source is checked again
if anything changes that the result depends on: its text, a header, a flag, an option, .clang-tidy,
or the version of clang-tidy.
"""
import collections
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "torc/tidy"

Unit = dict[str, str]  # an entry of compile_commands.json


def files_read_by(unit: Unit) -> list[Path]:
    """Returns the source and all its headers, also those of the system."""
    command = re.sub(r" -MD\b| -(MQ|MF|o) \S+| -c(?= )", "", unit["command"])
    rule = subprocess.check_output([*shlex.split(command), "-M", "-w"], cwd=unit["directory"], text=True,
                                   stderr=subprocess.DEVNULL)
    return [Path(unit["directory"]) / name for name in shlex.split(rule.replace("\\\n", " "))[1:]]


class Checker:
    def __init__(self, commands: Path, options: list[str]) -> None:
        program = shutil.which("clang-tidy") or sys.exit("tidy: install clang-tidy: tools/deps test")
        self.command = [program, "--quiet", "-p", str(commands.parent), *options]
        self.version = hashlib.sha256(Path(program).read_bytes() + Path(__file__).read_bytes()).digest()
        self.options = options
        self.units: dict[Path, list[Unit]] = collections.defaultdict(list)
        for unit in json.loads(commands.read_text(encoding="utf-8")):
            self.units[(Path(unit["directory"]) / unit["file"]).resolve()].append(unit)

    def mark_of(self, source: str) -> Path:
        """Returns the file that exists if the source was found clean as it is now, in any clone."""
        inputs = [self.version, repr(self.options).encode(), Path(".clang-tidy").read_bytes()]
        units = self.units[Path(source).resolve()]
        assert units, f"no command compiles {source}"
        for unit in units:
            inputs.append(unit["command"].replace(os.getcwd(), "").encode())
            inputs += [path.read_bytes() for path in files_read_by(unit)]
        return CACHE / hashlib.sha256(b"\0".join(inputs)).hexdigest()

    def is_clean(self, source: str) -> bool:
        try:
            mark = self.mark_of(source)
        except subprocess.CalledProcessError:
            mark = None  # clang-tidy says what is wrong
        if mark and mark.exists():
            return True
        done = subprocess.run([*self.command, source], capture_output=True, text=True, check=False)
        if done.returncode != 0:
            print(done.stdout or done.stderr, flush=True)
            return False
        if mark and mark == self.mark_of(source):  # else somebody has edited a file meanwhile
            mark.touch()
        return True


def main() -> int:
    if len(sys.argv) < 2 or sys.argv[1] in ("-h", "--help"):
        print(__doc__.strip())
        return 2 if len(sys.argv) < 2 else 0
    checker = Checker(Path(sys.argv[1]), sys.argv[2:])
    sources = sys.stdin.read().splitlines()
    CACHE.mkdir(parents=True, exist_ok=True)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        clean = sum(pool.map(checker.is_clean, sources))
    print(f"tidy: {clean} of {len(sources)} files are clean")
    return 0 if clean == len(sources) else 1


if __name__ == "__main__":
    sys.exit(main())
