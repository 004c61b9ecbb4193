# SPDX-License-Identifier: BSD-3-Clause
"""Installs what is missing, builds, and runs jobs of tests. Without options: the job main.
The last line says how many tests passed and failed.

Each result is recorded in ~/.cache/torc/results, under the hash of the source tree. So --all can
be interrupted and started again: it runs only what has not passed on this tree yet.
"""
import argparse
import collections
import dataclasses
import json
import os
import re
import signal
import subprocess
import sys
import time

import builds
from jobs import JOBS, Job, Step, Targets, Tests
from record import MISSING, Record, Result, Results

SKIP = 77
PATIENCE = "5"  # times each test's timeout, which only ends tests that hang


def verdict(result: str, output: str) -> Result:
    """passed, failed or skipped, and why. cmocka exits with 0 if it skips tests, or has none."""
    lines = [line for line in output.strip().splitlines() if not re.match(r"\[ +(RUN|OK) +\]", line)]
    if result == "SKIP":
        return "skipped", lines[-1] if lines else ""
    if result not in ("OK", "EXPECTEDFAIL"):
        return "failed", "\n    ".join([result, *(line[:300] for line in lines[-60:])])
    if set(re.findall(r"(\d+) test\(s\) run", output)) == {"0"}:
        return "failed", "it ran no test"
    if skipped := set(re.findall(r"(?m)^\[  SKIPPED \] (\w+)$", output)):
        return "skipped", "its cases " + ", ".join(sorted(skipped))
    return "passed", ""


def run_tests(step: Tests, results: Results) -> None:
    """Runs the tests that have not passed in `results`. After an interruption, it has those that ended."""
    passed = {name for name, (outcome, _) in results.items() if outcome == "passed"}
    tests = [test for test in builds.tests_of(step.build) if step.has(test.suites)]
    if not tests:
        raise builds.Failed(f"{step.build.folder} has no test in {step.suites}")
    results.clear()
    results.update({test.name: ("passed", "") if test.name in passed else MISSING for test in tests})
    tests = [test for test in tests if test.name not in passed]
    if not tests:
        return
    builds.make(step.build, sorted({"build.ninja", *(name for test in tests for name in test.needs)}))
    log_name = f"log-{step.suites.split()[0]}"
    log = builds.ROOT / step.build.folder / f"meson-logs/{log_name}-env.json"  # Meson adds the wrapper's name
    log.unlink(missing_ok=True)
    meson = subprocess.Popen([
        "meson", "test", "-C", step.build.folder, "--no-rebuild", "--logbase", log_name, "-t", PATIENCE,
        f"--num-processes={int(len(os.sched_getaffinity(0)) * step.per_core)}", f"--test-args={step.arguments}",
        # Tests send signals that nohup, or a shell's "&", would leave ignored.
        f"--wrapper=env --default-signal {step.variables}", *(test.name for test in tests)])
    try:
        meson.wait()
    finally:
        meson.terminate()  # after an interruption, it ends its tests and completes its log
        meson.wait()
        for test in map(json.loads, log.read_text(encoding="utf-8").splitlines() if log.exists() else []):
            if test["result"] != "INTERRUPT":
                output = (test.get("stdout") or "") + (test.get("stderr") or "")
                results[test["name"].split()[-1].split(":")[-1]] = verdict(test["result"], output)
    if meson.returncode != 0 and all(outcome != "failed" for outcome, _ in results.values()):
        raise builds.Failed(f"meson ended with {meson.returncode}")


def run_step(job: Job, step: Step, results: Results) -> None:
    """Updates `results`. A result of the step as a whole has the empty name."""
    try:
        for build in job.configured:
            builds.configure(build)
        if isinstance(step, Tests):
            run_tests(step, results)
        elif isinstance(step, Targets):
            builds.make(step.build, builds.targets_of(step.build))
            results[""] = "passed", ""
        else:
            code = subprocess.call(step.split())
            results[""] = {0: "passed", SKIP: "skipped"}.get(code, "failed"), f"exit {code}"
    except builds.Failed as failure:
        results[""] = "failed", f"\n{failure}"


