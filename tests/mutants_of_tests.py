#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Planted bugs that the simulator does not reach yet: each must make one of its tests fail.

usage: mutants_of_tests.py HEADER LIST BUILD [NAME...] | --self-test

HEADER is engine/base/mutant.h; the lists beside it have RAFT_MUTANTS and TEST_MUTANTS. LIST has a line for each bug: its name,
then what sees it, the first that fails being enough: FOLDER/GROUP:TEST is a test under tests/, FOLDER/GROUP all tests
of a file; door:NAME is tests/redis/NAME_test.c, xa:TEST a test of tests/lab/xa_test.c,
client:NAME is tests/lab/client_NAME_test.c, rounds:CASE a case of tests/lab/lab_backup_rounds,
storm:SEED is that case of flux_storm, live:SEED a simulated world, disk:SEED one whose data is on disk,
scans:SEED one with a client that scans, plans:SEED one with an operator who plans, unequal:SEED one whose nodes differ,
tables:SEED one with a table, world:NAME that of tests/bugs/NAME.seed.

A bug counts as seen if the program passes without it and fails with it. A program that does not end
sees nothing: the test needs an assertion for that bug.
"""
import functools
import os
import re
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

NO_SUCH_MUTANT = 99
CPU_S, WALL_S = 300, 1800  # a program that needs more does not end
MORE_CPU = 5  # nor does one that needs so many times what it needs without the bug, and SPARE_S
SPARE_S = 60  # a simulated world waits a virtual minute before it reports a lack of progress
LIVE_MINUTES = "0.05"
PASSES, HANGS, NEEDS_ROOT = "", "does not end", "exit 77"


def named_in(header: str) -> list[str]:
    text = "".join(path.read_text(encoding="utf-8") for path in Path(header).parent.glob("mutant_list*.h"))
    names = []
    for group in re.finditer(r"#define \w+_MUTANTS\(", text):
        part = text[group.start():]
        names += re.findall(r"X\((\w+),", part[:part.index("\n\n")])
    return names


def listed_in(path: str) -> dict[str, list[str]]:
    lines = (line.split("#")[0].split() for line in Path(path).read_text(encoding="utf-8").splitlines())
    return {line[0]: line[1:] for line in lines if line}


def command_of(build: str, program: str) -> list[str]:
    kind, _, seed = program.partition(":")
    if "/" in kind:
        folder, _, tests = program.partition("/")
        alone = os.path.join(build, "tests", folder, "test-" + tests.partition(":")[0].replace("_", "-"))
        return [alone if os.path.exists(alone) else os.path.join(build, "tests", folder, "test-" + folder), tests]
    if kind == "door":
        in_world = os.path.join(build, "tests/redis/cluster-redis-" + seed)
        return [in_world if os.path.exists(in_world) else os.path.join(build, "tests/redis/unit-test-redis-" + seed)]
    if kind == "xa":
        return [str(Path(__file__).parent / "harness/own_net"), "env", f"TORCD={build}/tools/torcd",
                os.path.join(build, "tests/lab/client-xa"), seed]
    if kind == "client":
        return [str(Path(__file__).parent / "harness/own_net"), "env", f"TORCD={build}/tools/torcd",
                os.path.join(build, "tests/lab/client-" + seed)]
    if kind == "rounds":
        return [str(Path(__file__).parent / "harness/own_net"), "env", f"TORC_BUILD={build}",
                str(Path(__file__).parent / "lab/lab_backup_rounds"), seed]
    if kind == "storm":
        return [os.path.join(build, "tests/flux/test-flux"), "flux_storm", seed]
    if kind == "world":
        lines = Path(__file__).parent.joinpath("bugs", seed + ".seed").read_text(encoding="utf-8").splitlines()
        first, minutes, _, *kinds = lines[-1].split()
        return [os.path.join(build, "tests/torc-sim"), "--seed", first, "--minutes", minutes] + ["--" + k for k in kinds]
    return [os.path.join(build, "tests/torc-sim"), "--" + kind, "--seed", seed, "--minutes", LIVE_MINUTES]


def outcome(command: list[str], mutant: str | None, cpu_s: int = CPU_S) -> tuple[str, float]:
    """PASSES, HANGS, or how the program failed, and the processor time it took. Stops at the first failed test."""
    environment = {name: value for name, value in os.environ.items() if name != "TORC_MUTANT"}
    if mutant is not None:
        environment["TORC_MUTANT"] = mutant
    failed = PASSES
    with subprocess.Popen(["prlimit", f"--cpu={cpu_s}", *command], env=environment, text=True, errors="replace",
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        # Not process.kill, which may reap the process before wait4 does.
        limit = threading.Timer(WALL_S, os.kill, (process.pid, signal.SIGKILL))
        limit.start()
        assert process.stdout
        for line in process.stdout:
            if line.startswith("[  FAILED  ] ") and not failed:
                failed = line.split()[3]
                os.kill(process.pid, signal.SIGKILL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        limit.cancel()
    if process.returncode == NO_SUCH_MUTANT:
        sys.exit(f"{command[0]} knows no mutant {mutant}: is it linked to the tests?")
    if not failed and process.returncode != 0:
        # At its limit of processor time, as at that of real time, a process gets SIGKILL.
        late = process.returncode in (-signal.SIGKILL, -signal.SIGXCPU)
        failed = HANGS if late else f"exit {process.returncode}"
    return failed, usage.ru_utime + usage.ru_stime


class Hunt:
    def __init__(self, build: str) -> None:
        self.build = build
        self.sound = functools.lru_cache(None)(lambda program: outcome(command_of(build, program), None))

    def seen(self, name: str, programs: list[str]) -> tuple[str, bool]:
        """A line about the bug, and whether a program sees it."""
        start = time.monotonic()
        notes = []
        for program in programs:
            without, cpu_s = self.sound(program)  # the outcome without a bug
            if without == NEEDS_ROOT and os.geteuid() != 0:
                return f"{name:34} skipped: {program} needs root", True
            if without != PASSES:
                notes.append(f"{program} fails without it, too ({without})")
                continue
            how, _ = outcome(command_of(self.build, program), name, SPARE_S + int(MORE_CPU * cpu_s))
            if how not in (PASSES, HANGS):
                said = "" if program.endswith(how) else f" ({how})"
                return f"{name:34} seen by {program}{said} in {time.monotonic() - start:.1f} s", True
            notes.append(f"{program} {how or 'passes'}")
        return f"{name:34} NOT SEEN: {'; '.join(notes) or 'no test is listed'}", False


def self_test() -> int:
    """Only a failure counts as one, and a program that spins until its limit does not."""
    scripts = {"true": PASSES, "exit 3": "exit 3", "echo '[  FAILED  ] one'": "one", "while :; do :; done": HANGS}
    found = {script: outcome(["sh", "-c", script], None, 1)[0] for script in scripts}
    print(found)
    return 0 if found == scripts else 1


def main() -> int:
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    header, path, build = sys.argv[1:4]
    named, listed = named_in(header), listed_in(path)
    wrong = [f"{path}: no line for {name}" for name in named if name not in listed]
    wrong += [f"{path}: {name} is no mutant that tests must see" for name in listed if name not in named]
    names = sys.argv[4:] or [name for name in named if name in listed]
    hunt = Hunt(build)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        done = list(pool.map(lambda name: hunt.seen(name, listed.get(name, [])), names))
    for line in [text for text, _ in done] + wrong:
        print(line)
    seen = sum(caught for _, caught in done)
    print(f"{seen} of {len(names)} mutants are seen")
    return 0 if seen == len(names) and not wrong else 1


if __name__ == "__main__":
    sys.exit(main())
