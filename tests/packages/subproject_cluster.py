#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs the programs that tests/packages/subproject has built. Three boxes of examples/lookup.c form the cluster of
docs/using/embedding.md, with signed packets. All must see what one of them writes, and then what examples/hello.c does.

usage: subproject_cluster.py HELLO LOOKUP LOOKUP_STATIC
"""
import os
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

MANUAL = Path(__file__).resolve().parents[2] / "docs/using/embedding.md"
PATIENCE_S = 120


def all_show(boxes: list[subprocess.Popen[str]], value: str) -> None:
    for box in boxes:
        assert box.stdout and f"fruit: {value}\n" in box.stdout, f"{box.args!r} has ended"


def run(hello: str, lookup: str, lookup_static: str) -> None:
    config, = re.findall(r"```yaml\n([^`]*name: trio\n[^`]*)```", MANUAL.read_text(encoding="utf-8"))
    seeds = ",".join(f"{address}:{port}" for address, port in re.findall(r"address: (\S+), port: (\d+)", config))
    Path("keys").touch(0o600)
    Path("keys").write_text(f"protect: sign\nkey 1 {os.urandom(32).hex()}\n", encoding="ascii")
    os.environ["TORC_KEYS"] = os.path.abspath("keys")
    boxes: list[subprocess.Popen[str]] = []
    try:
        for node, (program, value) in enumerate([(lookup, ["pear"]), (lookup_static, []), (lookup, [])], 1):
            own = config.replace("node: 1", f"node: {node}").replace("data1", f"data{node}")
            Path(f"{node}.yaml").write_text(own, encoding="ascii")
            boxes.append(subprocess.Popen([program, f"{node}.yaml", "fruit", *value], stdout=subprocess.PIPE,
                                          text=True))
        all_show(boxes, "pear")
        assert subprocess.check_output([hello, seeds], text=True) == "fruit: apple\n"
        all_show(boxes, "apple")
    finally:
        for box in boxes:
            box.kill()
            box.wait()


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    programs = [os.path.abspath(program) for program in sys.argv[1:]]
    signal.signal(signal.SIGALRM, lambda *_: sys.exit("a box did not show the value"))
    signal.alarm(PATIENCE_S)
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        run(*programs)


if __name__ == "__main__":
    main()