class Report:
    """The results of some jobs, by the titles of their steps. With `resumes`, recorded results count."""

    def __init__(self, jobs: dict[str, Job], resumes: bool) -> None:
        self.begun = time.monotonic()
        self.record = Record(builds.ROOT)
        self.resumes = resumes
        titles = [f"{name}: {step}" for name, job in jobs.items() for step in job.steps]
        self.results = {title: self.record.read(title) if resumes else {"": MISSING} for title in titles}
        self.seconds = {title: self.record.seconds(title) if resumes else None for title in titles}

    def count(self, *titles: str) -> collections.Counter[str]:
        return collections.Counter(outcome for title in titles for outcome, _ in self.results[title].values())

    def run(self, name: str, job: Job) -> None:
        if self.resumes:  # another clone may have run this job since the start
            self.results.update({f"{name}: {step}": self.record.read(f"{name}: {step}") for step in job.steps})
        steps = {title: step for step in job.steps if set(self.count(title := f"{name}: {step}")) != {"passed"}}
        if steps and subprocess.call(["tools/deps", *job.packages.split()]) != 0:
            self.results[next(iter(steps))][""] = "failed", "its packages could not be installed"
            return
        for title, step in steps.items():
            print(f"\n== {title}", flush=True)
            begun = time.monotonic()
            try:
                run_step(job, step, self.results[title])
            finally:
                self.seconds[title] = seconds = time.monotonic() - begun
                self.record.write(title, self.results[title], seconds)

    def finish(self) -> int:
        print()
        for shown in ("skipped", "failed"):
            for title, results in self.results.items():
                for name, (outcome, why) in results.items():
                    if outcome == shown:
                        print(f"{shown}: {name} ({title}): {why}" if name else f"{shown}: {title}: {why}")
        print(f"\n{self.record}")
        for title, results in self.results.items():
            seconds = f"{self.seconds[title]:5.0f} s" if self.seconds[title] is not None else ""
            counts = ", ".join(f"{count} {outcome}" for outcome, count in self.count(title).items())
            print(f"{title:52} {seconds:7}   {'missing' if results == {'': MISSING} else counts}")
        print(f"{'all of it':52} {time.monotonic() - self.begun:5.0f} s")
        if unfinished := {title.split(":")[0]: None for title in self.results if self.count(title)["missing"]}:
            print("results are missing in these jobs: " + ", ".join(unfinished))
        total = self.count(*self.results)
        print(f"{total['passed']} passed, {total['failed']} failed")
        return 1 if total["failed"] or total["missing"] or not total["passed"] else 0


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="tools/test", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="jobs:\n" + "\n".join(f"  {name:13} {job.about}" for name, job in JOBS.items()))
    extent = parser.add_mutually_exclusive_group()
    extent.add_argument("--job", action="append", choices=JOBS, metavar="NAME", help="this job; may be repeated")
    extent.add_argument("--all", action="store_true", help="all jobs, which takes hours; continues an earlier run")
    extent.add_argument("--quick", action="store_true", help="only the unit and cluster tests of the job main")
    extent.add_argument("--report", action="store_true",
                        help="runs nothing; shows the recorded results of all jobs, and what is missing")
    parser.add_argument("--resume", action="store_true", help="leaves out what has passed on this tree, as --all does")
    return parser.parse_args()


def main() -> int:
    options = parse()
    # Tests start Python often. A version manager's wrapper script would slow down each start.
    os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]
    os.environ["UBSAN_OPTIONS"] = "halt_on_error=1:print_stacktrace=1"
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    jobs = JOBS if options.all or options.report else {name: JOBS[name] for name in options.job or ["main"]}
    if options.quick:
        jobs = {"main": dataclasses.replace(jobs["main"], steps=jobs["main"].steps[:2])}
    report = Report(jobs, resumes=options.all or options.report or options.resume)
    if options.report:
        return report.finish()
    try:
        for name, job in jobs.items():
            report.run(name, job)
    except KeyboardInterrupt:
        report.finish()
        return 130
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
