#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs the planted bugs of mutants.txt: each must make one of its tests fail.

usage: mutants.py BUILD [--record] [NAME...]
       mutants.py --check    the list and the sources have the same bugs, and the listed tests exist
       mutants.py --names    prints the list as a C macro

The list names tests in these ways, and the first that fails is enough:

  FOLDER/GROUP[:TEST]  a file of tests under tests/, or one of its tests
  door:NAME            tests/redis/NAME_test.c
  xa:TEST              a test of tests/lab/xa_test.c
  client:NAME          tests/lab/client_NAME_test.c
  rounds:CASE          a case of tests/lab/lab_backup_rounds
  storm:SEED           a case of flux_storm
  sim:SEED             a run of the simulator; OPTION:SEED, such as disk:7 or disk+tables:7, one with these options

A bug counts as seen if the program passes without it and fails with it. A program that does not end
sees nothing: the test needs an assertion for that bug. Each change of the engine changes what a seed does. So if no
listed test shows the bug, the first 200 seeds are tried, and --record writes the one that does into the list.
A directed test after the seed saves that search.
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
LIST = Path(__file__).resolve().with_name("mutants.txt")
SIMULATED = re.compile(r"(?!storm:)([a-z+]+):\d+")
SEARCHED_SEEDS = 200


def listed() -> list[list[str]]:
    """For each bug: its name, then its tests."""
    lines = (line.split("#")[0].split() for line in LIST.read_text(encoding="utf-8").splitlines())
    return [line for line in lines if line]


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
    options = ["--" + option for option in kind.split("+") if option != "sim"]
    return [os.path.join(build, "tests/torc-sim"), *options, "--seed", seed, "--minutes", LIVE_MINUTES]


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

    def misses(self, name: str, program: str) -> str:
        """Why the program does not show the bug; empty if it does."""
        without, cpu_s = self.sound(program)  # the outcome without a bug
        if without != PASSES:
            return f"{program} fails without it, too ({without})"
        how, _ = outcome(command_of(self.build, program), name, SPARE_S + int(MORE_CPU * cpu_s))
        return f"{program} {how or 'passes'}" if how in (PASSES, HANGS) else ""

    def seen_by(self, name: str, programs: list[str]) -> str | None:
        """Prints a line about the bug, and returns the program that shows it."""
        start = time.monotonic()
        kinds = [match[1] for match in map(SIMULATED.fullmatch, programs) if match]
        further = [f"{kind}:{seed + 1}" for kind in kinds[:1] for seed in range(SEARCHED_SEEDS)]
        notes = []
        for program in programs + further:
            if self.sound(program)[0] == NEEDS_ROOT and os.geteuid() != 0:
                print(f"{name:34} skipped: {program} needs root", flush=True)
                return program
            notes.append(self.misses(name, program))
            if not notes[-1]:
                print(f"{name:34} seen by {program} in {time.monotonic() - start:.1f} s", flush=True)
                return program
        print(f"{name:34} NOT SEEN: {'; '.join(notes[:len(programs)]) or 'no test is listed'}", flush=True)
        return None


def record(name: str, programs: list[str], found: str) -> None:
    """Replaces the bug's seeds by the one that shows it."""
    kept = [program for program in programs if not SIMULATED.fullmatch(program)]
    line = " ".join([name, found, *kept]) + "  "
    LIST.write_text(re.sub(rf"(?m)^{name} [^#\n]*", line, LIST.read_text(encoding="utf-8")), encoding="utf-8")


def missing_tests() -> list[str]:
    """The single tests of the list that their files do not have. A program passes if it has no such test."""
    named = {test for line in listed() for test in re.findall(r" (\w+)/(\w+):(\w+)(?!\S)", " ".join(line))}
    files = {(path.relative_to(LIST.parent).parts[0], path.stem.removesuffix("_test")): path
             for path in LIST.parent.rglob("*.c") if "TEST_GROUP(" in path.read_text(encoding="utf-8")}
    return [f"{folder}/{group}:{test}" for folder, group, test in sorted(named)
            if (folder, group) not in files or f" {test}(" not in files[folder, group].read_text(encoding="utf-8")]


def check() -> int:
    names = [line[0] for line in listed()]
    planted = {name for top in ("engine", "drivers", "lib", "tools") for path in (LIST.parents[1] / top).rglob("*.[ch]")
               if path.name != "mutant.h"
               for name in re.findall(r"\bMUTANT\(\s*(\w+)\)", path.read_text(encoding="utf-8"))}
    wrong = [f"{name} is planted, but not listed" for name in sorted(planted - set(names))]
    wrong += [f"{name} is listed, but not planted" for name in names if name not in planted]
    wrong += [f"{name} is listed twice" for name in sorted(planted) if names.count(name) > 1]
    wrong += [f"{line[0]} has no test" for line in listed() if len(line) == 1]
    wrong += [f"{test} is listed, but does not exist" for test in missing_tests()]
    # Only a failure counts as one, and a program that spins until its limit does not.
    scripts = {"true": PASSES, "exit 3": "exit 3", "echo '[  FAILED  ] one'": "one", "while :; do :; done": HANGS}
    wrong += [f"misjudged: {script}" for script, due in scripts.items()
              if outcome(["sh", "-c", script], None, 1)[0] != due]
    print("\n".join(wrong) or f"{len(names)} planted bugs")
    return 1 if wrong or not names else 0


def main() -> int:
    words = [word for word in sys.argv[1:] if word != "--record"]
    bugs = {line[0]: line[1:] for line in listed()}
    if words == ["--check"]:
        return check()
    if words == ["--names"]:
        print("#define MUTANTS(X)", *(f"X({name})" for name in bugs))
        return 0
    if not words or words[0].startswith("-"):
        sys.exit(__doc__)
    hunt, names = Hunt(os.path.abspath(words[0])), words[1:] or list(bugs)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        found = list(pool.map(lambda name: hunt.seen_by(name, bugs.get(name, [])), names))
    for name, program in zip(names, found):
        if "--record" in sys.argv and program and program != bugs[name][0] and SIMULATED.fullmatch(program):
            record(name, bugs[name], program)
    print(f"{sum(map(bool, found))} of {len(names)} mutants are seen")
    return 0 if all(found) else 1


if __name__ == "__main__":
    sys.exit(main())
